import type { VisibleChanges } from '../keyspace/change-feed.ts';
import type { KeyChange } from '../keyspace/types.ts';

/** What watches need from the keyspace. */
export interface WatchSource {
  /** Readers see everything up to this revision. */
  readonly visibleRevision: number;
  /** History below this revision is compacted; 0 or less: nothing is. */
  readonly compactedRevision: number;
  /**
   * The visible changes with `from <= revision <= to`, in order of revision. Lazy: changes that are not read
   * cost nothing. `from` is never below `compactedRevision`. The changes at the compacted revision itself
   * must be there, deletions included, because etcd serves a watch that starts there; their `prev` may be
   * null, as in etcd.
   */
  changes(from: number, to: number): Iterable<KeyChange>;
  /**
   * Calls a listener with each batch of changes that becomes visible, when `visibleRevision` is `revision`
   * already. `changes` is empty if only the revision has advanced.
   */
  onVisible(listener: (changes: VisibleChanges, revision: number) => void): void;
}

/**
 * Decides whether a watch may start at the revision that a client names. If another replica issued the
 * revision, the watch is canceled with `compacted` as compact_revision, so that the client lists again. If
 * there is an `answerAfter`, the cancellation must wait for it: before that, a list could return a lower
 * revision than the client has seen. `refused`: the watch is canceled for this reason.
 */
export type CheckRevision = (
  revision: number,
) =>
  | 'ok'
  | { readonly compacted: number; readonly answerAfter?: Promise<void> }
  | { readonly refused: string }
  | { readonly checkAfter: Promise<void> };
