/** Access to the structs of a Yjs document. Each binary item is a record. */
import { createDecoder, readVarUint8Array } from 'lib0/decoding';
import * as Y from 'yjs';
import type { ClockRange } from '../../disk/tables/types.ts';

export type Struct = Y.Item | Y.GC;

/** The content of a struct; null if it was deleted or is not binary. */
export const contentOf = (struct: Struct | Y.Skip): Uint8Array | null =>
  struct instanceof Y.Item && struct.content instanceof Y.ContentBinary ? struct.content.content : null;

/** Visits the structs that overlap a range of clocks, which may reach beyond the last one. */
export function forEachStruct(
  structs: Struct[],
  { clock, len }: ClockRange,
  visit: (struct: Struct) => void,
): void {
  const last = structs.at(-1);
  if (last === undefined || clock >= last.id.clock + last.length) return;
  for (let i = Y.findIndexSS(structs, clock); i < structs.length && structs[i]!.id.clock < clock + len; i++)
    visit(structs[i]!);
}

/** Sorts ranges and joins those that touch or overlap. */
export function mergeRanges(ranges: readonly ClockRange[]): ClockRange[] {
  const out: { clock: number; len: number }[] = [];
  for (const { clock, len } of [...ranges].sort((a, b) => a.clock - b.clock)) {
    const last = out.at(-1);
    if (last !== undefined && last.clock + last.len >= clock)
      last.len = Math.max(last.len, clock + len - last.clock);
    else out.push({ clock, len });
  }
  return out;
}

/** Decodes records as views into the update, where Yjs would copy each. */
export class ViewDecoder extends Y.UpdateDecoderV1 {
  /** The deletions in the update. Yjs reports only those of structs that it has not deleted yet. */
  readonly deleted: ClockRange[] = [];
  #clock = 0;

  override readBuf(): Uint8Array {
    return readVarUint8Array(this.restDecoder);
  }

  override readDsClock(): number {
    return (this.#clock = super.readDsClock());
  }

  override readDsLen(): number {
    const len = super.readDsLen();
    this.deleted.push({ clock: this.#clock, len });
    return len;
  }
}

/** Applies an update within a transaction. @returns its deletions */
export function applyWithViews(doc: Y.Doc, update: Uint8Array): readonly ClockRange[] {
  const decoder = new ViewDecoder(createDecoder(update));
  // Despite its name, the function reads the version of the decoder that it is given.
  Y.readUpdateV2(decoder.restDecoder, doc, null, decoder);
  return decoder.deleted;
}

/** Appends items to an array without copying them. @returns the new structs */
export function pushItems(
  transaction: Y.Transaction,
  array: Y.Array<Uint8Array>,
  contents: readonly Uint8Array[],
): Y.Item[] {
  const { clientID, store } = transaction.doc;
  let left = array._start;
  while (left?.right) left = left.right;
  return contents.map((bytes) => {
    const id = Y.createID(clientID, Y.getState(store, clientID));
    const item = new Y.Item(
      id,
      left,
      left?.lastId ?? null,
      null,
      null,
      array,
      null,
      new Y.ContentBinary(bytes),
    );
    item.integrate(transaction, 0);
    return (left = item);
  });
}
