/**
 * Encodes a new log as one Yjs update (V1), piece by piece, without keeping a document or its records. The
 * bytes are those of `LogDoc.updateSince(0)` after the same records were written; a test compares the two.
 *
 * An update begins with its number of structs. So the records are needed twice: one encoder counts, and a
 * second one, which is told the result, encodes.
 */
import * as encoding from 'lib0/encoding';
import * as Y from 'yjs';
import { incarnationOf } from '../types.ts';
import type { LogId } from '../types.ts';
import { LogDigest } from './log-digest.ts';
import { ROOT } from './log-doc.ts';
import { isFull } from './segment.ts';
import type { LogLayout } from './segment.ts';

export class LogEncoder {
  /** The Yjs clock, which is the number of structs so far. */
  clock = 0;
  readonly digest = new LogDigest();
  readonly #client: number;
  readonly #layout: LogLayout;
  /** null: this encoder only counts. */
  #out: Y.UpdateEncoderV1 | null = null;
  #group: Y.ID | null = null;
  #segments = 0;
  /** The open segment: its last struct, and its size. */
  #segment: { last: Y.ID; records: number; bytes: number } | null = null;

  /** @param finalClock the clock after all records; without it nothing is encoded */
  constructor(log: LogId, layout: LogLayout, finalClock?: number) {
    this.#client = incarnationOf(log);
    this.#layout = layout;
    if (finalClock === undefined) return;
    this.#out = new Y.UpdateEncoderV1();
    // The number of clients; for the only one its number of structs, its id, and the first clock.
    for (const number of finalClock === 0 ? [0] : [1, finalClock, this.#client, 0])
      encoding.writeVarUint(this.#out.restEncoder, number);
  }

  add(record: Uint8Array): void {
    const segment = (this.#segment ??= this.#addSegment());
    const content = new Y.ContentBinary(record);
    segment.last =
      segment.records === 0
        ? this.#addItem(null, segment.last, null, content)
        : this.#addItem(segment.last, null, null, content);
    segment.records++;
    segment.bytes += record.length;
    if (isFull(this.#layout, segment.records, segment.bytes)) this.#segment = null;
    this.digest.update(record, 1);
  }

  /** The bytes since the last call. */
  take(): Uint8Array {
    const bytes = this.#out!.toUint8Array();
    this.#out = new Y.UpdateEncoderV1();
    return bytes;
  }

  /** The last bytes of the update. */
  end(): Uint8Array {
    // No client has deletions.
    encoding.writeVarUint(this.#out!.restEncoder, 0);
    return this.take();
  }

  #addSegment(): { last: Y.ID; records: number; bytes: number } {
    const number = this.#segments++;
    const { groupSegments } = this.#layout;
    if (number % groupSegments === 0)
      this.#group = this.#addItem(null, ROOT, String(number / groupSegments), new Y.ContentType(new Y.Map()));
    const last = this.#addItem(null, this.#group, String(number), new Y.ContentType(new Y.Array()));
    return { last, records: 0, bytes: 0 };
  }

  /** An item has either the item before it as `origin`, or a parent. */
  #addItem(
    origin: Y.ID | null,
    parent: Y.ID | typeof ROOT | null,
    name: string | null,
    content: Y.Item['content'],
  ): Y.ID {
    const id = Y.createID(this.#client, this.clock++);
    // Yjs also takes the name of a root type as a parent, although its types do not say so.
    if (this.#out !== null)
      new Y.Item(id, null, origin, null, null, parent as Y.ID | null, name, content).write(this.#out, 0);
    return id;
  }
}
