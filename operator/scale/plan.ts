/**
 * Decides how many replicas the StatefulSet has and how a surplus replica is removed. A pure function of the
 * observed state, so that a restarted operator continues where the previous one stopped.
 *
 * Scaling out adds all replicas at once. Scaling in removes one replica at a time, the highest ordinal first:
 *
 *     drain recorded in status ─► withdrawn from the Services ─► draining ─► drained ─► left the cluster
 *                                    │    ─► StatefulSet − 1 ─► pod, claim and record deleted
 *                                    └─ cancelled if the replica is desired again
 *
 * A replica that has asked to leave the cluster cannot serve again, so from then on scaling in is always
 * finished.
 */
import { claimName, podName } from '../desired/names.ts';
import { LINGER_S, WITHDRAWAL_MAX_S } from '../limits.ts';
import type { ReplicaReport } from '../replica/replica-api.ts';
import type { DrainRecord } from '../resource/status.ts';
import { formatTime } from '../runtime/timestamps.ts';

export interface ClaimState {
  readonly uid: string;
  readonly deleting: boolean;
  /** Whether its PersistentVolume no longer exists. */
  readonly lost: boolean;
  /** Whether it has never had a volume. */
  readonly unused?: boolean;
}

export interface ScaleInput {
  /** Name of the EdgeStore. */
  readonly name: string;
  /** Desired number of replicas, within the limits of autoscaling. */
  readonly desired: number;
  /** Replicas of the StatefulSet; null if it does not exist yet. */
  readonly current: number | null;
  /** Whether the first replica has created the cluster. */
  readonly clusterExists: boolean;
  /** Number of replicas whose volumes a new EdgeStore has adopted. */
  readonly adoptedReplicas: number;
  /** Whether all replicas are to be stopped, with their volumes kept. */
  readonly hibernated: boolean;
  /** Number of replicas that hibernation has stopped, as recorded in status; 0: unknown. */
  readonly stopped: number;
  readonly drain: DrainRecord | null;
  /** Ordinals of the existing pods. */
  readonly pods: ReadonlySet<number>;
  /** For how long each pod has not been ready; 0 if it is ready. */
  readonly notReadyMs?: ReadonlyMap<number, number>;
  readonly claims: ReadonlyMap<number, ClaimState>;
  /** Whether a replica loses its volume when its pod ends. Then no replica is stopped or removed. */
  readonly hasDeletedClaim?: boolean;
  /** By ordinal; contains only replicas that responded. */
  readonly reports: ReadonlyMap<number, ReplicaReport>;
  readonly drainTimeoutMs: number;
  readonly nowMs: number;
}

export type ScaleAction =
  | { readonly type: 'withdraw' | 'drain' | 'undrain' | 'leave'; readonly ordinal: number }
  | { readonly type: 'deleteClaim'; readonly ordinal: number; readonly uid: string };

/** Reason and message of a condition that needs attention. */
export interface Problem {
  readonly reason: string;
  readonly message: string;
  /** The EdgeStore serves as its spec asks, and so is Ready despite the problem. */
  readonly isAdvisory?: boolean;
}

/** An Event to be recorded after the write of the status. */
export interface PendingEvent {
  readonly type: 'Normal' | 'Warning';
  readonly reason: string;
  readonly note: string;
}

export interface ScalePlan {
  readonly replicas: number;
  /** Must be written to status *before* the action is carried out. */
  readonly drain: DrainRecord | null;
  readonly action: ScaleAction | null;
  readonly events: readonly PendingEvent[];
  readonly scaleInBlocked: Problem | null;
  readonly scaleOutBlocked: Problem | null;
  /** Whether to reconcile again soon. */
  readonly inProgress: boolean;
}

/** The newest cluster configuration in the reports; null without reports. */
export function newestConfiguration(reports: Iterable<ReplicaReport>): ReplicaReport['configuration'] | null {
  let newest: ReplicaReport['configuration'] | null = null;
  for (const { configuration } of reports)
    if (newest === null || configuration.number > newest.number) newest = configuration;
  return newest;
}

/** The newest configuration that the replicas other than `ordinal` report. */
const configurationWithout = (
  reports: ScaleInput['reports'],
  ordinal: number,
): ReplicaReport['configuration'] | null =>
  newestConfiguration([...reports].filter(([other]) => other !== ordinal).map(([, report]) => report));

const plan = (replicas: number, rest: Partial<ScalePlan> = {}): ScalePlan => ({
  replicas,
  drain: null,
  action: null,
  events: [],
  scaleInBlocked: null,
  scaleOutBlocked: null,
  inProgress: false,
  ...rest,
});

const normal = (reason: string, note: string): PendingEvent => ({ type: 'Normal', reason, note });

