/** The state of an EdgeStore's pods and claims, in the form that the plans need. */
import type { V1PersistentVolumeClaimStatus } from '@kubernetes/client-node';
import { desiredReplicas, type AutoscalerStatus, type EdgeStore } from '../resource/edgestore.ts';
import { CONTAINER } from '../desired/names.ts';
import { ACTIVE_REQUEUE_MS } from '../limits.ts';
import { durationMs } from '../resource/duration.ts';
import type { ReplicaReport } from '../replica/replica-api.ts';
import type { Plain } from '../plain.ts';
import type { KubeObject } from '../runtime/objects.ts';
import { deletedClaimsProblem } from '../scale/deleted-claims.ts';
import type { ClaimState, Problem } from '../scale/plan.ts';
import type { RepairPod } from '../scale/repair.ts';
import type { PrimaryPod } from '../scale/primary.ts';
import { claimProblem, isUnused } from '../status/claim.ts';
import {
  isReady,
  isRunning,
  podProblem,
  saysRemoved,
  unschedulableSinceMs,
  waitsForVolume,
  type CachedPod,
} from '../status/pod.ts';
import type { PodState } from '../status/input.ts';
import type { ClusterIdentity } from './identity.ts';
import type { Informers } from './informers.ts';
import type { PodEvents } from './pod-events.ts';
import type { ReplicaPoller } from './replica-poller.ts';
import { liveStatefulSet, type LiveStatefulSet } from './stateful-set.ts';

/** What has been observed at the start of a run. */
export interface Observed {
  readonly live: LiveStatefulSet | null;
  readonly pods: ReadonlyMap<number, KubeObject>;
  /** UIDs of the claims, read together with the pods: a later claim is not that of a pod seen as ready. */
  readonly volumes: ReadonlyMap<number, string>;
  readonly reports: ReadonlyMap<number, ReplicaReport>;
  /** See scale/deleted-claims.ts. */
  readonly deletedClaims: Problem | null;
  readonly desired: number;
  readonly autoscaler: AutoscalerStatus | undefined;
}

export interface ObservationPorts {
  readonly informers: Informers;
  readonly poller: ReplicaPoller;
  readonly podEvents: PodEvents;
  readonly pollIntervalMs: number;
}

/** @param problems receives what is wrong with the observed objects */
export async function observe(
  { informers, poller, podEvents, pollIntervalMs }: ObservationPorts,
  key: string,
  store: EdgeStore,
  identity: ClusterIdentity,
  problems: Problem[],
): Promise<Observed> {
  const { name } = store.metadata;
  const statefulSet = informers.of('statefulSet', key).get(name);
  const live = liveStatefulSet(statefulSet);
  const autoscaler = informers.of('autoscaler', key).get(name)?.['status'] as AutoscalerStatus | undefined;
  const pods = informers.byOrdinal('pod', key);
  const volumes = new Map(
    [...informers.byOrdinal('claim', key)].map(([ordinal, { metadata }]) => [ordinal, metadata.uid ?? '']),
  );
  const isResting =
    identity.clusterId !== null && store.status?.phase === 'Ready' && store.status.primary !== undefined;
  const { reports, problem } = await poller.poll(
    store,
    pods,
    informers.of('secret', key),
    isResting && store.status?.drain === undefined ? pollIntervalMs : ACTIVE_REQUEUE_MS / 2,
  );
  if (problem !== null) problems.push(problem);
  if (statefulSet !== undefined) {
    const message = await podEvents.rejectionOf(statefulSet, pods.size < (live?.replicas ?? 0));
    if (message !== null) problems.push({ reason: 'FailedCreate', message });
  }
  const deletedClaims = deletedClaimsProblem(
    name,
    claimStates(informers.byOrdinal('claim', key)),
    [...pods]
      .filter(
        ([ordinal, pod]) =>
          (pod as CachedPod).status.phase === 'Running' &&
          pod.metadata.deletionTimestamp === undefined &&
          ordinal !== store.status?.drain?.ordinal,
      )
      .map(([ordinal]) => ordinal),
  );
  if (deletedClaims !== null) problems.push(deletedClaims);
  // A hibernated EdgeStore has no replicas, but keeps its number.
  const current = live === null || live.replicas === 0 ? null : live.replicas;
  return {
    live,
    pods,
    volumes,
    reports,
    deletedClaims,
    autoscaler,
    desired: desiredReplicas(store, autoscaler, current),
  };
}

export const claimStates = (claims: ReadonlyMap<number, KubeObject>): Map<number, ClaimState> =>
  new Map(
    [...claims].map(([ordinal, claim]) => [
      ordinal,
      {
        uid: claim.metadata.uid ?? '',
        deleting: claim.metadata.deletionTimestamp !== undefined,
        lost: (claim['status'] as Plain<V1PersistentVolumeClaimStatus> | undefined)?.phase === 'Lost',
        unused: isUnused(claim),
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

export const primaryPods = (store: EdgeStore, { pods, reports, live, desired }: Observed): PrimaryPod[] =>
  [...pods]
    .sort(([a], [b]) => a - b)
    .map(([ordinal, pod]) => {
      const { name, uid = '', deletionTimestamp, labels } = pod.metadata;
      const found = reports.get(ordinal);
      // A replica with the volume of another cluster must not become the primary.
      const report = found?.clusterId === store.status?.clusterId ? found : undefined;
      return {
        name,
        uid,
        // Hibernation ends the pods one by one. Those that still run must not start a move.
        ready: isReady(pod) && live?.replicas !== 0,
        deleting: deletionTimestamp !== undefined,
        running: isRunning(pod),
        draining:
          store.status?.drain?.ordinal === ordinal || (report?.drain.state ?? 'serving') !== 'serving',
        leavesSoon:
          ordinal >= desired || labels?.['controller-revision-hash'] !== live?.rollout.updateRevision,
        report,
      };
    });

export const replaceAfterMs = ({ spec: { storage } }: EdgeStore): number | null =>
  storage.replaceAfter === undefined ? null : durationMs(storage.replaceAfter);

/** Why a pod gets no volume for this claim. The scheduler's words name neither claim nor storage class. */
export const volumeProblem = async (
  claim: KubeObject | undefined,
  pod: KubeObject,
  events: PodEvents,
  nowMs: number,
): Promise<Problem | null> =>
  claim === undefined ? null : claimProblem(claim, pod, await events.claimWarningOf(claim), nowMs);

/** The states of all pods, by ordinal. */
export async function podStates(
  pods: ReadonlyMap<number, KubeObject>,
  claims: ReadonlyMap<number, KubeObject>,
  events: PodEvents,
  nowMs: number,
): Promise<PodState[]> {
  const states = await Promise.all(
    [...pods].map(async ([ordinal, pod]): Promise<PodState> => ({
      name: pod.metadata.name,
      ordinal,
      ready: isReady(pod),
      image: (pod as CachedPod).spec.containers.find(({ name }) => name === CONTAINER)?.image ?? '',
      problem:
        (await volumeProblem(claims.get(ordinal), pod, events, nowMs)) ??
        podProblem(pod, await events.warningOf(pod), nowMs),
    })),
  );
  return states.sort((a, b) => a.ordinal - b.ordinal);
}
