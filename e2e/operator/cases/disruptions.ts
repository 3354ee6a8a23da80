/** Disruptions of pods and nodes: killed processes, evictions, and a node that accepts no pods. */
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { until } from '../../support/until.ts';
import { isReady, type Pod, type DeployedStore } from '../store.ts';
import type { RealCluster } from '../real-cluster.ts';

function read(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

/** The processes of a pod's containers on this machine, except the one that holds its network. */
export function processesOf(uid: string): number[] {
  const own = readdirSync('/proc').filter(
    (pid) => /^\d+$/.test(pid) && read(`/proc/${pid}/cgroup`).includes(`pod${uid}`),
  );
  return own
    .filter(
      (pid) =>
        read(`/proc/${pid}/cmdline`).includes('/app/') || read(`/proc/${pid}/cmdline`).includes('edgestore'),
    )
    .map(Number);
}

/** Whether the process existed. A short-lived one may have ended since it was found. */
function sigkill(pid: number): boolean {
  try {
    return process.kill(pid, 'SIGKILL');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    return false;
  }
}

/** Sends SIGKILL to all processes of the pods. */
export function kill9(...pods: readonly Pod[]): void {
  for (const { metadata } of pods) {
    const killed = processesOf(String(metadata.uid)).filter(sigkill);
    assert.ok(killed.length > 0, `pod ${metadata.name} (${metadata.uid}) has no process`);
  }
}

/** Makes the only node unschedulable, or schedulable again. */
export async function cordon(cluster: RealCluster, on: boolean): Promise<void> {
  await cluster.api.patch(`/api/v1/nodes/${cluster.settings.name}`, { spec: { unschedulable: on } });
}

/**
 * A node selector for one EdgeStore, so that its pods can be kept off the node while those of others are
 * scheduled.
 */
export const nodeSelectorOf = (name: string): Record<string, string> => ({
  [`e2e.edgestore.dev/${name}`]: 'here',
});

/** Lets the pods of an EdgeStore be scheduled, or not any more. Running pods stay. */
export async function setSchedulable(cluster: RealCluster, name: string, on: boolean): Promise<void> {
  const labels = Object.fromEntries(
    Object.entries(nodeSelectorOf(name)).map(([key, value]) => [key, on ? value : null]),
  );
  await cluster.api.patch(`/api/v1/nodes/${cluster.settings.name}`, { metadata: { labels } });
}

/**
 * Simulates the loss of a node: removes the pod, kills its processes, and prevents a replacement until
 * `setSchedulable(cluster, name, true)`.
 */
export async function loseNode(cluster: RealCluster, store: DeployedStore, pod: Pod): Promise<void> {
  const { namespace, name, uid } = pod.metadata;
  await setSchedulable(cluster, store.name, false);
  // The pod is removed first. Otherwise the kubelet would restart its container.
  await cluster.api.remove(`/api/v1/namespaces/${namespace}/pods/${name}`, {
    apiVersion: 'v1',
    kind: 'DeleteOptions',
    gracePeriodSeconds: 0,
  });
  await until(
    `all processes of ${name} have ended`,
    30,
    () => {
      const pids = processesOf(String(uid));
      pids.forEach(sigkill);
      return Promise.resolve(pids.length === 0);
    },
    50,
  );
}

export const deletePod = (cluster: RealCluster, { metadata: { namespace, name } }: Pod): Promise<unknown> =>
  cluster.api.remove(`/api/v1/namespaces/${namespace}/pods/${name}`);

/** Samples the number of ready pods, and keeps the lowest. */
export class Fewest {
  ready = Number.POSITIVE_INFINITY;
  private stopped = false;
  private readonly done: Promise<void>;

  constructor(pods: () => Promise<Pod[]>) {
    this.done = (async () => {
      while (!this.stopped) {
        const found = await pods().catch(() => undefined);
        if (found !== undefined) this.ready = Math.min(this.ready, found.filter(isReady).length);
        await new Promise((resolve) => setTimeout(resolve, 100));
      }
    })();
  }

  async stop(): Promise<number> {
    this.stopped = true;
    await this.done;
    return this.ready;
  }
}

/** The operator's pods, and the holder of the Lease. */
export async function operators(
  cluster: RealCluster,
  namespace: string,
): Promise<{ readonly holder: string; readonly pods: readonly Pod[] }> {
  const selector = encodeURIComponent('app.kubernetes.io/component=operator');
  const { items } = await cluster.api.list(`/api/v1/namespaces/${namespace}/pods?labelSelector=${selector}`);
  const leases = await cluster.api.list(`/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases`);
  assert.equal(
    leases.items.length,
    1,
    `expected one Lease, found: ${leases.items.map(({ metadata }) => metadata.name).join(', ')}`,
  );
  return {
    holder: (leases.items[0]?.['spec'] as { holderIdentity?: string }).holderIdentity ?? '',
    pods: (items as Pod[]).filter(({ metadata }) => metadata.deletionTimestamp === undefined),
  };
}

export const leads = (pod: Pod, holder: string): boolean => holder.startsWith(`${pod.metadata.name}_`);

/** Waits until a pod has been replaced by another one that is ready. */
export async function waitForReplacement(
  cluster: RealCluster,
  { metadata: { namespace, name, uid } }: Pod,
  timeoutSeconds = 120,
): Promise<Pod> {
  return until(`${name} was replaced and is ready`, timeoutSeconds, async () => {
    const pod = (await cluster.api.get(`/api/v1/namespaces/${namespace}/pods/${name}`)) as Pod;
    return pod.metadata.uid !== uid && isReady(pod) ? pod : undefined;
  });
}
