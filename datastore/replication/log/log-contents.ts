/**
 * The records of a log document, as this replica indexes them: by segment, with their total size, a digest of
 * the content, and the copies of other logs' records among them.
 */
import * as Y from 'yjs';
import type { Storage } from '../../disk/tables/storage.ts';
import { Garbage } from './garbage.ts';
import type { Struct } from './items.ts';
import { LogDigest } from './log-digest.ts';
import { Segment, type LogLayout } from './segment.ts';
import type { LogId, LogRecord } from '../types.ts';

export class LogContents {
  readonly log: LogId;
  readonly storage: Storage;
  readonly layout: LogLayout;
  readonly segments = new Map<number, Segment>();
  /** Segments that the owner might rewrite. */
  readonly garbage = new Garbage();
  /**
   * The ids of the copies of other logs' records, which this log has adopted (protocol rule 12), by log and
   * Lamport counter. If a record was copied several times, the last copy counts.
   */
  readonly copies = new Map<LogId, Map<number, number>>();
  records = 0;
  bytes = 0;
  /** Number of the next segment. */
  nextSegment = 0;
  readonly #digest = new LogDigest();
  readonly #groupSizes = new Map<number, number>();
  readonly #byArray = new Map<unknown, Segment>();

  constructor(log: LogId, storage: Storage, layout: LogLayout) {
    this.log = log;
    this.storage = storage;
    this.layout = layout;
  }

  /** The content as one number. Equal contents have equal digests, whatever the order of arrival. */
  get digest(): number {
    return this.#digest.value;
  }

  segmentOf(array: unknown): Segment | undefined {
    return this.#byArray.get(array);
  }

  /** The segment whose records a struct stands for. */
  segmentWith(struct: Struct): Segment | undefined {
    return struct instanceof Y.Item ? this.#byArray.get(struct.parent) : undefined;
  }

  addSegment(group: number, number: number, array: Y.Array<Uint8Array>): Segment {
    const segment = new Segment(this, group, number, array);
    this.segments.set(number, segment);
    this.#byArray.set(array, segment);
    this.#groupSizes.set(group, (this.#groupSizes.get(group) ?? 0) + 1);
    this.nextSegment = Math.max(this.nextSegment, number + 1);
    return segment;
  }

  /** First step of removing a segment. @returns the number of segments left in its group */
  leaveGroup({ group }: Segment): number {
    const size = this.#groupSizes.get(group)! - 1;
    this.#groupSizes.set(group, size);
    return size;
  }

  /** Second step: removes the segment and its records from the index. @returns these */
  removeSegment(segment: Segment): LogRecord[] {
    this.segments.delete(segment.number);
    this.garbage.remove(segment);
    this.#byArray.delete(segment.array);
    if (this.#groupSizes.get(segment.group) === 0) this.#groupSizes.delete(segment.group);
    const removed = this.removeRecords(segment, 0, segment.length);
    segment.close();
    return removed;
  }

  addRecord(segment: Segment, record: LogRecord, clock: number): void {
    segment.add(record, clock);
    if (record.log !== this.log) this.#addCopy(record);
    this.#count(record, 1);
  }

  /** @returns the records at these indexes */
  removeRecords(segment: Segment, from: number, to: number): LogRecord[] {
    const removed = from < to ? segment.remove(from, to) : [];
    for (const record of removed) {
      if (record.log !== this.log) this.#removeCopy(record);
      this.#count(record, -1);
    }
    return removed;
  }

  #count(record: LogRecord, change: 1 | -1): void {
    this.#digest.update(record.crc, change);
    this.records += change;
    this.bytes += change * record.length;
  }

  #addCopy(record: LogRecord): void {
    let copies = this.copies.get(record.log);
    if (copies === undefined) this.copies.set(record.log, (copies = new Map()));
    copies.set(record.lamport, record.id);
  }

  #removeCopy(record: LogRecord): void {
    const copies = this.copies.get(record.log);
    if (copies?.get(record.lamport) !== record.id) return;
    copies.delete(record.lamport);
    if (copies.size === 0) this.copies.delete(record.log);
  }
}
