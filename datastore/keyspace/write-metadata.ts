/**
 * What a write says about the versions that it replaces, so that it can be merged (protocol rules 1 and 17).
 */
import { runAtOnce } from '../host/time-slices.ts';
import { isCbor } from '../merge/codec/cbor.ts';
import { creationOfHead, creationOfResult } from '../merge/heads.ts';
import type { EncodedHead } from '../merge/heads.ts';
import { encodeCreation, isObjectMetadata } from '../merge/merge-metadata.ts';
import type { Steps } from '../merge/steps.ts';
import { mergeMetadataOf } from '../replica/log/record.ts';
import { compareStamps } from '../replica/types.ts';
import type { Stamp, Write } from '../replica/types.ts';
import type { KeyHead } from './head.ts';
import { encodedHead } from './siblings.ts';
import type { SiblingIndex } from './sibling-index.ts';
import type { Sibling, Siblings } from './siblings.ts';
import { valueOf } from './version.ts';

/**
 * @param head of the key; undefined: the key is not known here
 * @param isKnownToAll whether no write can appear any more whose author did not know this one
 * @returns null if the write needs no metadata
 */
export function metadataOfWrite(
  { key, value }: Write,
  head: KeyHead | undefined,
  siblings: SiblingIndex | null,
  isKnownToAll: (stamp: Stamp) => boolean,
): Uint8Array | null {
  if (siblings !== null && siblings.merger.appliesTo(key)) {
    const metadata = metadataOfObject(siblings, key, value, head, isKnownToAll);
    if (metadata !== null) return metadata;
  }
  return value === null || head === undefined ? null : creationOfKey(key, head, siblings, isKnownToAll);
}

/** The size of an updated object, before and after. A new object is not compared with anything. */
export function mergeBytesOf(
  valueLength: number,
  head: KeyHead | undefined,
  siblings: Siblings | undefined,
): number {
  const before = siblings?.heads.map(({ write }) => write) ?? [head?.write];
  const bytes = before.reduce((sum, write) => sum + Math.max(0, write?.valueLength ?? 0), 0);
  return bytes === 0 ? 0 : bytes + valueLength;
}

/** How many times the bytes of a value count. CBOR has more fields per byte, and is converted first. */
export const weightOf = (value: Uint8Array): number => (isCbor(value) ? 2 : 1);

/**
 * The work of merging versions, in bytes. Their metadata lists the changed fields, which may conflict. That
 * of a new object lists none, although all may conflict, so its value counts again.
 */
export function conflictBytesOf(heads: readonly Sibling[]): number {
  let bytes = 0;
  for (const { record, write } of heads) {
    if (write.valueLength < 0) continue;
    const mergeMetadata = mergeMetadataOf(record, write);
    const isNew =
      isObjectMetadata(mergeMetadata) &&
      compareStamps(creationOfHead({ mergeMetadata, stamp: record }), record) === 0;
    bytes += (isNew ? 2 : 1) * weightOf(valueOf(record, write)) * write.valueLength;
    bytes += mergeMetadata?.length ?? 0;
  }
  return bytes;
}

/** Like `metadataOfWrite`, for a put of a key that merges. */
export function* metadataInSteps(
  key: string,
  value: Uint8Array,
  head: KeyHead | undefined,
  siblings: SiblingIndex,
  isKnownToAll: (stamp: Stamp) => boolean,
): Steps<Uint8Array | null> {
  const { merger } = siblings;
  const current = siblings.get(key);
  const metadata = yield* current === undefined
    ? merger.metadataForWriteInSteps(onlyHead(head), value, isKnownToAll)
    : merger.metadataForWriteOverMerge(yield* current.mergedInSteps(merger), value, isKnownToAll);
  return metadata ?? (head === undefined ? null : creationOfKey(key, head, siblings, isKnownToAll));
}

const onlyHead = (head: KeyHead | undefined): EncodedHead | null =>
  head === undefined || head.record === null ? null : encodedHead(head.record, head.write!);

function metadataOfObject(
  siblings: SiblingIndex,
  key: string,
  value: Uint8Array | null,
  head: KeyHead | undefined,
  isKnownToAll: (stamp: Stamp) => boolean,
): Uint8Array | null {
  const { merger } = siblings;
  const current = siblings.get(key);
  if (value !== null && current !== undefined)
    return runAtOnce(merger.metadataForWriteOverMerge(current.merged(merger), value, isKnownToAll));
  const only = onlyHead(head);
  if (value !== null) return merger.metadataForWrite(only, value, isKnownToAll);
  const heads: readonly EncodedHead[] =
    current?.heads.map(({ record, write }) => encodedHead(record, write)) ?? (only === null ? [] : [only]);
  return merger.metadataForDeletion(heads, isKnownToAll);
}

/**
 * Which write created a key that exists already. A returning replica tells by it whether a key that it holds
 * was deleted while it was away, or is unknown to the others (protocol rule 16).
 */
function creationOfKey(
  key: string,
  { record, write }: KeyHead,
  siblings: SiblingIndex | null,
  isKnownToAll: (stamp: Stamp) => boolean,
): Uint8Array | null {
  // Of several heads, the one with the highest stamp may have lost.
  const merged = siblings?.get(key)?.merged(siblings.merger);
  let created: Stamp | null = null;
  if (merged !== undefined) created = creationOfResult(merged);
  else if (record !== null && write !== null && write.valueLength >= 0)
    created = creationOfHead({ mergeMetadata: mergeMetadataOf(record, write), stamp: record });
  if (created === null) return null;
  return encodeCreation(created.lamport === 0 || isKnownToAll(created) ? null : created);
}
