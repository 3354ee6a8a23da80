import type { EdgeStore } from '../resource/edgestore.ts';
import type { Condition, ConditionType } from '../resource/status.ts';
import { formatTime } from '../runtime/timestamps.ts';

/** A condition without the fields that `stamped` adds to all of them. */
export type BareCondition = Omit<Condition, 'lastTransitionTime' | 'observedGeneration'>;

export const condition = (
  type: ConditionType,
  isTrue: boolean,
  reason: string,
  message: string,
): BareCondition => ({
  type,
  status: isTrue ? 'True' : 'False',
  reason,
  message,
});

/** The condition as the last run has written it. */
export const previousCondition = ({ status }: EdgeStore, type: ConditionType): Condition | undefined =>
  status?.conditions?.find((each) => each.type === type);

/** Completes conditions. Those whose status has not changed keep their lastTransitionTime. */
export const stamped = (
  conditions: readonly BareCondition[],
  before: readonly Condition[],
  observedGeneration: number,
  nowMs: number,
): Condition[] =>
  conditions.map((one) => {
    const old = before.find(({ type }) => type === one.type);
    const lastTransitionTime = old?.status === one.status ? old.lastTransitionTime : formatTime(nowMs);
    return { ...one, lastTransitionTime, observedGeneration };
  });
