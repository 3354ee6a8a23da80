import type { MergeResult } from '../../merge/heads.ts';
import type { DecisionRule } from '../../merge/resolve/decision.ts';
import { Space, type Key, type RecordWrite, type Stamp } from '../../replication/types.ts';
import { isConditional } from './conditional-writes.ts';

/** Of two concurrent writes to a key, one has lost, as a whole or in one field. */
export interface Conflict {
  readonly key: Key;
  readonly space: Space;
  /**
   * The object's kind; `opaque` if the value is no Kubernetes object, `system` for the cluster's own state.
   */
  readonly kind: string;
  /** The rule that decided. */
  readonly rule: DecisionRule;
  /** The field that was lost; '' for the whole value. */
  readonly path: string;
  readonly winner: Stamp;
  readonly loser: Stamp;
  /**
   * What was lost: the loser's value, null if it was a deletion, or its field as text. A view of stored
   * bytes: copy what you keep.
   */
  readonly value: Uint8Array | null;
  /** The merge that has decided; absent for keys that do not merge. Do not keep it. */
  readonly merge?: MergeResult;
  /** Both writes were conditional, so two clients believe that they have won. */
  readonly compareAndSwap?: true;
}

export type ConflictListener = (conflict: Conflict) => void;

const stampOf = ({ lamport, log }: Stamp): Stamp => ({ lamport, log });

/** The conflict of two writes that do not merge: the higher stamp has won. */
export function lastWriterConflict(won: RecordWrite, lost: RecordWrite): Conflict {
  return {
    key: lost.key,
    space: lost.space,
    kind: lost.space === Space.system ? 'system' : 'opaque',
    rule: 'last-writer',
    path: '',
    winner: stampOf(won.record),
    loser: stampOf(lost.record),
    value: lost.valueLength < 0 ? null : lost.value,
    ...(isConditional(won) && isConditional(lost) ? { compareAndSwap: true } : {}),
  };
}
