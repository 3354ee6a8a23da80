/** Access to the binary items of a Yjs document. Each of them is a record. */
import * as Y from 'yjs';

export type Struct = Y.Item | Y.GC;

/** `itemsFrom` searches this many of the newest structs, and those appended, before it falls back to Yjs. */
const NEWEST_STRUCTS = 16;

/** The content of a struct; null if it was deleted or is not binary. */
export const contentOf = (struct: Struct | Y.Skip): Uint8Array | null =>
  struct instanceof Y.Item && struct.content instanceof Y.ContentBinary ? struct.content.content : null;

export type ClockRanges = readonly { readonly clock: number; readonly len: number }[];

/** The structs in ranges of clocks that have not been deleted. The ranges may reach beyond the last one. */
export function* existingStructs(structs: Struct[], ranges: ClockRanges): IterableIterator<Struct> {
  const last = structs.at(-1);
  for (const { clock, len } of ranges) {
    if (last === undefined || clock >= last.id.clock + last.length) continue;
    for (let i = Y.findIndexSS(structs, clock); i < structs.length && structs[i]!.id.clock < clock + len; i++)
      if (!structs[i]!.deleted) yield structs[i]!;
  }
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
