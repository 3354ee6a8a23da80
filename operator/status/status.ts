/**
 * Computes the status of an EdgeStore. A pure function: the same input gives the same status, so that nothing
 * is written while nothing changes.
 */
import { durationMs } from '../resource/duration.ts';
import { awaitsBootstrap } from '../resource/edgestore.ts';
import type {
  Condition,
  ConditionType,
  EdgeStoreReplicaStatus,
  EdgeStoreStatus,
  Phase,
} from '../resource/status.ts';
import { formatTime } from '../runtime/timestamps.ts';
import { selectorText } from '../desired/names.ts';
import type { Problem } from '../scale/plan.ts';
import { openToAllCondition } from './access.ts';
import { availableCondition, primaryOf } from './availability.ts';
import { condition, previousCondition, stamped, type BareCondition } from './condition.ts';
import { writeBoundCondition } from './load.ts';
import { allProblems } from './problems.ts';
import { quorumActivity, quorumConditions, quorumStatus } from './quorum.ts';
import { isTested, readinessConditions, storeReadiness } from './readiness.ts';
import { replicaStatus } from './replicas.ts';
import { fleetStatus } from './fleet.ts';
import type { StatusInput } from './input.ts';

/** What the operator is doing; null if nothing. */
function activity(input: StatusInput, replicas: readonly EdgeStoreReplicaStatus[]): Problem | null {
  const { pods, desired, current, clusterId, drain, updating, waitingFor, refused, hibernated } = input;
  const ready = pods.filter((pod) => pod.ready).length;
  if (refused !== null || input.store.spec.paused) return null;
  if (clusterId === null && awaitsBootstrap(input.store)) {
    const { phase, message } = input.store.status?.bootstrap ?? {};
    return {
      reason: 'Bootstrapping',
      message: `loading the initial data${phase === 'Running' ? `: ${message}` : ''}`,
    };
  }
  if (clusterId === null)
    return {
      reason: 'Starting',
      message: waitingFor ?? 'waiting for the first replica to create the cluster',
    };
  if (drain !== null) return { reason: 'ScalingIn', message: `removing ${drain.pod}` };
  if (hibernated)
    return pods.length === 0
      ? null
      : { reason: 'Hibernating', message: `${pods.length} replicas are stopping` };
  if (updating)
    return { reason: 'RollingUpdate', message: waitingFor ?? 'replacing the replicas one at a time' };
  if ((current ?? 0) < desired || (current ?? 0) > pods.length || ready < pods.length)
    return {
      reason:
        (current ?? 0) < desired || replicas.some(({ state }) => state === 'Starting')
          ? 'ScalingOut'
          : 'Recovering',
      message: `${ready} of ${desired} replicas are ready`,
    };
  // Between two drains.
  if ((current ?? 0) > desired)
    return { reason: 'ScalingIn', message: `${current} replicas remain, of which ${desired} are desired` };
  const { group } = input.store.spec;
  if (group !== undefined && input.group === undefined)
    return {
      reason: 'FormingGroup',
      message: `waiting for all replicas to follow one primary of the group ${group}`,
    };
  return quorumActivity(input);
}

/** @param isOverdue whether the activity has made no progress for too long */
function progressingCondition(input: StatusInput, doing: Problem | null, isOverdue: boolean): BareCondition {
  const { refused, scaleInBlocked, store, hibernated } = input;
  if (refused !== null) return condition('Progressing', false, refused.reason, refused.message);
  if (store.spec.paused)
    return condition('Progressing', false, 'Paused', 'the operator changes nothing (spec.paused)');
  if (doing === null)
    return condition(
      'Progressing',
      false,
      hibernated ? 'Hibernated' : 'UpToDate',
      'the EdgeStore matches its spec',
    );
  if (isOverdue) return condition('Progressing', false, 'ProgressDeadlineExceeded', doing.message);
  return scaleInBlocked === null
    ? condition('Progressing', true, doing.reason, doing.message)
    : condition('Progressing', false, 'ScaleInBlocked', doing.message);
}

function syncedCondition(replicas: readonly EdgeStoreReplicaStatus[]): BareCondition {
  if (replicas.every(({ state }) => state === 'Stopped'))
    return condition('Synced', false, 'NoReplicas', 'no replica is running');
  const behind = replicas.filter((replica) => replica.lag !== 'CaughtUp');
  return behind.length === 0
    ? condition('Synced', true, 'CaughtUp', 'every replica has caught up with the others')
    : condition(
        'Synced',
        false,
        'ReplicasBehind',
        behind.map((replica) => `${replica.name}: ${replica.lag}`).join(', '),
      );
}

function replicatingCondition({ store, probe }: StatusInput): BareCondition {
  const before = previousCondition(store, 'Replicating');
  const unknown = (reason: string, message: string): BareCondition => ({
    type: 'Replicating',
    status: 'Unknown',
    reason,
    message,
  });
  switch (probe.result) {
    case 'passed':
      return condition('Replicating', true, 'ProbePassed', probe.message);
    case 'failed':
      return condition('Replicating', false, 'ProbeFailed', probe.message);
    case 'off':
      return unknown('ProbeDisabled', probe.message);
    case 'unknown':
      // A new operator keeps what the previous one has found out, unless the spec has changed since.
      return before === undefined ||
        (before.reason === 'ProbeDisabled' && before.observedGeneration !== store.metadata.generation)
        ? unknown('NotProbed', 'replication has not been tested yet')
        : {
            type: 'Replicating',
            status: before.status,
            reason: before.reason,
            message: before.message,
          };
  }
}