export function planScale(input: ScaleInput): ScalePlan {
  const { desired, current, clusterExists, adoptedReplicas, drain, hibernated } = input;
  if (!clusterExists) return plan(1, { inProgress: true });
  if (current === null && hibernated) return plan(0);
  // Adopted replicas all return, even if fewer are desired: the surplus ones must be drained.
  if (current === null)
    return plan(Math.max(1, adoptedReplicas === 0 ? desired : adoptedReplicas), { inProgress: true });
  if (drain?.phase === 'Removed') return finishScaleIn(input, current, drain);
  if (drain !== null) return continueDrain(input, current, drain);
  if (input.hasDeletedClaim === true && current > 0 && (hibernated || desired < current))
    return plan(current);
  if (hibernated) return hibernate(input, current);
  if (current === 0) return wake(input);
  if (desired < current) return startDrain(input, current);
  if (desired > current) return scaleOut(input, current);
  return plan(current, { inProgress: input.pods.size !== current });
}

const hibernate = ({ pods }: ScaleInput, current: number): ScalePlan =>
  plan(0, {
    inProgress: pods.size > 0,
    events: current === 0 ? [] : [normal('Hibernating', `Stopping all ${current} replicas`)],
  });

/**
 * All replicas return, even if fewer are desired by now: the surplus ones must be drained. Not every claim
 * belongs to one of them: there may be a `StaleVolume`.
 */
function wake({ claims, desired, stopped }: ScaleInput): ScalePlan {
  const replicas = stopped > 0 ? stopped : claims.size === 0 ? desired : Math.max(...claims.keys()) + 1;
  return plan(replicas, {
    inProgress: true,
    events: [normal('WakingUp', `Starting ${replicas} replicas on their volumes`)],
  });
}

/** Only records the drain. It starts once the record is in status, where a restarted operator finds it. */
function startDrain({ name, nowMs, reports }: ScaleInput, current: number): ScalePlan {
  const ordinal = current - 1;
  const pod = podName(name, ordinal);
  const memberId = newestConfiguration(reports.values())?.members.find((member) => member.name === pod)?.id;
  const drain: DrainRecord = {
    ordinal,
    pod,
    phase: 'Draining',
    since: formatTime(nowMs),
    ...(memberId === undefined ? {} : { memberId }),
  };
  return plan(current, {
    drain,
    inProgress: true,
    events: [normal('DrainStarted', `Draining ${pod} to scale in from ${current} to ${ordinal} replicas`)],
  });
}

function scaleOut({ name, desired, claims, reports }: ScaleInput, current: number): ScalePlan {
  const configuration = newestConfiguration(reports.values());
  for (let ordinal = current; ordinal < desired; ordinal++) {
    const claim = claims.get(ordinal);
    const pod = podName(name, ordinal);
    if (claim === undefined || (claim.unused === true && !claim.deleting)) continue;
    if (configuration?.members.some((member) => member.name === pod) === true) continue;
    return plan(ordinal, {
      scaleOutBlocked: unusableClaim(claimName(name, ordinal), pod, claim, configuration !== null),
      inProgress: true,
    });
  }
  return plan(desired, {
    inProgress: true,
    events: [normal('ScalingOut', `Scaling out from ${current} to ${desired} replicas`)],
  });
}

/** Why the existing claim of a new replica cannot be used. */
function unusableClaim(claim: string, pod: string, { deleting }: ClaimState, membersKnown: boolean): Problem {
  if (deleting) return { reason: 'VolumeTerminating', message: `waiting for the deletion of ${claim}` };
  if (!membersKnown)
    return {
      reason: 'MembersUnknown',
      message: `${claim} exists, and no replica responds to tell whether ${pod} is a member; waiting`,
    };
  return {
    reason: 'StaleVolume',
    message:
      `${claim} exists, but ${pod} is not a member: the volume belongs to a removed replica or to another ` +
      'cluster and is not used. Delete the claim to scale out',
  };
}

