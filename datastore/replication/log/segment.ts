/** One segment of a log, as this replica indexes it: its records in order, and how much of them is live. */
import type * as Y from 'yjs';
import type { Writer } from '../../base/bytes.ts';
import { limits } from '../../base/limits.ts';
import type { RecordList } from '../../disk/tables/record-list.ts';
import type { RecordContainer } from '../../disk/tables/records.ts';
import type { Storage } from '../../disk/tables/storage.ts';
import type { ClockRange } from '../../disk/tables/types.ts';
import { Space, type LogId, type LogRecord } from '../types.ts';

/** How the owner of a log divides it. Other replicas accept any layout. */
export interface LogLayout {
  readonly segmentRecords: number;
  readonly segmentBytes: number;
  readonly groupSegments: number;
  /**
   * Limits of one step of garbage collection: the records that are rewritten, counted by their writes, and
   * the bytes that are copied. They grow with the number of new writes in the same transaction.
   */
  readonly pieceRecords: number;
  readonly pieceBytes: number;
  /** Limits of one record; by default those in `limits`. */
  readonly recordWrites?: number;
  readonly recordBytes?: number;
}

export const defaultLayout: LogLayout = {
  segmentRecords: limits.segment_records,
  segmentBytes: limits.segment_bytes,
  groupSegments: limits.group_segments,
  pieceRecords: limits.piece_records,
  pieceBytes: limits.piece_bytes,
};

/** Whether a segment of this size takes no more records. */
export const isFull = (layout: LogLayout, records: number, bytes: number): boolean =>
  records >= layout.segmentRecords || bytes >= layout.segmentBytes;

/** Told of all changes in sealed segments; implemented by `Garbage`. */
export interface SegmentObserver {
  /** The cost of the live records has changed by `difference`. */
  liveCostChanged(segment: Segment, difference: number): void;
  /** Records of this cost have been removed. */
  recordsRemoved(segment: Segment, cost: number, liveCost: number): void;
}

/** The first `count` records of a segment. If that is all of them, it stands for the segment itself. */
export interface SegmentPrefix {
  readonly segment: Segment;
  readonly count: number;
}

/** What the segments of a log have in common. */
export interface SegmentOwner {
  readonly log: LogId;
  readonly storage: Storage;
  readonly layout: LogLayout;
  readonly garbage: SegmentObserver;
}

export class Segment implements RecordContainer {
  readonly log: LogId;
  readonly group: number;
  readonly number: number;
  readonly array: Y.Array<Uint8Array>;
  /** Cost of all records (see `LogRecord.cost`), and of their current writes. */
  cost = 0;
  liveCost = 0;
  bytes = 0;
  /** Number of deletions among the writes. */
  tombstones = 0;
  /** About the memory that they take. */
  tombstoneBytes = 0;
  /** Maintained by `Garbage`; -1 until the segment is sealed. */
  rank = -1;
  readonly #list: RecordList;
  readonly #observer: SegmentObserver;
  readonly #layout: LogLayout;

  constructor(
    { log, storage, layout, garbage }: SegmentOwner,
    group: number,
    number: number,
    array: Y.Array<Uint8Array>,
  ) {
    this.log = log;
    this.group = group;
    this.number = number;
    this.array = array;
    this.#list = storage.createList(this);
    this.#layout = layout;
    this.#observer = garbage;
  }

  /** The number of records. */
  get length(): number {
    return this.#list.length;
  }

  /** All records, as a new array. */
  get records(): LogRecord[] {
    return this.#list.slice();
  }

  get full(): boolean {
    return isFull(this.#layout, this.length, this.bytes);
  }

  /** True if this replica owns the log and appends nothing more to the segment. */
  get sealed(): boolean {
    return this.rank >= 0;
  }

  at(index: number): LogRecord {
    return this.#list.at(index);
  }

  first(count: number): LogRecord[] {
    return this.#list.slice(0, count);
  }

  recordAt(clock: number): LogRecord | null {
    const index = this.#list.indexOf(clock);
    const record = index < this.length ? this.at(index) : null;
    return record?.clock === clock ? record : null;
  }

  /** The indexes at which the records in a range begin and end. */
  indexesOf({ clock, len }: ClockRange): [number, number] {
    return [this.#list.indexOf(clock), this.#list.indexOf(clock + len)];
  }

  /** See `RecordList`. */
  runFrom(clock: number): ClockRange | null {
    return this.#list.runFrom(clock);
  }

  /** See `RecordList`. */
  capture(): (w: Writer) => void {
    return this.#list.capture();
  }

  add(record: LogRecord, clock: number): void {
    this.#list.push(record, clock);
    this.bytes += record.length;
    this.cost += record.cost;
    this.liveCost += record.liveCost;
    this.#countTombstones(record, 1);
  }

  /** @returns the removed records */
  remove(from: number, to: number): LogRecord[] {
    const removed = this.#list.remove(from, to);
    let cost = 0;
    let liveCost = 0;
    for (const record of removed) {
      cost += record.cost;
      liveCost += record.liveCost;
      this.bytes -= record.length;
      this.#countTombstones(record, -1);
    }
    this.cost -= cost;
    this.liveCost -= liveCost;
    if (this.sealed) this.#observer.recordsRemoved(this, cost, liveCost);
    return removed;
  }

  /** The segment is empty, and has left its log. */
  close(): void {
    this.#list.close();
  }

  liveCostChanged(difference: number): void {
    this.liveCost += difference;
    if (this.rank >= 0) this.#observer.liveCostChanged(this, difference);
  }

  #countTombstones({ writes }: LogRecord, change: 1 | -1): void {
    for (const write of writes) {
      if (write.valueLength >= 0) continue;
      this.tombstones += change;
      // The two system keys of an expiry share one record.
      this.tombstoneBytes += change * ((write.space === Space.client ? 1_536 : 768) + 2 * write.keyLength);
    }
  }
}

export function tombstonesOf({ writes }: LogRecord): number {
  let count = 0;
  for (const write of writes) if (write.valueLength < 0) count++;
  return count;
}
