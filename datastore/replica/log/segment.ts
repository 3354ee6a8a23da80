/** One segment of a log, as this replica indexes it: its records in order, and how much of them is live. */
import type * as Y from 'yjs';
import { limits } from '../../base/limits.ts';
import { assert } from '../assert.ts';
import type { RecordContainer, StoredRecord } from './record.ts';
import { Space } from '../types.ts';
import type { LogId } from '../types.ts';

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
  /** Records of this cost have been removed from the beginning. */
  recordsRemoved(segment: Segment, cost: number, liveCost: number): void;
}

/** The first `count` records of a segment. If that is all of them, it stands for the segment itself. */
export interface SegmentPrefix {
  readonly segment: Segment;
  readonly count: number;
}

export class Segment implements RecordContainer {
  readonly log: LogId;
  readonly group: number;
  readonly number: number;
  readonly array: Y.Array<Uint8Array>;
  readonly records: StoredRecord[] = [];
  /** Cost of all records (see `StoredRecord.cost`), and of their current writes. */
  cost = 0;
  liveCost = 0;
  bytes = 0;
  /** Number of deletions among the writes. */
  tombstones = 0;
  /** About the memory that they take. */
  tombstoneBytes = 0;
  /** Maintained by `Garbage`; -1 until the segment is sealed. */
  rank = -1;
  readonly #observer: SegmentObserver;
  readonly #layout: LogLayout;

  constructor(
    log: LogId,
    group: number,
    number: number,
    array: Y.Array<Uint8Array>,
    layout: LogLayout,
    observer: SegmentObserver,
  ) {
    this.log = log;
    this.group = group;
    this.#layout = layout;
    this.number = number;
    this.array = array;
    this.#observer = observer;
  }

  get full(): boolean {
    return isFull(this.#layout, this.records.length, this.bytes);
  }

  /** True if this replica owns the log and appends nothing more to the segment. */
  get sealed(): boolean {
    return this.rank >= 0;
  }

  add(record: StoredRecord): void {
    this.records.push(record);
    this.bytes += record.bytes.length;
    this.cost += record.cost;
    this.liveCost += record.liveCost;
    this.#countTombstones(record, 1);
    record.container = this;
  }

  /** Keeps only the records for which `stays` is true. @returns the removed ones */
  retain(stays: (record: StoredRecord) => boolean): StoredRecord[] {
    assert(!this.sealed, 'an owner removes records only from the beginning of a segment');
    const all = this.records.splice(0);
    this.cost = this.liveCost = this.bytes = this.tombstones = this.tombstoneBytes = 0;
    for (const record of all) if (stays(record)) this.add(record);
    return all.filter((record) => !stays(record));
  }

  /** @returns the removed records */
  removeFirst(count: number): StoredRecord[] {
    const removed = this.records.splice(0, count);
    let cost = 0;
    let liveCost = 0;
    for (const record of removed) {
      cost += record.cost;
      liveCost += record.liveCost;
      this.bytes -= record.bytes.length;
      this.#countTombstones(record, -1);
    }
    this.cost -= cost;
    this.liveCost -= liveCost;
    if (this.sealed) this.#observer.recordsRemoved(this, cost, liveCost);
    return removed;
  }

  liveCostChanged(difference: number): void {
    this.liveCost += difference;
    if (this.rank >= 0) this.#observer.liveCostChanged(this, difference);
  }

  #countTombstones({ writes }: StoredRecord, change: 1 | -1): void {
    for (const { space, key, valueLength } of writes) {
      if (valueLength >= 0) continue;
      this.tombstones += change;
      // The key is in the record, and is a string. The two system keys of an expiry share one record.
      this.tombstoneBytes += change * ((space === Space.client ? 1_536 : 768) + 2 * key.length);
    }
  }
}

export function tombstonesOf({ writes }: StoredRecord): number {
  let count = 0;
  for (const write of writes) if (write.valueLength < 0) count++;
  return count;
}
