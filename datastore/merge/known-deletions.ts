/**
 * The deletions that a write of an object knows but that not all members hold yet (protocol rule 3c).
 *
 * A deletion removes the objects that its author had seen. The next write of the key replaces the deletion,
 * so it must name those objects itself: a replica that has not seen the deletion may still change one of
 * them, and the change must not bring the object back.
 */
import { compareStamps, type Context, type Stamp } from '../base/stamp.ts';
import { sameStamp, type Dots } from './dots.ts';
import { OWN_DOT, type KnownDeletion } from './merge-metadata.ts';

/**
 * Of an object that is deleted and created again and again while a member is away, only the last deletions
 * are named, so that its records stay small.
 */
const NAMED_MAX = 8;

interface DeletingHead {
  readonly stamp: Stamp;
  readonly context: Context;
  /** null: a deletion. */
  readonly object: unknown;
  readonly dots: Dots | null;
  readonly knownDeletions: readonly KnownDeletion[];
}

/** What a deletion of these heads must name. */
export function deletionsOf(
  heads: readonly DeletingHead[],
  isKnownToAll: (stamp: Stamp) => boolean,
): KnownDeletion[] {
  const deleted = heads
    .filter(({ object }) => object !== null)
    .map(({ stamp, dots }) => ({ created: dots?.created ?? stamp, deletion: OWN_DOT }))
    // A stable creation does not identify an object.
    .filter(({ created }) => created.lamport > 0);
  return [...stillToName(heads, null, isKnownToAll), ...deleted].slice(-NAMED_MAX);
}

/**
 * What a write that replaces these heads must name.
 * @param created when the object that it writes was created. The object exists although a head deleted it: a
 *   finalizer has won over the deletion
 */
export function stillToName(
  heads: readonly Pick<DeletingHead, 'knownDeletions'>[],
  created: Stamp | null,
  isKnownToAll: (stamp: Stamp) => boolean,
): KnownDeletion[] {
  const named: KnownDeletion[] = [];
  for (const { knownDeletions } of heads) {
    for (const known of knownDeletions) {
      if (created !== null && sameStamp(known.created, created)) continue;
      if (isKnownToAll(known.deletion)) continue;
      const isNamed = named.some(
        (other) => sameStamp(other.created, known.created) && sameStamp(other.deletion, known.deletion),
      );
      if (!isNamed) named.push(known);
    }
  }
  return named.sort((a, b) => compareStamps(a.deletion, b.deletion)).slice(-NAMED_MAX);
}
