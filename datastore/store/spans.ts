/** Which revisions belong to the history of a group: those of each primary in its time (group rule 9). */
import { limits } from '../base/limits.ts';
import type { Vector } from '../replication/log/vector.ts';

export interface Span {
  /** Random. Copies of one disk could begin different spans with the same revision. */
  readonly id: number;
  /** Of the primary. */
  readonly slot: number;
  readonly first: number;
  /** `OPEN` while the primary may issue more. */
  readonly last: number;
}

export const OPEN = Number.MAX_SAFE_INTEGER;

export interface Ancestry {
  /** Lower revisions belong to other histories. */
  readonly floor: number;
  /** The last revision that was counted by 1; 0 if there is none, and `OPEN` while the group counts by 1. */
  readonly lastSingle: number;
  /** The oldest first. */
  readonly spans: readonly Span[];
}

/** Where the history of a member stands when it asks to follow a primary. */
export interface Position {
  readonly spans: readonly Span[];
  readonly revision: number;
  readonly compacted: number;
  readonly vector: Vector;
}

/** The primary's answer. */
export interface Admission {
  /** The last revision that both have. */
  readonly shared: number;
  /** The feed begins with all versions, and not after `shared`. */
  readonly isCopy: boolean;
  readonly ancestry: Ancestry;
}

export const spansUpTo = (spans: readonly Span[], revision: number): Span[] =>
  spans
    .filter(({ first }) => first <= revision)
    .map((span) => ({ ...span, last: Math.min(span.last, revision) }));

/** The last revision that two histories have in common; 0 if there is none. */
export function lastShared(ours: readonly Span[], theirs: readonly Span[]): number {
  const ends = new Map(theirs.map(({ id, last }) => [id, last]));
  const span = ours.findLast(({ id }) => ends.has(id));
  return span === undefined ? 0 : Math.min(span.last, ends.get(span.id)!);
}

/** Whether a revision is in the history, or is the next after one that is: a watch resumes from that. */
export function includes({ spans, lastSingle }: Ancestry, revision: number): boolean {
  if (lastSingle > 0 && revision <= lastSingle + 1) return true;
  const span = spans.findLast(({ first }) => first <= revision);
  return (
    span !== undefined && revision - 1 <= span.last && Math.floor(revision / 2) % limits.slots === span.slot
  );
}
