import type { Stamp } from '../../base/stamp.ts';
import type { ReportedValueRule } from '../policy/rules.ts';

/**
 * Why something was lost in a merge, apart from the rules that choose by value (policy/rules.ts), which are
 * reported under their own names. docs/merging.md lists both.
 */
export const commonDecisions = {
  'last-writer':
    'The value is not a Kubernetes object, or the policies differed: the later write or deletion won.',
  whole: 'The object merges whole: the later write won, or the one that is bound or has started.',
  delete: 'A deletion won over changes of the same object.',
  finalizer: 'A finalizer that the author of the deletion had not seen won over the deletion.',
  uid: 'Two objects were created under one name: one of them won.',
  field: 'Both changed the same field: the later change won.',
  unit: 'Both changed fields that form one value together: the later change won.',
  large: 'A field of a large object merged as one value: changes that the other write made in it are lost.',
  removed: 'One removed a struct or list element in which the other made a change: it is removed.',
  'created-twice': 'Both created the same list element: one of them won.',
  controller: 'Two controllers claimed the object: the later claim won.',
  invalid: 'Merged by field, kube-apiserver would reject the object: the later write won as a whole.',
  failed: 'The merge ended with an error, which is a defect of EdgeStore: the later write or deletion won.',
} as const;

export type DecisionRule = keyof typeof commonDecisions | ReportedValueRule;

/** A value in one head that lost to another head. */
export interface Decision {
  readonly rule: DecisionRule;
  /** Of the field; '' for the whole object. */
  readonly path: string;
  readonly winner: Stamp;
  readonly loser: Stamp;
  /** What was lost, as text; undefined: the whole value. */
  readonly lost?: string;
}
