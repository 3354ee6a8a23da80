import type { EdgeStore } from '../resource/edgestore.ts';
import type { Condition, ConditionType } from '../resource/status.ts';

/** A condition without the fields that `computeStatus` adds to all of them. */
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
