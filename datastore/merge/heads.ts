/** The heads of a key, what they merge to, and which object that is. */
import type { Context, Stamp } from '../base/stamp.ts';
import { decode } from './codec/codec.ts';
import { sameStamp } from './dots.ts';
import { decodeCreation } from './foreign-metadata.ts';
import { DELETED, type DecodedHead, type Resolution } from './resolve/resolve.ts';
import type { MergeTable } from './tables.ts';

/** A head of a key as its record has it. */
export interface EncodedHead {
  readonly stamp: Stamp;
  context(): Context;
  /** null: a deletion. */
  readonly value: Uint8Array | null;
  readonly mergeMetadata: Uint8Array | null;
}

/** Which writes and objects a merge is about. It remains known when their trees have been freed. */
interface Identities {
  /** Of the heads, in their order. */
  readonly stamps: readonly Stamp[];
  /** Likewise; null for a head that was not decoded. */
  readonly uids: readonly (string | null)[];
  /** Of the result. */
  readonly uid: string | null;
  /** The write that created the key or object; null if it is deleted. */
  readonly created: Stamp | null;
  /** The same, but also null if the heads counted as opaque. */
  readonly objectCreated: Stamp | null;
}

/** What the heads of a key merge to. */
export interface MergeResult extends Resolution, Identities {
  /** null: the key is deleted. */
  readonly value: Uint8Array | null;
  /** The table by which they were merged. */
  readonly table: MergeTable;
  readonly heads: readonly DecodedHead[];
  /** Of the heads, in the same order. */
  readonly values: readonly (Uint8Array | null)[];
}

/** The write that created the key or object that a head changes. Without metadata, it is the head itself. */
export const creationOfHead = ({
  mergeMetadata,
  stamp,
}: Pick<EncodedHead, 'mergeMetadata' | 'stamp'>): Stamp =>
  (mergeMetadata === null ? null : decodeCreation(mergeMetadata, stamp)) ?? stamp;

/** The same for what several heads merge to; null if the key is deleted. */
export const creationOfResult = ({ created }: MergeResult): Stamp | null => created;

export function identitiesOf({ object, dots, from }: Resolution, heads: readonly DecodedHead[]): Identities {
  const uids = heads.map((head) => (head.object === 'opaque' ? null : (head.object?.uid ?? null)));
  return {
    stamps: heads.map(({ stamp }) => stamp),
    uids,
    uid: object?.uid ?? uids[from] ?? null,
    created: from === DELETED ? null : ((dots ?? heads[from]!.dots)?.created ?? heads[from]!.keyCreated!),
    objectCreated: dots?.created ?? null,
  };
}

/** Whether two values have the same bytes, or both are deletions. */
export const sameValue = (a: Uint8Array | null, b: Uint8Array | null): boolean =>
  a === null || b === null ? a === b : a.length === b.length && Buffer.compare(a, b) === 0;

/** Even a defect in a codec must not keep a peer's write from being applied. */
function uidOf(value: Uint8Array): string | null {
  try {
    return decode(value)?.uid ?? null;
  } catch {
    return null;
  }
}

/**
 * Whether the result has another uid than the value that was visible before.
 * @param earlier what the heads merged to before the last one came
 */
export function hasDifferentUid(
  before: Uint8Array,
  result: MergeResult,
  earlier: MergeResult | null,
): boolean {
  if (result.from === DELETED) return false;
  // If the tables of the heads differ, an object wins as a whole, and may not have been decoded.
  const uid = result.uid ?? uidOf(result.value!);
  if (uid === null) return false;
  // The visible value has nearly always been decoded already.
  const isVisible = (value: Uint8Array | null): boolean => sameValue(value, before);
  if (earlier?.uid === uid && isVisible(earlier.value)) return false;
  const visible = result.uids[result.values.findIndex(isVisible)] ?? uidOf(before);
  return visible !== null && visible !== uid;
}

/**
 * The same for a write that supersedes all siblings.
 * @param earlier what they merged to; null if they come from a checkpoint
 */
export function writesDifferentUid(
  before: Uint8Array,
  write: EncodedHead,
  earlier: MergeResult | null,
): boolean {
  if (write.value === null || continuesObject(before, write, earlier)) return false;
  const a = ifVisible(earlier, before)?.uid ?? uidOf(before);
  const b = uidOf(write.value);
  return a !== null && b !== null && a !== b;
}

/** Whether the metadata of a write shows that it updates the visible object, as it nearly always does. */
function continuesObject(before: Uint8Array, write: EncodedHead, earlier: MergeResult | null): boolean {
  const visible = ifVisible(earlier, before);
  const created = visible === null ? null : creationOfResult(visible);
  return created !== null && created.lamport > 0 && sameStamp(created, creationOfHead(write));
}

/** After a restart with other merge rules, the siblings may merge to something else than is visible. */
const ifVisible = (result: MergeResult | null, visible: Uint8Array): MergeResult | null =>
  result !== null && sameValue(result.value, visible) ? result : null;
