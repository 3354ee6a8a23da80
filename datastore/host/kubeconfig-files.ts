/**
 * Chooses the cluster, the user and the namespace from kubeconfig files, by the rules of kubectl (client-go's
 * tools/clientcmd). The loader of @kubernetes/client-node has other rules: there, the last file wins.
 */
import { existsSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, dirname, join, resolve } from 'node:path';
import { loadAll } from 'js-yaml';

export type Environment = Readonly<Record<string, string | undefined>>;

/** The flags of kubectl with these names. An empty one counts as absent. */
export interface KubeconfigFlags {
  readonly kubeconfig?: string;
  readonly context?: string;
  readonly cluster?: string;
  readonly user?: string;
}

export interface ClusterEntry {
  readonly server: string;
  readonly 'proxy-url'?: string;
  readonly 'tls-server-name'?: string;
  readonly 'insecure-skip-tls-verify'?: boolean;
  readonly 'certificate-authority'?: string;
  readonly 'certificate-authority-data'?: string;
  readonly extensions?: readonly { readonly name: string; readonly extension: unknown }[];
}

export interface ExecEntry {
  readonly apiVersion?: string;
  readonly command: string;
  readonly env?: readonly { readonly name: string; readonly value: string }[] | null;
  readonly interactiveMode?: string;
  readonly provideClusterInfo?: boolean;
  readonly installHint?: string;
}

export interface UserEntry {
  readonly token?: string;
  readonly tokenFile?: string;
  readonly username?: string;
  readonly 'client-certificate'?: string;
  readonly 'client-certificate-data'?: string;
  readonly 'client-key'?: string;
  readonly exec?: ExecEntry;
  readonly as?: string;
  readonly 'as-uid'?: string;
  readonly 'as-groups'?: readonly string[];
  readonly 'as-user-extra'?: Readonly<Record<string, readonly string[]>>;
}

/** Paths in the entries are absolute. */
export interface ChosenContext {
  readonly cluster: ClusterEntry;
  readonly user: UserEntry;
  readonly namespace: string | undefined;
}

type YamlMapping = Record<string, unknown>;
interface KubeconfigFile {
  readonly path: string;
  readonly content: YamlMapping;
}

const PATH_FIELDS = ['certificate-authority', 'client-certificate', 'client-key', 'tokenFile'];

/** The files that kubectl would read, whether they exist or not. */
export function kubeconfigPaths(flags: KubeconfigFlags, environment: Environment): string[] {
  if (flags.kubeconfig) return [flags.kubeconfig];
  const listed = environment['KUBECONFIG'];
  if (listed) return listed.split(delimiter).filter((path) => path !== '');
  return [join(environment['HOME'] || homedir(), '.kube', 'config')];
}

function readKubeconfig(path: string): KubeconfigFile {
  try {
    const bytes = readFileSync(path);
    // PowerShell's ">" writes UTF-16.
    const text = new TextDecoder(bytes[0] === 0xff ? 'utf-16le' : 'utf-8').decode(bytes);
    // With `json`, the last of two equal keys wins.
    const content = loadAll(text, { json: true })[0] ?? {};
    if (typeof content !== 'object' || Array.isArray(content)) throw new Error('it is not a YAML mapping');
    return { path, content: content as YamlMapping };
  } catch (error) {
    // The further lines quote the file, which may show a token.
    const [reason] = (error as Error).message.split('\n');
    throw new Error(`cannot read the kubeconfig ${path}: ${reason}`, { cause: error });
  }
}

/** Drops empty fields, and resolves paths against the folder of the file. */
function normalized(entry: YamlMapping, folder: string): YamlMapping {
  const fields = Object.fromEntries(Object.entries(entry).filter(([, value]) => (value ?? '') !== ''));
  for (const name of PATH_FIELDS) if (name in fields) fields[name] = resolve(folder, String(fields[name]));
  const exec = fields['exec'] as Partial<ExecEntry> | undefined;
  // A command without a slash is searched in $PATH.
  if (exec?.command?.includes('/')) fields['exec'] = { ...exec, command: resolve(folder, exec.command) };
  return fields;
}

/** The first file with an entry of this name provides all of it. */
function findEntry(files: readonly KubeconfigFile[], kind: string, name: string): YamlMapping | undefined {
  for (const { path, content } of files) {
    const entries = content[`${kind}s`] ?? [];
    if (!Array.isArray(entries)) throw new Error(`${kind}s in the kubeconfig ${path} is not a list`);
    const [found, second] = (entries as (YamlMapping | null)[]).filter((entry) => entry?.['name'] === name);
    if (second) throw new Error(`the kubeconfig ${path} has two ${kind}s with the name "${name}"`);
    if (found) return normalized((found[kind] ?? {}) as YamlMapping, dirname(path));
  }
  return undefined;
}

/**
 * @returns undefined if the files select nothing: none exists, or none has a current context
 * @throws Error if a file is invalid, or lacks what is selected
 */
export function chooseContext(flags: KubeconfigFlags, environment: Environment): ChosenContext | undefined {
  const paths = kubeconfigPaths(flags, environment);
  const files = (flags.kubeconfig ? paths : paths.filter((path) => existsSync(path))).map(readKubeconfig);
  const required = (kind: string, name: string): YamlMapping => {
    const entry = findEntry(files, kind, name);
    if (entry !== undefined) return entry;
    throw new Error(`the kubeconfig ${paths.join(delimiter)} has no ${kind} "${name}"`);
  };
  const current = files.map(({ content }) => content['current-context'] as string | undefined).find(Boolean);
  const contextName = flags.context || current;
  if (!contextName && !flags.cluster) return undefined;
  const context = (contextName ? required('context', contextName) : {}) as Partial<Record<string, string>>;
  const clusterName = flags.cluster || (context['cluster'] ?? '');
  const cluster = required('cluster', clusterName);
  if (typeof cluster['server'] !== 'string') throw new Error(`the cluster "${clusterName}" has no server`);
  return {
    cluster: cluster as unknown as ClusterEntry,
    user: flags.user ? required('user', flags.user) : (findEntry(files, 'user', context['user'] ?? '') ?? {}),
    namespace: context['namespace'],
  };
}
