/**
 * The overview of an EdgeStore for `kubectl edgestore ui`. It forwards no port: a replica trusts connections
 * from its own machine, so every user of this one would become its administrator.
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Overview } from '../../datastore/cli/ui/overview.ts';
import { Recent } from '../../datastore/cli/ui/recent.ts';
import { replicasAndAlarms, type ReplicaReport } from '../../datastore/cli/ui/replicas.ts';
import type { OverviewSource } from '../../datastore/cli/ui/server.ts';
import { fetchStores } from './fetch.ts';
import type { StoreSummary } from './summary.ts';
import { execArguments, type KubectlTarget, type PluginFlags } from './invocation.ts';

const STORE_KEEP_MS = 2_000;
/** Each reading starts a process in a replica's container. */
const CONTENTS_KEEP_MS = 15_000;
const EXEC_OPTIONS = { timeout: 30_000, maxBuffer: 64 * 1_048_576 };

type Contents = Pick<Overview, 'conflicts' | 'splits' | 'fleet'>;

const unreadable = (reason: string): Contents => ({
  conflicts: { lost: [], needsPerson: [], reverted: [], notes: [`Conflicts cannot be read: ${reason}`] },
});

async function readContents(store: StoreSummary, flags: PluginFlags, site: string | null): Promise<Contents> {
  const ready = store.replicas.filter((replica) => replica.ready);
  const pod = (ready.find((replica) => replica.pod === store.primary) ?? ready[0])?.pod;
  if (pod === undefined) return unreadable('no replica is ready');
  const command = ['ui', '--json', ...(site === null ? [] : [`--site=${site}`])];
  try {
    const { stdout } = await promisify(execFile)('kubectl', execArguments(pod, command, flags), EXEC_OPTIONS);
    const { conflicts, splits, fleet } = JSON.parse(stdout) as Overview;
    return { conflicts, splits, fleet };
  } catch (error) {
    const { stderr, message } = error as Error & { stderr?: string };
    return unreadable(stderr?.trim() || message);
  }
}

const reportsOf = ({ replicas, group, primary }: StoreSummary): ReplicaReport[] =>
  replicas.map(({ pod, name = pod, ready, problem, error, version, alarms, links = [] }) => ({
    name,
    state: error !== undefined ? 'unknown' : ready ? 'ready' : 'not ready',
    reason: problem ?? error,
    version,
    group,
    isPrimary: pod === primary,
    links,
    alarms,
  }));

export function edgeStoreOverview(
  { connection, namespace }: KubectlTarget,
  name: string,
  flags: PluginFlags,
): OverviewSource {
  const stores = new Recent<StoreSummary[]>(STORE_KEEP_MS);
  const contents = new Recent<Contents>(CONTENTS_KEEP_MS);
  return async (site) => {
    const store = (await stores.get(name, () => fetchStores(connection, namespace, name)))[0]!;
    return {
      title: `${namespace}/${name}: ${store.ready} of ${store.desired} replicas ready`,
      ...replicasAndAlarms(reportsOf(store)),
      ...(await contents.get(site ?? '', () => readContents(store, flags, site))),
    };
  };
}