function continueDrain(input: ScaleInput, current: number, drain: DrainRecord): ScalePlan {
  const { desired, reports } = input;
  const { ordinal, pod } = drain;
  const configuration = configurationWithout(reports, ordinal);
  const report = reports.get(ordinal);
  const draining = (rest: Partial<ScalePlan>): ScalePlan =>
    plan(Math.max(current, ordinal + 1), { drain, inProgress: true, ...rest });

  // No longer a member: the replica has left, or it never joined.
  if (
    configuration !== null &&
    !configuration.members.some((member) => member.name === pod) &&
    (report === undefined || !report.serving)
  ) {
    return draining({
      drain: { ...drain, phase: 'Removed', configuration: configuration.number },
      events: [normal('ReplicaRemoved', `${pod} has been drained and has left the cluster`)],
    });
  }
  if (desired > ordinal) {
    const { replicas, scaleOutBlocked } =
      desired > current ? scaleOut(input, current) : { replicas: current, scaleOutBlocked: null };
    // A replica that does not respond may still be drained, so the record stays.
    if (report === undefined) return draining({ replicas, scaleOutBlocked });
    // A replica that has asked to leave never serves again, even if the request failed. It has to leave
    // before a new replica can take its place.
    if (report.drain.leaving === true)
      return draining({ replicas, scaleOutBlocked, action: { type: 'leave', ordinal } });
    if (report.drain.state !== 'serving' || typeof report.withdrawnSeconds === 'number')
      return draining({ replicas, scaleOutBlocked, action: { type: 'undrain', ordinal } });
    return plan(replicas, {
      scaleOutBlocked,
      inProgress: true,
      events: [
        normal('DrainCancelled', `Cancelled the drain of ${pod}: ${desired} replicas are desired again`),
      ],
    });
  }
  const scaleInBlocked = drainProblem(input, drain, report);
  switch (report?.drain.state) {
    case undefined:
    case 'draining':
      return draining({ scaleInBlocked });
    case 'serving':
      return draining({ action: stepBeforeDrain(input, ordinal, report), scaleInBlocked });
    case 'drained':
      if (input.hasDeletedClaim === true) return draining({});
      return draining({ action: { type: 'leave', ordinal }, scaleInBlocked });
  }
}

/** A draining replica refuses its clients, so its pod must have left the Services before. */
function stepBeforeDrain(
  { notReadyMs }: ScaleInput,
  ordinal: number,
  { withdrawnSeconds }: ReplicaReport,
): ScaleAction | null {
  if (withdrawnSeconds === null) return { type: 'withdraw', ordinal };
  const isDue =
    withdrawnSeconds === undefined ||
    withdrawnSeconds >= WITHDRAWAL_MAX_S ||
    (notReadyMs?.get(ordinal) ?? 0) >= LINGER_S * 1_000;
  return isDue ? { type: 'drain', ordinal } : null;
}

/** What delays a drain; null until the drain timeout has passed. */
function drainProblem(
  { drainTimeoutMs, nowMs, pods }: ScaleInput,
  { ordinal, pod, since }: DrainRecord,
  report: ReplicaReport | undefined,
): Problem | null {
  // The withdrawal does not count: the timeout may be shorter.
  const isWithdrawing = report?.drain.state === 'serving' && report.withdrawnSeconds !== undefined;
  if (nowMs - Date.parse(since) <= drainTimeoutMs + (isWithdrawing ? WITHDRAWAL_MAX_S * 1_000 : 0))
    return null;
  if (report === undefined)
    return {
      reason: 'ReplicaUnreachable',
      message:
        `${pod} ${pods.has(ordinal) ? 'does not respond' : 'does not exist'}: ` +
        'writes that only it holds cannot be handed over',
    };
  if (report.drain.state === 'drained')
    return {
      reason: 'NoMajority',
      message: `${pod} is drained, but a majority of the members has not agreed to remove it`,
    };
  if (report.drain.state === 'serving')
    return {
      reason: 'DrainRefused',
      message: `${pod} does not start to drain; the log of the operator has the reason`,
    };
  if (report.drain.obstacle !== undefined)
    return { reason: 'DrainBlocked', message: `${pod} cannot be drained: ${report.drain.obstacle}` };
  return {
    reason: 'PeersBehind',
    message: `not all writes of ${pod} are on disk at ${report.drain.lacking.join(', ') || 'its peers'}`,
  };
}

function finishScaleIn(
  { reports, pods, claims, name }: ScaleInput,
  current: number,
  drain: DrainRecord,
): ScalePlan {
  const { ordinal, pod } = drain;
  const configuration = configurationWithout(reports, ordinal);
  // The replica joined just after the operator concluded that it never had. It must be drained, too.
  if (
    configuration !== null &&
    configuration.number > (drain.configuration ?? 0) &&
    configuration.members.some((member) => member.name === pod && member.standing === 'voting')
  ) {
    const { configuration: _, ...restarted } = drain;
    return plan(Math.max(current, ordinal + 1), {
      drain: { ...restarted, phase: 'Draining' },
      inProgress: true,
    });
  }
  const replicas = Math.min(current, ordinal);
  const claim = claims.get(ordinal);
  if (current > ordinal || pods.has(ordinal) || claim?.deleting === true)
    return plan(replicas, { drain, inProgress: true });
  if (claim !== undefined)
    return plan(replicas, {
      drain,
      inProgress: true,
      action: { type: 'deleteClaim', ordinal, uid: claim.uid },
    });
  return plan(replicas, {
    inProgress: true,
    events: [
      normal(
        'ScaledIn',
        `Deleted ${pod} and its volume ${claimName(name, ordinal)}; ${replicas} replicas remain`,
      ),
    ],
  });
}