function phaseOf(
  { store, refused, current, clusterId, drain, updating, desired, pods, hibernated, group }: StatusInput,
  all: readonly BareCondition[],
): Phase {
  const is = (type: ConditionType, status: Condition['status']): boolean =>
    all.some((one) => one.type === type && one.status === status);
  const ready = pods.filter((pod) => pod.ready).length;
  if (refused !== null) return 'Refused';
  if (store.spec.paused) return 'Paused';
  if (is('Degraded', 'True')) return 'Degraded';
  if (current === null) return awaitsBootstrap(store) ? 'Bootstrapping' : 'Pending';
  if (clusterId === null) return 'Starting';
  if (drain !== null) return 'ScalingIn';
  if (hibernated) return pods.length === 0 ? 'Hibernated' : 'ScalingIn';
  if (ready === 0) return 'Starting';
  if (updating) return 'Updating';
  if (current < desired || ready < current) return 'ScalingOut';
  if (current > desired) return 'ScalingIn';
  const hasPassed = all.some((one) => one.type === 'Replicating' && isTested(one));
  const hasFormed = group === store.spec.group && is('Progressing', 'False');
  return hasPassed && is('Available', 'True') && hasFormed ? 'Ready' : 'Starting';
}

/**
 * Keeps a message of which only the figures have changed, such as the free space of a full disk. Otherwise
 * each change would be written.
 */
function steady(message: string, before: string | undefined): string {
  // Without the lookbehind, a long number would be read again from each of its digits.
  const withoutFigures = (text: string): string => text.replace(/(?<![\d.])[\d.]+ (?=MiB|%)/g, '');
  return before !== undefined && withoutFigures(message) === withoutFigures(before) ? before : message;
}

export function computeStatus(input: StatusInput): EdgeStoreStatus {
  const { store, nowMs, pods, clusterId, drain, desired, lastScaleTime } = input;
  const before = store.status?.conditions ?? [];
  const replicas = replicaStatus(input);
  const doing = activity(input, replicas);
  // The message changes with every step forward, and then the deadline starts again. So it does with a new
  // spec, which may be the correction.
  const isSameStep = before.some(
    ({ type, message, observedGeneration }) =>
      type === 'Progressing' &&
      message === doing?.message &&
      observedGeneration === store.metadata.generation,
  );
  const progressTime = (isSameStep ? store.status?.lastProgressTime : undefined) ?? formatTime(nowMs);
  const isOverdue =
    doing !== null &&
    drain === null && // it has its own deadline, drainTimeout
    nowMs - Date.parse(progressTime) > durationMs(store.spec.progressDeadline);
  const problems = [
    ...allProblems(input, replicas),
    ...(isOverdue
      ? [
          {
            reason: 'ProgressDeadlineExceeded',
            message: `no progress for ${store.spec.progressDeadline}: ${doing.message}`,
          },
        ]
      : []),
  ];
  const { scaleInBlocked } = input;
  const [available, replicating] = [availableCondition(input), replicatingCondition(input)];
  const readiness = storeReadiness(input, { problems, doing, available, replicating });
  const reason = problems[0]?.reason ?? (readiness.type === 'Ready' ? undefined : readiness.reason);
  const all = [
    available,
    progressingCondition(input, doing, isOverdue),
    problems[0] === undefined
      ? condition('Degraded', false, 'Healthy', '')
      : condition(
          'Degraded',
          true,
          problems[0].reason,
          steady(
            problems
              .map((problem) => problem.message)
              .join('; ')
              .slice(0, 32_000),
            before.find(({ type }) => type === 'Degraded')?.message,
          ),
        ),
    syncedCondition(replicas),
    replicating,
    scaleInBlocked === null
      ? condition('ScaleInBlocked', false, 'NotBlocked', '')
      : condition('ScaleInBlocked', true, scaleInBlocked.reason, scaleInBlocked.message),
    writeBoundCondition(input),
    openToAllCondition(input),
    ...quorumConditions(input),
    ...readinessConditions({
      ...readiness,
      message: steady(readiness.message, previousCondition(store, 'Ready')?.message),
    }),
  ];
  const primary = primaryOf(input);
  // These are determined in backup/.
  const { backup, bootstrap } = store.status ?? {};
  const images = new Set(pods.map((pod) => pod.image));
  const image = images.size === 1 ? [...images][0] : store.status?.image;
  return {
    observedGeneration: store.metadata.generation,
    replicas: pods.length,
    readyReplicas: pods.filter((pod) => pod.ready).length,
    desiredReplicas: desired,
    ...(lastScaleTime === undefined ? {} : { lastScaleTime }),
    ...(doing === null ? {} : { lastProgressTime: progressTime }),
    selector: selectorText(store.metadata.name),
    phase: phaseOf(input, all),
    ...(reason === undefined ? {} : { reason }),
    ...(clusterId === null ? {} : { clusterId }),
    ...(image === undefined ? {} : { image }),
    ...(primary === undefined ? {} : { primary }),
    ...(input.group === undefined ? {} : { group: input.group }),
    ...quorumStatus(input),
    ...(drain === null ? {} : { drain }),
    ...(backup === undefined ? {} : { backup }),
    ...(bootstrap === undefined ? {} : { bootstrap }),
    ...fleetStatus(input),
    conditions: stamped(all, before, store.metadata.generation, nowMs),
    replicaStatus: replicas,
  };
}
