/** Events for changes between two runs. */
import type { EdgeStoreStatus } from '../resource/status.ts';
import type { PendingEvent } from '../scale/plan.ts';

const conditionOf = (status: EdgeStoreStatus | undefined, type: string) =>
  status?.conditions?.find((condition) => condition.type === type && condition.status === 'True');

/** One Event for each new problem, for scaling out in vain, and for the end of a rolling update. */
export function transitionEvents(
  before: EdgeStoreStatus | undefined,
  after: EdgeStoreStatus,
  problems: readonly { readonly reason: string; readonly message: string }[],
  updating: boolean,
): PendingEvent[] {
  const blocked = conditionOf(after, 'ScaleInBlocked');
  const bound = conditionOf(after, 'WriteBound');
  const known = conditionOf(before, 'Degraded')?.message ?? '';
  const degraded = conditionOf(after, 'Degraded');
  const fresh = problems.filter(({ message }) => !known.includes(message));
  return [
    ...(blocked === undefined || conditionOf(before, 'ScaleInBlocked') !== undefined
      ? []
      : [{ type: 'Warning' as const, reason: 'ScaleInBlocked', note: blocked.message }]),
    ...(bound !== undefined && (after.desiredReplicas ?? 0) > (before?.desiredReplicas ?? Infinity)
      ? [{ type: 'Warning' as const, reason: 'WriteBound', note: bound.message }]
      : []),
    ...fresh.map(({ reason, message }) => ({ type: 'Warning' as const, reason, note: message })),
    // Problems that only the status shows, such as a pod that cannot start.
    ...(degraded === undefined ||
    degraded.reason === conditionOf(before, 'Degraded')?.reason ||
    fresh.length > 0
      ? []
      : [{ type: 'Warning' as const, reason: degraded.reason, note: degraded.message }]),
    ...(before?.phase === 'Updating' && !updating
      ? [
          {
            type: 'Normal' as const,
            reason: 'RollingUpdateFinished',
            note: 'All replicas have been updated',
          },
        ]
      : []),
  ];
}
