/** The state of an EdgeStore's pods and claims, in the form that the plans need. */
import type { AutoscalerStatus, EdgeStore } from '../resource/edgestore.ts';
import { CONTAINER } from '../desired/names.ts';
import { durationMs } from '../resource/duration.ts';
import type { ReplicaReport } from '../replica/replica-api.ts';
import type { KubeObject } from '../runtime/objects.ts';
import type { ClaimState } from '../scale/plan.ts';
import type { RepairPod } from '../scale/repair.ts';
import { isReady, podProblem, saysRemoved, unschedulableSinceMs, waitsForVolume } from '../status/pod.ts';
import type { CachedPod } from '../status/pod.ts';
import type { PodState } from '../status/input.ts';
import type { PodEvents } from './pod-events.ts';
import type { LiveStatefulSet } from './stateful-set.ts';

/** What has been observed at the start of a run. */
export interface Observed {
  readonly live: LiveStatefulSet | null;
  readonly pods: ReadonlyMap<number, KubeObject>;
  /** UIDs of the claims, read together with the pods: a later claim is not that of a pod seen as ready. */
  readonly volumes: ReadonlyMap<number, string>;
  readonly reports: ReadonlyMap<number, ReplicaReport>;
  readonly desired: number;
  readonly autoscaler: AutoscalerStatus | undefined;
}

export const claimStates = (claims: ReadonlyMap<number, KubeObject>): Map<number, ClaimState> =>
  new Map(
    [...claims].map(([ordinal, claim]) => [
      ordinal,
      {
        uid: claim.metadata.uid ?? '',
        deleting: claim.metadata.deletionTimestamp !== undefined,
        lost: (claim['status'] as { phase?: string } | undefined)?.phase === 'Lost',
      },
    ]),
  );

/** @param waits since when pods have waited for their volumes, by UID */
export const repairPods = (
  pods: ReadonlyMap<number, KubeObject>,
  waits: ReadonlyMap<string, number>,
  nowMs: number,
): Map<number, RepairPod> =>
  new Map(
    [...pods].map(([ordinal, pod]) => [
      ordinal,
      {
        uid: pod.metadata.uid ?? '',
        ready: isReady(pod),
        deleting: pod.metadata.deletionTimestamp !== undefined,
        unschedulable: unschedulableSinceMs(pod) !== null,
        saysRemoved: saysRemoved(pod),
        withoutVolumeMs: waitsForVolume(pod) ? nowMs - (waits.get(pod.metadata.uid ?? '') ?? nowMs) : null,
      },
    ]),
  );

export const replaceAfterMs = ({ spec: { storage } }: EdgeStore): number | null =>
  storage.replaceAfter === undefined ? null : durationMs(storage.replaceAfter);

/** The states of all pods, by ordinal. */
export async function podStates(
  pods: ReadonlyMap<number, KubeObject>,
  events: PodEvents,
  nowMs: number,
): Promise<PodState[]> {
  const states = await Promise.all(
    [...pods].map(async ([ordinal, pod]): Promise<PodState> => ({
      name: pod.metadata.name,
      ordinal,
      ready: isReady(pod),
      image: (pod as CachedPod).spec.containers.find(({ name }) => name === CONTAINER)?.image ?? '',
      problem: podProblem(pod, await events.warningOf(pod), nowMs),
    })),
  );
  return states.sort((a, b) => a.ordinal - b.ordinal);
}
