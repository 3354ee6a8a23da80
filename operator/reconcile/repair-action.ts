/** Plans and carries out a step of a repair: replaces a volume, or removes members whose disks are lost. */
import type { Clock } from '../../datastore/host/host.ts';
import { kinds } from '../desired/kinds.ts';
import type { EdgeStore } from '../resource/edgestore.ts';
import type { ScalePlan } from '../scale/plan.ts';
import { planRepair, type RepairAction, type RepairPlan } from '../scale/repair.ts';
import { waitsForVolume } from '../status/pod.ts';
import type { Informers } from './informers.ts';
import { claimStates, repairPods, replaceAfterMs, type Observed } from './observation.ts';
import type { ScaleActionPorts } from './scale-action.ts';

/**
 * Plans repairs. It measures itself how long pods wait for their volumes, and begins again after a restart.
 * The time in the status of a pod may be from before the clock of the scheduler's node was set.
 */
export class RepairPlanner {
  readonly #informers: Informers;
  readonly #clock: Clock;
  /** Since when pods have waited for their volumes: by key of the EdgeStore and UID of the pod. */
  readonly #waits = new Map<string, ReadonlyMap<string, number>>();

  constructor(informers: Informers, clock: Clock) {
    this.#informers = informers;
    this.#clock = clock;
  }

  /** The next step of a repair, as far as scaling permits it. */
  plan(
    key: string,
    store: EdgeStore,
    clusterExists: boolean,
    { live, pods, reports }: Observed,
    scale: ScalePlan,
  ): RepairPlan {
    const nowMs = this.#clock.monotonicMs();
    const before = this.#waits.get(key);
    const waiting = [...pods.values()].filter(waitsForVolume).map(({ metadata: { uid = '' } }) => uid);
    const waits = new Map(waiting.map((uid) => [uid, before?.get(uid) ?? nowMs]));
    this.#waits.set(key, waits);
    return planRepair({
      name: store.metadata.name,
      clusterExists,
      federated: store.spec.federation !== undefined,
      replicas: Math.min(scale.replicas, live?.replicas ?? 0),
      drainingOrdinal: scale.drain?.ordinal ?? null,
      pods: repairPods(pods, waits, nowMs),
      claims: claimStates(this.#informers.byOrdinal('claim', key)),
      reports,
      status: store.status,
      replaceAfterMs: replaceAfterMs(store),
    });
  }

  /** To be called with the key of an EdgeStore that is deleted or paused. */
  forget(key: string): void {
    this.#waits.delete(key);
  }
}

/** A failed request is only logged: the next run finds the same problem. */
export async function performRepair(
  { informers, writer, poller, replicas, log }: ScaleActionPorts,
  key: string,
  store: EdgeStore,
  action: RepairAction,
): Promise<void> {
  const pod = informers.byOrdinal('pod', key).get(action.ordinal);
  if (action.type === 'replace') {
    const claim = informers.byOrdinal('claim', key).get(action.ordinal);
    if (claim?.metadata.uid !== action.claimUid) return;
    // The claim must be as it was seen: its PersistentVolume may have returned.
    if (!(await writer.delete(kinds.claim, claim, { unchanged: true }))) return;
    // Kubernetes keeps the claim until the pod is gone, and creates both again.
    if (pod !== undefined && pod.metadata.uid === action.podUid) await writer.delete(kinds.pod, pod);
    return;
  }
  const address =
    pod === undefined
      ? null
      : await poller.address(store, pod, informers.of('secret', key)).catch(() => null);
  if (address === null) return;
  await replicas
    .forceRemove(address, action.members)
    .catch((error: unknown) => log.warn('cannot remove members whose disks are lost', { key, error }));
  poller.forget(key);
}
