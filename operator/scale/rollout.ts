/**
 * Controls a rolling update through the `partition` of the StatefulSet: pods with a lower ordinal keep the
 * old template. Replicas are updated one at a time, the highest ordinal first. The next one follows when all
 * updated replicas are ready *and have caught up*. A pure function of the observed state.
 */
import { PARTITION_CLOSED } from '../limits.ts';

export interface RolloutPod {
  readonly ordinal: number;
  /** Its label `controller-revision-hash`. */
  readonly revision: string;
  readonly ready: boolean;
  /** The replica serves, and the others report that it holds their writes. */
  readonly caughtUp: boolean;
  /** The replica runs, but cannot become ready before other voters of its quorum group do. */
  readonly lacksQuorum?: boolean;
  /** Kubernetes names a cause that another template may remove, such as too little memory. */
  readonly isFailing?: boolean;
  /** The witness works, and lets only this replica go on alone. */
  readonly isOnlyInSync?: boolean;
  /** The update gives it another witness, or none. */
  readonly changesWitness?: boolean;
}

export interface RolloutInput {
  /** Whether the desired template still has to be written to the StatefulSet. */
  readonly templateChanges: boolean;
  /** null if the StatefulSet does not exist yet. */
  readonly live: {
    readonly partition: number;
    readonly currentRevision: string;
    readonly updateRevision: string;
    /** Whether the status of the StatefulSet is up to date with its spec. */
    readonly observed: boolean;
  } | null;
  /** Replicas of the StatefulSet. */
  readonly replicas: number;
  /** The existing pods. The one that is being replaced may be missing. */
  readonly pods: readonly RolloutPod[];
  /** Ordinals of the voters of a quorum group. */
  readonly voters?: readonly number[];
  /** Why the next fault would stop a group that has a witness. */
  readonly witnessProblem?: string | undefined;
  /** Whether a replica is being drained: no second one should be unavailable at the same time. */
  readonly draining: boolean;
  /** Whether a pod would lose its volume if it were replaced. */
  readonly hasDeletedClaim?: boolean;
  /** Whether the last run was updating. */
  readonly wasUpdating?: boolean;
}

export interface Rollout {
  readonly partition: number;
  readonly updating: boolean;
  /** Why the next replica is not updated yet; null if nothing delays it. */
  readonly waitingFor: string | null;
  /** The operator must delete the pod at the partition: Kubernetes would wait for the pods above it. */
  readonly deletesNext?: true;
}

/**
 * A voter that is down, and without which replacing `next` would end the quorum. One that is failing does not
 * count, because the update may be what repairs it, and reaches it only after the pods above it.
 */
function neededVoter({ voters = [], pods }: RolloutInput, next: RolloutPod): number | undefined {
  if (!next.ready || !voters.includes(next.ordinal)) return undefined;
  const podOf = (voter: number): RolloutPod | undefined => pods.find(({ ordinal }) => ordinal === voter);
  const down = voters.filter((voter) => podOf(voter)?.ready !== true);
  if (2 * (voters.length - down.length - 1) > voters.length) return undefined;
  return down.find((voter) => podOf(voter)?.isFailing !== true);
}

/** Why the other voter could not go on alone while `next` is replaced; null if that must not delay the update. */
function witnessObstacle({ voters = [], witnessProblem }: RolloutInput, next: RolloutPod): string | null {
  if (!next.ready || !voters.includes(next.ordinal)) return null;
  if (next.isOnlyInSync === true) return `replica ${next.ordinal} is the only one that is in sync`;
  // Otherwise a wrong witness could never be corrected.
  if (witnessProblem === undefined || next.changesWitness === true) return null;
  return `the group would stop without replica ${next.ordinal}: ${witnessProblem}`;
}

export function planRollout(input: RolloutInput): Rollout {
  const { templateChanges, live, replicas, pods, draining, hasDeletedClaim, wasUpdating = false } = input;
  if (live === null || templateChanges)
    return { partition: PARTITION_CLOSED, updating: live !== null, waitingFor: null };
  // A template that has just been written is not in the status of the StatefulSet yet.
  if (!live.observed)
    return {
      partition: live.partition,
      updating: wasUpdating || live.partition < PARTITION_CLOSED,
      waitingFor: null,
    };
  const outdated = pods.filter((pod) => pod.revision !== live.updateRevision);
  if (outdated.length === 0) {
    // Kubernetes creates pods below the partition from the *current* revision, which becomes the new one only
    // when all pods are ready. Until then the partition must stay open.
    const finished = live.currentRevision === live.updateRevision;
    // The status of the StatefulSet may be ahead of what the operator has seen of the last pod. And after a
    // rollback, the revisions are equal from the start.
    const isStarting = wasUpdating && pods.filter((pod) => pod.ready).length < replicas;
    return {
      partition: finished ? PARTITION_CLOSED : 0,
      updating: !finished || isStarting,
      waitingFor: null,
    };
  }
  const next = outdated.reduce((a, b) => (b.ordinal > a.ordinal ? b : a));
  const wait = (waitingFor: string): Rollout => ({
    partition: Math.max(next.ordinal + 1, Math.min(live.partition, PARTITION_CLOSED)),
    updating: true,
    waitingFor,
  });
  if (hasDeletedClaim === true) return wait('a claim is being deleted');
  for (let ordinal = next.ordinal + 1; ordinal < replicas; ordinal++) {
    if (!pods.some((pod) => pod.ordinal === ordinal)) return wait(`replica ${ordinal} is being replaced`);
  }
  // Once the next pod is being replaced, raising the partition only brings it back with the old template.
  // That is right if an updated replica has failed, but not if it lags, or has missed one request.
  const isReplacing = live.partition === next.ordinal;
  const updated = pods.filter((pod) => pod.revision === live.updateRevision);
  // Without a quorum, the updated replicas may be waiting for those that the update has yet to repair.
  if (!pods.some((pod) => pod.ready) && updated.length > 0 && updated.every((pod) => pod.lacksQuorum))
    return { partition: next.ordinal, updating: true, waitingFor: null, deletesNext: true };
  const behind = updated.find((pod) => !(pod.ready && (pod.caughtUp || isReplacing)));
  if (behind !== undefined)
    return wait(
      `replica ${behind.ordinal} has been updated, but ${behind.ready ? 'is not known to have caught up' : 'is not ready'}`,
    );
  // A replica that is not ready can always be replaced: the update may be what repairs it.
  if (next.ready && draining) return wait('a replica is being drained');
  const otherReady = pods.filter((pod) => pod.ordinal !== next.ordinal && pod.ready).length;
  if (next.ready && pods.length > 1 && otherReady === 0)
    return wait(`replica ${next.ordinal} is the only one that is ready`);
  const voter = neededVoter(input, next);
  if (voter !== undefined)
    return wait(`replica ${voter} is not ready, so the group needs replica ${next.ordinal} for its quorum`);
  const obstacle = isReplacing ? null : witnessObstacle(input, next);
  if (obstacle !== null) return wait(obstacle);
  return { partition: next.ordinal, updating: true, waitingFor: null };
}
