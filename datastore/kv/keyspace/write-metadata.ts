/**
 * What a write says about the versions that it replaces, so that it can be merged (protocol rules 1 and 17).
 */
import { limits } from '../../base/limits.ts';
import { DamagedError } from '../../disk/journal/errors.ts';
import { creationOfResult, type EncodedHead } from '../../merge/heads.ts';
import { encodeCreation } from '../../merge/merge-metadata.ts';
import { Space, type Stamp, type Write } from '../../replication/types.ts';
import { markConditional } from './conditional-writes.ts';
import type { KeyHead } from './head.ts';
import { marksOfObject } from './custom-resources.ts';
import { creationOfWrite, encodedHead, type Siblings } from './siblings.ts';
import type { SiblingIndex } from './sibling-index.ts';
import type { KeyspaceState } from './state.ts';

/** Whether no write can appear any more whose author did not know this one. */
type IsKnownToAll = (stamp: Stamp) => boolean;

/** The writes of a transaction that this replica is about to commit, with their merge metadata. */
export function withMergeMetadata(
  writes: readonly Write[],
  { keys }: KeyspaceState,
  siblings: SiblingIndex | null,
  isKnownToAll: IsKnownToAll,
): readonly Write[] {
  let extended: Write[] | null = null;
  for (let i = 0; i < writes.length; i++) {
    const write = writes[i]!;
    const { key, value } = write;
    if (write.space !== Space.client || write.merged === true) continue;
    const head = keys.get(key);
    const merges = siblings !== null && siblings.merger.appliesTo(key);
    let mergeMetadata: Uint8Array | null;
    try {
      mergeMetadata = merges ? metadataOfObject(siblings, write, keys, isKnownToAll) : null;
      if (value !== null && head !== undefined)
        mergeMetadata ??= creationOfKey(key, head, siblings, isKnownToAll);
    } catch (error) {
      if (!(error instanceof DamagedError)) throw error;
      // A write over a damaged value counts as the creation of its key.
      mergeMetadata =
        merges && value !== null ? siblings.merger.metadataForWrite(null, value, isKnownToAll) : null;
    }
    // Every write of kube-apiserver is conditional, and its objects are merged.
    if (write.conditional === true && !merges) mergeMetadata = markConditional(mergeMetadata);
    if (mergeMetadata !== null) (extended ??= [...writes])[i] = { ...write, mergeMetadata };
  }
  return extended ?? writes;
}

/**
 * The size of an updated object, before and after. A new object is not compared with anything.
 * @param valueLength -1 for a deletion
 */
export function mergeBytesOf(
  valueLength: number,
  head: KeyHead | undefined,
  siblings: Siblings | undefined,
): number {
  const before = siblings?.heads.map(({ write }) => write) ?? [head?.write];
  const bytes = before.reduce((sum, write) => sum + Math.max(0, write?.valueLength ?? 0), 0);
  // A deletion is merged only in a conflict. Those of small objects, such as expired events, stay together.
  if (valueLength < 0) return bytes > limits.record_merge_bytes ? bytes : 0;
  return bytes === 0 ? 0 : bytes + valueLength;
}

const onlyHead = (head: KeyHead | undefined): EncodedHead | null =>
  head?.write == null ? null : encodedHead(head.write);

function metadataOfObject(
  siblings: SiblingIndex,
  { key, value }: Write,
  keys: KeyspaceState['keys'],
  isKnownToAll: IsKnownToAll,
): Uint8Array | null {
  const { merger } = siblings;
  const current = siblings.get(key);
  const only = onlyHead(keys.get(key));
  if (value !== null) {
    const marks = only === null ? [] : marksOfObject(key, value, keys);
    return current === undefined
      ? merger.metadataForWrite(only, value, isKnownToAll, marks)
      : merger.metadataForWriteOverMerge(current.merged(merger), value, isKnownToAll, marks);
  }
  const heads: readonly EncodedHead[] =
    current?.heads.map(({ encoded }) => encoded) ?? (only === null ? [] : [only]);
  return merger.metadataForDeletion(heads, isKnownToAll);
}

/**
 * Which write created a key that exists already. A returning replica tells by it whether a key that it holds
 * was deleted while it was away, or is unknown to the others (protocol rule 16).
 */
function creationOfKey(
  key: string,
  { write }: KeyHead,
  siblings: SiblingIndex | null,
  isKnownToAll: IsKnownToAll,
): Uint8Array | null {
  // Of several heads, the one with the highest stamp may have lost.
  const merged = siblings?.get(key)?.merged(siblings.merger);
  let created: Stamp | null = null;
  if (merged !== undefined) created = creationOfResult(merged);
  else if (write !== null && write.valueLength >= 0) created = creationOfWrite(write);
  if (created === null) return null;
  return encodeCreation(created.lamport === 0 || isKnownToAll(created) ? null : created);
}
