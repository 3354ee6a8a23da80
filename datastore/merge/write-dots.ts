/**
 * The dots of an object after a write (protocol rule 1). All functions return null if the value is not a
 * Kubernetes object.
 */
import { compareStamps, type Stamp } from '../base/stamp.ts';
import { comparable, decode, type DecodedObject } from './codec/codec.ts';
import { detectKind } from './detect-kind.ts';
import { diffObjects, newObjectDots } from './diff/tree.ts';
import { Dots, STABLE_DOT } from './dots.ts';
import { decodeForOverwrite } from './foreign-metadata.ts';
import { creationOfHead, creationOfResult, type EncodedHead, type MergeResult } from './heads.ts';
import { OWN_DOT, replacedObjectDots } from './merge-metadata.ts';
import type { MergeTable } from './tables.ts';

/** Whether all members know a write. */
type IsStable = (stamp: Stamp) => boolean;

/** @param before the only head of the key; null if the key does not exist */
export function dotsOfWrite(
  table: MergeTable,
  before: EncodedHead | null,
  value: Uint8Array,
  isStable: IsStable,
): Dots | null {
  const after = comparable(value);
  if (before === null || before.value === null)
    return detectKind(after) === '' && decode(after) === null ? null : newObjectDots;
  const old = comparable(before.value);
  let decoded: Dots | undefined;
  const oldDots = (): Dots => (decoded ??= dotsForOverwrite(table, before, isStable));
  return table.fastDiff.diff(old, after, oldDots) ?? dotsByFullDecode(table, oldDots(), old, after, isStable);
}

/** Of a write that replaces several heads. */
export function dotsOfWriteOverMerge(
  table: MergeTable,
  before: MergeResult,
  value: Uint8Array,
  isStable: IsStable,
): Dots | null {
  const after = decode(value);
  if (after === null) return null;
  if (before.object === null || before.dots === null)
    return replacedObjectDots(creationOfResult(before) ?? OWN_DOT);
  const stamps = before.heads.map(({ stamp }) => stamp);
  const old = before.table === table ? before.dots : dotsWithoutPaths(before.dots.created, stamps, isStable);
  return dotsOfChange(table, before.object, old, after, isStable);
}

/** The dots of a head that is about to be replaced. */
function dotsForOverwrite(table: MergeTable, head: EncodedHead, isStable: IsStable): Dots {
  const { mergeMetadata, stamp } = head;
  const dots = mergeMetadata === null ? null : decodeForOverwrite(mergeMetadata, stamp, table.id, isStable);
  return dots ?? dotsWithoutPaths(creationOfHead(head), [stamp], isStable);
}

/** For heads of another table: the latest counts as a change of every field. */
function dotsWithoutPaths(created: Stamp, heads: readonly Stamp[], isStable: IsStable): Dots {
  const latest = heads
    .filter((stamp) => !isStable(stamp))
    .sort(compareStamps)
    .at(-1);
  return new Dots(created, latest ?? STABLE_DOT, new Map());
}

/** @param dots of `old` */
function dotsByFullDecode(
  table: MergeTable,
  dots: Dots,
  old: Uint8Array,
  value: Uint8Array,
  isStable: IsStable,
): Dots | null {
  // An object that replaces an opaque value is no new object: it may only have been decrypted.
  const kind = detectKind(value);
  if (table.policy.isLight(kind)) {
    const oldKind = detectKind(old);
    return oldKind === kind || oldKind === '' ? new Dots(dots.created, STABLE_DOT, new Map()) : newObjectDots;
  }
  const after = decode(value);
  if (after === null) return null;
  const before = decode(old);
  return before === null
    ? replacedObjectDots(dots.created)
    : dotsOfChange(table, before, dots, after, isStable);
}

function dotsOfChange(
  table: MergeTable,
  before: DecodedObject,
  dots: Dots,
  after: DecodedObject,
  isStable: IsStable,
): Dots {
  if (after.uid !== before.uid || after.kind !== before.kind) return newObjectDots;
  return diffObjects(before, dots, after, table.policy.forObject(after), isStable);
}
