/**
 * Finds the records that an update by a log's owner has added to or removed from the document, and updates
 * the index of the log's records. It runs within the Yjs transaction, which still has all that was deleted.
 */
import * as Y from 'yjs';
import { MalformedError } from '../../base/bytes.ts';
import type { ClockRange } from '../../disk/tables/types.ts';
import type { LogRecord } from '../types.ts';
import { contentOf, forEachStruct, type Struct } from './items.ts';
import type { LogContents } from './log-contents.ts';
import { parseRecord } from './record.ts';
import type { Segment } from './segment.ts';

/** Key in a group that is not a segment; see `LogDoc`. */
export const MARKER = '!';
export type SegmentGroup = Y.Map<Y.Array<Uint8Array> | number>;

const typeOf = (struct: Struct): unknown =>
  struct instanceof Y.Item && struct.content instanceof Y.ContentType ? struct.content.type : null;

export class DocChanges {
  readonly added: LogRecord[] = [];
  readonly removed: LogRecord[] = [];
  /** The items of the added records. */
  readonly items: Y.Item[] = [];
  readonly #structs: Struct[];
  readonly #contents: LogContents;

  /** @param structs all structs of the document, in the order of their clocks */
  constructor(structs: Struct[], contents: LogContents) {
    this.#structs = structs;
    this.#contents = contents;
  }

  /**
   * @param stated the deletions in the update
   * @param deleted what Yjs has deleted because of it: groups, segments and markers
   */
  readDeletions(stated: readonly ClockRange[], deleted: readonly ClockRange[]): void {
    const contents = this.#contents;
    for (const range of stated)
      forEachStruct(this.#structs, range, (struct) => {
        const segment = contents.segmentWith(struct);
        if (segment !== undefined)
          this.#noteRemoved(contents.removeRecords(segment, ...segment.indexesOf(range)));
      });
    for (const range of deleted)
      forEachStruct(this.#structs, range, (struct) =>
        this.#removeSegment(contents.segmentOf(typeOf(struct))),
      );
  }

  /**
   * @param update has the bytes of the new items
   * @throws MalformedError if a segment contains something other than records
   */
  readAdditions(fromClock: number, update: Uint8Array): void {
    const contents = this.#contents;
    forEachStruct(this.#structs, { clock: fromClock, len: Infinity }, (struct) => {
      if (struct.deleted) return;
      const item = struct as Y.Item;
      const segment = contents.segmentWith(item);
      if (segment === undefined) return this.#readSegment(item);
      const bytes = contentOf(item);
      if (bytes === null) throw new MalformedError('a segment contains something other than records');
      const record = contents.storage.addRecord(parseRecord(bytes));
      contents.storage.expectIn(update, bytes.byteOffset - update.byteOffset, record);
      contents.addRecord(segment, record, item.id.clock);
      this.added.push(record);
      this.items.push(item);
    });
  }

  #readSegment(item: Y.Item): void {
    const array = typeOf(item);
    if (!(array instanceof Y.Array) || !(item.parent instanceof Y.Map) || item.parentSub === MARKER) return;
    // In place of a deleted group there may be anything: an update does not say what was deleted.
    if (item.parent._item === null) return;
    // The group that the document names: the owner may use another group size than this replica.
    const [group, number] = [Number(item.parent._item.parentSub), Number(item.parentSub)];
    if (!Number.isSafeInteger(number) || number < 0 || !Number.isSafeInteger(group))
      throw new MalformedError(`segment ${item.parentSub}`);
    this.#removeSegment(this.#contents.segments.get(number));
    this.#contents.addSegment(group, number, array as Y.Array<Uint8Array>);
  }

  #removeSegment(segment: Segment | undefined): void {
    if (segment === undefined) return;
    this.#contents.leaveGroup(segment);
    this.#noteRemoved(this.#contents.removeSegment(segment));
  }

  #noteRemoved(records: readonly LogRecord[]): void {
    for (const record of records) this.removed.push(record);
  }
}
