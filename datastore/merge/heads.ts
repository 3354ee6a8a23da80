/** The heads of a key, what they merge to, and which object that is. */
import type { Context, Stamp } from '../base/stamp.ts';
import { decode } from './codec/codec.ts';
import type { DecodedObject } from './codec/codec.ts';
import { sameStamp } from './dots.ts';
import { decodeCreation } from './foreign-metadata.ts';
import { DELETED } from './resolve/resolve.ts';
import type { DecodedHead, Resolution } from './resolve/resolve.ts';
import type { MergeTable } from './tables.ts';

/** A head of a key as its record has it. */
export interface EncodedHead {
  readonly stamp: Stamp;
  context(): Context;
  /** null: a deletion. */
  readonly value: Uint8Array | null;
  readonly mergeMetadata: Uint8Array | null;
}

/** What the heads of a key merge to. */
export interface MergeResult extends Resolution {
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
export function creationOfResult({ dots, heads, from }: MergeResult): Stamp | null {
  if (from === DELETED) return null;
  return (dots ?? heads[from]!.dots)?.created ?? heads[from]!.keyCreated!;
}

/** Whether two values have the same bytes, or both are deletions. */
export const sameValue = (a: Uint8Array | null, b: Uint8Array | null): boolean =>
  a === null || b === null ? a === b : a.length === b.length && Buffer.compare(a, b) === 0;

/** Even a defect in a codec must not keep a peer's write from being applied. */
function decodeOrNull(value: Uint8Array): DecodedObject | null {
  try {
    return decode(value);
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
  const { heads, values, from } = result;
  // If the tables of the heads differ, an object wins as a whole, and may not have been decoded.
  const won = result.object ?? heads[from]?.object;
  const object = won === 'opaque' ? decodeOrNull(result.value!) : won;
  if (object == null) return false;
  // The visible value has nearly always been decoded already.
  const isVisible = (value: Uint8Array | null): boolean => sameValue(value, before);
  if (earlier?.object?.uid === object.uid && isVisible(earlier.value)) return false;
  const known = heads[values.findIndex(isVisible)]?.object;
  const visible = known == null || known === 'opaque' ? decodeOrNull(before) : known;
  return visible !== null && visible.uid !== object.uid;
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
  const a = ifVisible(earlier, before)?.object ?? decodeOrNull(before);
  const b = decodeOrNull(write.value);
  return a !== null && b !== null && a.uid !== b.uid;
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
