/** Helpers for the cases. */
import { until } from '../../support/until.ts';
import type { RealCluster } from '../real-cluster.ts';
import { isReady, type Pod, type DeployedStore } from '../store.ts';
import type { Traffic } from '../traffic/traffic.ts';
import { Rpc } from '../../robustness/shared/rpc.ts';
import type { Row } from './rows.ts';

/** An EdgeStore in its own namespace, with clients. Several run at the same time. */
export interface CaseContext {
  readonly cluster: RealCluster;
  readonly store: DeployedStore;
  readonly traffic: Traffic;
  /**
   * Runs a step, then compares all replicas with what writers and watchers know.
   * @param row the row in rows.ts that the step belongs to
   */
  step(row: Row | null, name: string, work: () => Promise<string | void>): Promise<boolean>;
}

export async function podOf(store: DeployedStore, ordinal: number): Promise<Pod> {
  const name = `${store.name}-${ordinal}`;
  const pod = (await store.pods()).find(({ metadata }) => metadata.name === name);
  if (pod === undefined) throw new Error(`there is no pod ${name}`);
  return pod;
}

/** spec.replicas of the StatefulSet. */
export async function setSize(store: DeployedStore): Promise<number> {
  return (
    (await store.cluster.api.get(
      `/apis/apps/v1/namespaces/${store.namespace}/statefulsets/${store.name}`,
    )) as { spec: { replicas: number } }
  ).spec.replicas;
}

/** Waits until a pod is ready and accepts a write. */
export async function waitForWrite(
  store: DeployedStore,
  ordinal: number,
  timeoutSeconds = 120,
): Promise<void> {
  await until(`${store.name}-${ordinal} accepts a write`, timeoutSeconds, async () => {
    const pod = await podOf(store, ordinal);
    if (!isReady(pod)) return false;
    const rpc = new Rpc(`http://${pod.status.podIP}:2379`, {}, 2_000);
    try {
      await rpc.put(`/probe/${ordinal}`, String(Date.now()));
      return true;
    } finally {
      rpc.close();
    }
  });
}

/** Slot and incarnation of each replica, from the status. */
export async function incarnations(store: DeployedStore): Promise<ReadonlyMap<number, string>> {
  return new Map(
    ((await store.get()).status?.replicaStatus ?? []).map(({ slot, incarnation }) => [
      slot,
      incarnation ?? '',
    ]),
  );
}

/** The number of Events with this reason, repetitions included. */
export async function eventCount(store: DeployedStore, reason: string): Promise<number> {
  return (await store.eventDetails())
    .filter((note) => note.reason === reason)
    .reduce((sum, { times }) => sum + times, 0);
}
