/**
 * The dots of an object after a write (protocol rule 1). All functions return null if the value is not a
 * Kubernetes object.
 */
import { compareStamps } from '../base/stamp.ts';
import type { Stamp } from '../base/stamp.ts';
import { runAtOnce } from '../host/time-slices.ts';
import { comparable, comparableInSteps, decodeInSteps } from './codec/codec.ts';
import type { DecodedObject } from './codec/codec.ts';
import { detectKind } from './detect-kind.ts';
import { decodeBoth, decodeVersionPair } from './diff/pair.ts';
import { diffObjects, newObjectDots } from './diff/tree.ts';
import { Dots, STABLE_DOT } from './dots.ts';
import { decodeForOverwrite } from './foreign-metadata.ts';
import { creationOfHead, creationOfResult } from './heads.ts';
import type { EncodedHead, MergeResult } from './heads.ts';
import { OWN_DOT, replacedObjectDots } from './merge-metadata.ts';
import type { Steps } from './steps.ts';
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
    return detectKind(after) === '' ? runAtOnce(dotsIfObject(after)) : newObjectDots;
  const old = comparable(before.value);
  let decoded: Dots | undefined;
  const oldDots = (): Dots => (decoded ??= dotsForOverwrite(table, before, isStable));
  return (
    table.fastDiff.diff(old, after, oldDots) ??
    runAtOnce(dotsByFullDecode(table, oldDots(), old, after, isStable))
  );
}

/** The same for large objects. */
export function* dotsOfWriteInSteps(
  table: MergeTable,
  before: EncodedHead | null,
  value: Uint8Array,
  isStable: IsStable,
): Steps<Dots | null> {
  const after = yield* comparableInSteps(value);
  if (before === null || before.value === null)
    return detectKind(after) === '' ? yield* dotsIfObject(after) : newObjectDots;
  const old = yield* comparableInSteps(before.value);
  const oldDots = dotsForOverwrite(table, before, isStable);
  yield;
  const dots =
    (yield* table.fastDiff.diffInSteps(old, after, () => oldDots)) ??
    (yield* dotsByFullDecode(table, oldDots, old, after, isStable));
  yield;
  return dots;
}

/** Of a write that replaces several heads. */
export function* dotsOfWriteOverMerge(
  table: MergeTable,
  before: MergeResult,
  value: Uint8Array,
  isStable: IsStable,
): Steps<Dots | null> {
  const after = yield* decodeInSteps(value);
  if (after === null) return null;
  yield;
  if (before.object === null || before.dots === null)
    return replacedObjectDots(creationOfResult(before) ?? OWN_DOT);
  const stamps = before.heads.map(({ stamp }) => stamp);
  const old = before.table === table ? before.dots : dotsWithoutPaths(before.dots.created, stamps, isStable);
  const dots = yield* dotsOfChange(table, before.object, old, after, isStable);
  yield;
  return dots;
}

/** The dots of a value that continues no object; null if it is none itself. */
function* dotsIfObject(value: Uint8Array, dots = newObjectDots): Steps<Dots | null> {
  return (yield* decodeInSteps(value)) === null ? null : dots;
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
function* dotsByFullDecode(
  table: MergeTable,
  dots: Dots,
  old: Uint8Array,
  value: Uint8Array,
  isStable: IsStable,
): Steps<Dots | null> {
  // An object that replaces an opaque value is no new object: it may only have been decrypted.
  const kind = detectKind(value);
  if (table.policy.isLight(kind)) {
    const oldKind = detectKind(old);
    return oldKind === kind || oldKind === '' ? new Dots(dots.created, STABLE_DOT, new Map()) : newObjectDots;
  }
  yield;
  const pair = yield* decodeVersionPair(old, value, (object) => table.policy.forObject(object).root);
  yield;
  if (pair === null) return yield* dotsIfObject(value, replacedObjectDots(dots.created));
  const changed = yield* dotsOfChange(table, pair.before, dots, pair.after, isStable);
  // The unchanged fields are listed instead of the changed ones, so none may be left out.
  const whole = pair.isIncomplete && changed.defaultDot === OWN_DOT ? yield* decodeBoth(old, value) : null;
  yield;
  return whole === null ? changed : yield* dotsOfChange(table, whole.before, dots, whole.after, isStable);
}

function* dotsOfChange(
  table: MergeTable,
  before: DecodedObject,
  dots: Dots,
  after: DecodedObject,
  isStable: IsStable,
): Steps<Dots> {
  if (after.uid !== before.uid || after.kind !== before.kind) return newObjectDots;
  return yield* diffObjects(before, dots, after, table.policy.forObject(after), isStable);
}
