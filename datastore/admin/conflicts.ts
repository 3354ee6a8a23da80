/** `edgestore conflicts`: the conflict logs of replicas. */
import { parseArgs } from 'node:util';
import { printable, printableKey } from '../base/printable.ts';
import { ConfigError } from '../config/errors.ts';
import { helpFlag, outputFlag, usage } from './flags.ts';
import { textTable } from './table.ts';
import {
  adminEndpointsFlags,
  adminTokenFlag,
  credentialsFrom,
  endpointsFrom,
  parseSeconds,
  requestAdmin,
  tokenFileFrom,
} from './target.ts';

const flags = {
  ...adminEndpointsFlags,
  ...adminTokenFlag,
  prefix: { type: 'string', value: 'PREFIX', default: '', help: 'Only show keys with this prefix.' },
  ...outputFlag,
  timeout: { type: 'string', value: 'SECONDS', default: '5', help: 'Time that each replica has to respond.' },
  ...helpFlag,
} as const;

export const conflictsUsage = usage(
  'edgestore conflicts [flags]',
  [
    `
      Lists writes that lost to a concurrent write, in whole or in part, the oldest first. Each replica
      detects conflicts for itself and keeps the latest ones in memory.`,
    `  TIME           when the replica detected the conflict; unknown for conflicts before its last restart
  KEY            with escapes such as \\n and \\xff; -o json has the exact bytes as keyBase64
  RULE           why the write lost; docs/merging.md explains the rules
  FIELD          field of the Kubernetes object; empty for the whole value
  WINNER, LOSER  the two writes, as COUNTER@SLOT.INCARNATION of the replica that wrote them
  LOST           size of the lost value; -o json includes the value in base64 unless it is long`,
    'The exit code is 1 if a replica cannot be reached.',
  ],
  flags,
);

interface WriteStamp {
  readonly lamport: number;
  readonly log: string;
}

/** As /admin/conflicts returns it. */
interface ConflictEntry {
  readonly time: string | null;
  readonly key: string;
  /** Missing from older replicas. */
  readonly keyBase64?: string;
  readonly space: string;
  readonly kind: string;
  readonly rule: string;
  readonly compareAndSwap?: true;
  readonly path?: string;
  readonly winner: WriteStamp | null;
  readonly loser: WriteStamp;
  readonly size: number | null;
  readonly value: string | null;
}

interface ConflictPage {
  /** Entries that the replica has discarded. */
  readonly dropped: number;
  readonly conflicts: readonly ConflictEntry[];
}

/** As printed by -o json. */
interface EndpointConflicts extends Partial<ConflictPage> {
  readonly endpoint: string;
  readonly error?: string;
}

const stampText = (stamp: WriteStamp | null): string =>
  stamp === null ? '-' : `${stamp.lamport}@${stamp.log}`;

const keyText = ({ key, keyBase64 }: ConflictEntry): string =>
  printableKey(keyBase64 === undefined ? Buffer.from(key) : Buffer.from(keyBase64, 'base64'));

function conflictsText(replicas: readonly EndpointConflicts[]): string {
  const rows = replicas.flatMap(({ endpoint, conflicts: entries = [] }) =>
    entries.map((entry) => [
      endpoint,
      entry.time ?? 'before the restart',
      entry.space === 'system' ? `(system) ${keyText(entry)}` : keyText(entry),
      entry.kind,
      entry.compareAndSwap === true ? `${entry.rule} (compare-and-swap)` : entry.rule,
      entry.path ?? '',
      stampText(entry.winner),
      stampText(entry.loser),
      entry.size === null ? 'deletion' : `${entry.size} B`,
    ]),
  );
  const notes = replicas.flatMap(({ endpoint, error, dropped = 0 }) => [
    ...(error === undefined ? [] : [`${endpoint}: unreachable: ${printable(error)}`]),
    ...(dropped > 0 ? [`${endpoint}: ${dropped} older conflicts have been discarded`] : []),
  ]);
  return [
    textTable(['ENDPOINT', 'TIME', 'KEY', 'KIND', 'RULE', 'FIELD', 'WINNER', 'LOSER', 'LOST'], rows),
    ...notes,
  ].join('\n');
}

/** @returns the exit code @throws ConfigError */
export async function conflicts(
  args: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
  print: (text: string) => void,
): Promise<number> {
  const { values } = parseArgs({ args: [...args], options: flags });
  if (values.help) {
    print(conflictsUsage);
    return 0;
  }
  if (values.output !== 'table' && values.output !== 'json')
    throw new ConfigError(`-o must be table or json, not ${values.output}`);
  const timeoutMs = parseSeconds('timeout', values.timeout);
  const credentials = credentialsFrom(values, environment);
  const tokenFile = tokenFileFrom(values, environment);
  const replicas = await Promise.all(
    endpointsFrom(values, environment, credentials).map(async (endpoint): Promise<EndpointConflicts> => {
      try {
        const target = { endpoint, credentials, tokenFile, timeoutMs };
        const page = await requestAdmin<ConflictPage>(target, 'GET', '/admin/conflicts');
        return {
          endpoint: endpoint.address,
          dropped: page.dropped,
          conflicts: page.conflicts.filter(({ key }) => key.startsWith(values.prefix)),
        };
      } catch (error) {
        return {
          endpoint: endpoint.address,
          error: error instanceof Error ? error.message : String(error),
        };
      }
    }),
  );
  print(values.output === 'json' ? JSON.stringify(replicas, null, 2) : conflictsText(replicas));
  return replicas.every(({ error }) => error === undefined) ? 0 : 1;
}
