/** Installs EdgeStore on a cluster as a user would. */
import { setTimeout as sleep } from 'node:timers/promises';
import { fetch } from '../support/fetch.ts';
import type { RealCluster } from './real-cluster.ts';
import { DeployedStore, type Pod } from './store.ts';

export const SYSTEM = 'edgestore-system';
export const RELEASE = 'edgestore';

/** Installs or upgrades the chart of this checkout, and waits until the operator is ready. */
export const install = (cluster: RealCluster, ...more: readonly string[]): Promise<void> =>
  installChart(cluster, 'charts/edgestore', ...more);

/** The same for another chart. */
export async function installChart(
  cluster: RealCluster,
  chart: string,
  ...more: readonly string[]
): Promise<void> {
  await cluster.helm([
    'upgrade',
    '--install',
    RELEASE,
    chart,
    '-n',
    SYSTEM,
    '--create-namespace',
    '--wait',
    '--timeout',
    '4m',
    ...more,
  ]);
}

/** Creates a namespace that only allows pods of the Pod Security level "restricted". */
export async function restrictedNamespace(cluster: RealCluster, name: string): Promise<void> {
  await cluster.apply({
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name, labels: { 'pod-security.kubernetes.io/enforce': 'restricted' } },
  });
}

/**
 * Creates an EdgeStore without waiting until it is ready. Its clients use plain HTTP unless `spec` has
 * `tls.client`: the tests connect to single replicas by address. The minimal sample has the defaults.
 */
export async function createStore(
  cluster: RealCluster,
  namespace: string,
  name: string,
  spec: object,
  annotations: Record<string, string> = {},
): Promise<DeployedStore> {
  await cluster.apply({
    apiVersion: 'edgestore.dev/v1alpha1',
    kind: 'EdgeStore',
    metadata: { name, namespace, annotations },
    spec: { ...spec, tls: { client: { source: 'None' }, ...(spec as { tls?: object }).tls } },
  });
  return new DeployedStore(cluster, namespace, name);
}

/**
 * Observes drains until `stop`, and checks that only one replica drains at a time. It asks the replicas all
 * the time. As a short drain could be missed, it also watches the status of the EdgeStore, in which the
 * operator records each drain before it starts.
 */
export class DrainWatch {
  readonly seen = new Set<string>();
  readonly problems: string[] = [];
  private readonly stopping = new AbortController();
  private readonly done: Promise<unknown>;

  constructor(store: DeployedStore) {
    this.done = Promise.all([this.pollReplicas(store), this.watchStatus(store)]);
  }

  async stop(): Promise<void> {
    this.stopping.abort();
    await this.done;
  }

  private async pollReplicas(store: DeployedStore): Promise<void> {
    while (!this.stopping.signal.aborted) {
      // Pods that are not ready are included, because a draining replica is not ready.
      const pods = (await store.pods().catch((): Pod[] => [])).filter(
        (pod) => pod.status.podIP !== undefined,
      );
      const states = await Promise.all(
        pods.map(async (pod) => ({
          pod: pod.metadata.name,
          state: await drainState(`http://${pod.status.podIP}:2379`),
        })),
      );
      const draining = states
        .filter(({ state }) => state === 'draining' || state === 'drained')
        .map(({ pod }) => pod);
      for (const pod of draining) this.seen.add(pod);
      if (draining.length > 1) this.problems.push(`draining at the same time: ${draining.join(', ')}`);
      await sleep(200);
    }
  }

  private async watchStatus(store: DeployedStore): Promise<void> {
    let from = '';
    while (!this.stopping.signal.aborted) {
      try {
        if (from === '') from = (await store.get()).metadata.resourceVersion ?? '';
        for await (const { type, object } of store.watch(from, this.stopping.signal)) {
          // The resource version is too old. Continue from the present one.
          if (type === 'ERROR') from = '';
          if (type !== 'MODIFIED') continue;
          from = object.metadata.resourceVersion ?? '';
          if (object.status?.drain !== undefined) this.seen.add(object.status.drain.pod);
        }
      } catch {
        // Ended by `stop`, or the apiserver is busy.
      }
      if (!this.stopping.signal.aborted) await sleep(200);
    }
  }
}

async function drainState(url: string): Promise<string> {
  try {
    const response = await fetch(`${url}/admin/drain`, { signal: AbortSignal.timeout(2_000) });
    return ((await response.json()) as { state: string }).state;
  } catch {
    return 'unknown';
  }
}
