/** `edgestore conflicts`: what concurrent writes and reconnections have done. */
import { parseArgs } from 'node:util';
import { printable, printableKey } from '../base/printable.ts';
import { ConfigError } from '../config/errors.ts';
import { manifestOf } from './conflicts/lost-object.ts';
import {
  keyBytes,
  keyText,
  type ConflictPage,
  type EndpointConflicts,
  type Keyed,
} from './conflicts/page.ts';
import { conflictsText } from './conflicts/screen.ts';
import { helpFlag, helpOf, outputFlag, usage } from './flags.ts';
import {
  adminEndpointsFlags,
  adminTokenFlag,
  requestAdmin,
  respondingTarget,
  targetsFrom,
  type AdminTarget,
} from './target.ts';

const flags = {
  ...adminEndpointsFlags,
  ...adminTokenFlag,
  prefix: {
    type: 'string',
    value: 'PREFIX',
    default: '',
    help: 'Only show keys with this prefix, from all partitions.',
  },
  all: {
    type: 'boolean',
    default: false,
    help: 'Also show earlier partitions, heartbeats, status and what controllers make.',
  },
  show: { type: 'string', value: 'KEY', help: 'Print the lost value of a key, for "kubectl apply -f -".' },
  write: { type: 'string', value: 'WRITE', help: 'With --show: this write, instead of the latest.' },
  raw: { type: 'boolean', default: false, help: 'With --show: the stored bytes, for "etcdctl put KEY".' },
  dismiss: { type: 'string', value: 'ID,…|all', help: 'End the alarm for these entries, at all sites.' },
  ...outputFlag,
  timeout: { type: 'string', value: 'SECONDS', default: '5', help: 'Time that each replica has to respond.' },
  ...helpFlag,
} as const;

export const conflictsUsage = usage(
  'edgestore conflicts [flags]',
  [
    `
      Shows what needs a person, and what the last partition has cost: deletions that were reverted, edits that
      lost to a concurrent write, and pods that have ended. -o json has all entries, the oldest first.`,
    `  KEY    with escapes such as \\n and \\xff; -o json has the exact bytes as keyBase64
  FIELD  of the Kubernetes object; empty for the whole value
  LOST   the value of a short field, or the size
  RULE   why the write lost; docs/merging.md explains the rules
  WRITE  the write that lost, as COUNTER@REPLICA`,
    'The exit code is 1 if a replica cannot be reached.',
  ],
  flags,
);

/** Where values go that are not text. */
interface RawOutput {
  readonly isTTY?: boolean;
  write(bytes: Uint8Array): unknown;
}

interface LostBody {
  readonly value: string;
  readonly paths: readonly string[];
  readonly current: string | null;
}

async function fetchConflicts(target: AdminTarget, prefix: string): Promise<EndpointConflicts> {
  const endpoint = target.endpoint.address;
  const isWanted = ({ key }: Keyed): boolean => key.startsWith(prefix);
  try {
    const page = await requestAdmin<ConflictPage>(target, 'GET', '/admin/conflicts');
    return {
      endpoint,
      dropped: page.dropped,
      conflicts: page.conflicts.filter(isWanted),
      needsPerson: page.needsPerson?.filter(isWanted),
      takenBack: page.takenBack?.filter(isWanted),
      endedPods: page.endedPods?.filter(isWanted),
      partitionSince: page.partitionSince,
      reconnecting: page.reconnecting,
    };
  } catch (error) {
    return { endpoint, error: error instanceof Error ? error.message : String(error) };
  }
}

/** Asks one replica after another. @throws ConfigError */
async function fetchLost(targets: readonly AdminTarget[], key: string, write?: string): Promise<LostBody> {
  if (write !== undefined && !/^\d+(@.*)?$/.test(write))
    throw new ConfigError(`--write must be as in the column WRITE, not ${printable(write)}`);
  let problem = `no lost write of ${printable(key)} is listed`;
  for (const target of targets) {
    const { conflicts: entries = [], error } = await fetchConflicts(target, '');
    const entry = entries.find((each) => keyText(each) === key) ?? entries.find((each) => each.key === key);
    problem = error ?? problem;
    if (entry === undefined) continue;
    const query = new URLSearchParams({ key: keyBytes(entry).toString('base64url') });
    if (write !== undefined) query.set('write', write.split('@')[0]!);
    const lost = await requestAdmin<LostBody>(target, 'GET', `/admin/conflicts/lost?${query}`).catch(
      (failure: Error) => void (problem = failure.message),
    );
    if (lost !== undefined) return lost;
  }
  throw new ConfigError(problem);
}

/** @throws ConfigError */
function printLost(lost: LostBody, raw: boolean, print: (text: string) => void, output: RawOutput): void {
  const value = Buffer.from(lost.value, 'base64');
  const current = lost.current === null ? null : Buffer.from(lost.current, 'base64');
  const manifest = raw ? null : manifestOf(value, lost.paths, current);
  if (manifest !== null) return print(JSON.stringify(manifest, null, 2));
  if (!raw && value.toString('latin1', 0, 8) === 'k8s:enc:')
    throw new ConfigError(
      'the value is encrypted, and only kube-apiserver has the key. To put it back in place of the present ' +
        'one, add --raw and pipe it into "etcdctl put KEY"',
    );
  if (output.isTTY === true) print(printableKey(value));
  else output.write(value);
}

/** @returns the exit code @throws ConfigError */
export async function conflicts(
  args: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
  print: (text: string) => void,
  output: RawOutput = process.stdout,
): Promise<number> {
  const { values } = parseArgs({ args: [...args], options: flags });
  const { show, write, raw, dismiss, prefix } = values;
  if (values.help) {
    print(helpOf(conflictsUsage));
    return 0;
  }
  if (values.output !== 'table' && values.output !== 'json')
    throw new ConfigError(`-o must be table or json, not ${values.output}`);
  if (show === undefined && (write !== undefined || raw))
    throw new ConfigError('--write and --raw need --show');
  if (dismiss !== undefined && (show !== undefined || prefix !== ''))
    throw new ConfigError('--dismiss cannot be combined with --show or --prefix');
  const targets = targetsFrom(values, environment);
  if (show !== undefined) {
    printLost(await fetchLost(targets, show, write), raw, print, output);
    return 0;
  }
  if (dismiss !== undefined) {
    const query = new URLSearchParams(dismiss.split(',').map((id): [string, string] => ['id', id]));
    const target = await respondingTarget(values, environment);
    const body = await requestAdmin<{ dismissed: string[] }>(
      target,
      'POST',
      `/admin/conflicts/dismiss?${query}`,
    );
    print(values.output === 'json' ? JSON.stringify(body) : `Dismissed: ${body.dismissed.length}.`);
    return 0;
  }
  const replicas = await Promise.all(targets.map((target) => fetchConflicts(target, prefix)));
  print(
    values.output === 'json'
      ? JSON.stringify(replicas, null, 2)
      : conflictsText(replicas, values.all, prefix !== ''),
  );
  return replicas.every(({ error }) => error === undefined) ? 0 : 1;
}
