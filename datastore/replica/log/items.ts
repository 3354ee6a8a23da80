/** Access to the binary items of a Yjs document. Each of them is a record. */
import * as Y from 'yjs';

export type Struct = Y.Item | Y.GC;

export interface ClockRange {
  readonly clock: number;
  readonly len: number;
}

/** `itemsFrom` searches this many of the newest structs, and those appended, before it falls back to Yjs. */
const NEWEST_STRUCTS = 16;
/** Smaller records are copied in no time. */
const UNCOPIED_BYTES_MIN = 65_536;
const NO_BYTES = new Uint8Array(0);

/** The content of a struct; null if it was deleted or is not binary. */
export const contentOf = (struct: Struct | Y.Skip): Uint8Array | null =>
  struct instanceof Y.Item && struct.content instanceof Y.ContentBinary ? struct.content.content : null;

/** The structs in ranges of clocks that have not been deleted. The ranges may reach beyond the last one. */
export function* existingStructs(structs: Struct[], ranges: readonly ClockRange[]): IterableIterator<Struct> {
  const last = structs.at(-1);
  for (const { clock, len } of ranges) {
    if (last === undefined || clock >= last.id.clock + last.length) continue;
    for (let i = Y.findIndexSS(structs, clock); i < structs.length && structs[i]!.id.clock < clock + len; i++)
      if (!structs[i]!.deleted) yield structs[i]!;
  }
}

/** Whether a record is large, and keeping it holds hardly any other memory. */
const isKeptUncopied = ({ length, buffer }: Uint8Array): boolean =>
  length > UNCOPIED_BYTES_MIN && buffer.byteLength - length < length / 64;

/**
 * Appends items within a transaction. Yjs copies what it is given, so it gets a placeholder for a large item.
 * @param structs returns all structs of the document, in the order of their clocks
 * @returns the items as the document holds them
 */
export function pushItems(
  array: Y.Array<Uint8Array>,
  items: readonly Uint8Array[],
  structs: () => readonly Struct[],
): Uint8Array[] {
  array.push(items.map((bytes) => (isKeptUncopied(bytes) ? NO_BYTES : bytes)));
  const all = structs();
  return items.map((bytes, i) => {
    const binary = (all[all.length - items.length + i] as Y.Item).content as Y.ContentBinary;
    if (isKeptUncopied(bytes)) binary.content = bytes;
    return binary.content;
  });
}

/**
 * The items of an array from an index to its end. They are usually the newest structs of the document,
 * whereas Yjs would walk the whole array to find them.
 * @param structs all structs of the document, in the order of their clocks
 */
export function itemsFrom(
  array: Y.Array<Uint8Array>,
  start: number,
  structs: readonly Struct[],
): readonly Uint8Array[] {
  const items: Uint8Array[] = [];
  const count = array.length - start;
  const oldest = Math.max(0, structs.length - NEWEST_STRUCTS - (start > 0 ? count : 0));
  for (let i = structs.length - 1; i >= oldest && items.length < count; i--) {
    const struct = structs[i]!;
    const bytes = struct instanceof Y.Item && struct.parent === array ? contentOf(struct) : null;
    if (bytes !== null) items.push(bytes);
  }
  return items.length === count ? items.reverse() : array.slice(start);
}
