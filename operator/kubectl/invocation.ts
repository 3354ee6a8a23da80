/** The command line of the plugin, and what all of its commands need. */
import { parseArgs } from 'node:util';
import { printableLines } from '../../datastore/base/printable.ts';
import { CONTAINER } from '../desired/names.ts';
import { connectLikeKubectl } from '../runtime/connection.ts';

const options = {
  namespace: { type: 'string', short: 'n' },
  'all-namespaces': { type: 'boolean', short: 'A', default: false },
  output: { type: 'string', short: 'o', default: 'table' },
  kubeconfig: { type: 'string', default: '' },
  context: { type: 'string', default: '' },
  cluster: { type: 'string', default: '' },
  user: { type: 'string', default: '' },
  force: { type: 'boolean', default: false },
  yes: { type: 'boolean', short: 'y', default: false },
  name: { type: 'string' },
  from: { type: 'string' },
  port: { type: 'string', default: '0' },
  'no-wait': { type: 'boolean', default: false },
  'dry-run': { type: 'boolean', default: false },
  help: { type: 'boolean', short: 'h', default: false },
} as const;

export type PluginFlags = ReturnType<typeof parseArgs<{ options: typeof options }>>['values'];

export interface Invocation {
  readonly command: string | undefined;
  /** The other arguments that are not flags. */
  readonly names: readonly string[];
  readonly flags: PluginFlags;
  /** The arguments after `--`. */
  readonly passedOn: readonly string[];
}

export class UsageError extends Error {}

export function parseInvocation(args: readonly string[]): Invocation {
  const end = args.includes('--') ? args.indexOf('--') : args.length;
  const { values, positionals } = parseArgs({ args: args.slice(0, end), allowPositionals: true, options });
  const [command, ...names] = positionals;
  return { command, names, flags: values, passedOn: args.slice(end + 1) };
}

export interface KubectlTarget {
  readonly connection: Awaited<ReturnType<typeof connectLikeKubectl>>;
  readonly namespace: string;
}

/** The cluster and the namespace that kubectl would use with these flags. */
export async function targetOf(flags: PluginFlags): Promise<KubectlTarget> {
  const connection = await connectLikeKubectl(flags);
  return { connection, namespace: flags.namespace || connection.namespace || 'default' };
}

/**
 * The arguments with which kubectl runs a command of `edgestore` in the pod of a replica.
 * @param hasTerminal whether the command gets the user's terminal, so that it can ask
 */
export function execArguments(
  pod: string,
  command: readonly string[],
  flags: PluginFlags,
  hasTerminal = false,
): string[] {
  const given = (['namespace', 'kubeconfig', 'context', 'cluster', 'user'] as const).flatMap((name) =>
    flags[name] ? [`--${name}=${flags[name]}`] : [],
  );
  return [
    ...given,
    'exec',
    ...(hasTerminal ? ['-it'] : []),
    pod,
    '-c',
    CONTAINER,
    '--',
    'edgestore',
    ...command,
  ];
}

export const print = (text: string): void => void process.stdout.write(`${printableLines(text)}\n`);
export const complain = (line: string): void => void process.stderr.write(`${line}\n`);
