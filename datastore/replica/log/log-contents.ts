/**
 * The records of a log document, as this replica indexes them: by segment, with their total size, a digest of
 * the content, and the copies of other logs' records among them.
 */
import type * as Y from 'yjs';
import { Garbage } from './garbage.ts';
import { LogDigest } from './log-digest.ts';
import type { StoredRecord } from './record.ts';
import { Segment } from './segment.ts';
import type { LogLayout } from './segment.ts';
import type { LogId } from '../types.ts';

export class LogContents {
  readonly log: LogId;
  readonly segments = new Map<number, Segment>();
  /** Segments that the owner might rewrite. */
  readonly garbage = new Garbage();
  /**
   * Copies of other logs' records, which this log has adopted (protocol rule 12), by log and Lamport counter.
   * If a record was copied several times, the last copy counts.
   */
  readonly copies = new Map<LogId, Map<number, StoredRecord>>();
  records = 0;
  bytes = 0;
  /** Number of the next segment. */
  nextSegment = 0;
  readonly #digest = new LogDigest();
  readonly #groupSizes = new Map<number, number>();
  readonly #byArray = new Map<unknown, Segment>();
  readonly #layout: LogLayout;

  constructor(log: LogId, layout: LogLayout) {
    this.log = log;
    this.#layout = layout;
  }

  /** The content as one number. Equal contents have equal digests, whatever the order of arrival. */
  get digest(): number {
    return this.#digest.value;
  }

  segmentOf(array: unknown): Segment | undefined {
    return this.#byArray.get(array);
  }

  addSegment(group: number, number: number, array: Y.Array<Uint8Array>): Segment {
    const segment = new Segment(this.log, group, number, array, this.#layout, this.garbage);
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

  /** Second step: removes the segment and its records from the index. */
  removeSegment(segment: Segment): void {
    this.segments.delete(segment.number);
    this.garbage.remove(segment);
    this.#byArray.delete(segment.array);
    if (this.#groupSizes.get(segment.group) === 0) this.#groupSizes.delete(segment.group);
    for (const record of segment.records) this.recordRemoved(record);
  }

  addRecord(segment: Segment, record: StoredRecord): void {
    segment.add(record);
    if (record.log !== this.log) this.#addCopy(record);
    this.#digest.update(record.bytes, 1);
    this.records++;
    this.bytes += record.bytes.length;
  }

  /** The record has been taken out of its segment. */
  recordRemoved(record: StoredRecord): void {
    record.container = null;
    if (record.log !== this.log) this.#removeCopy(record);
    this.#digest.update(record.bytes, -1);
    this.records--;
    this.bytes -= record.bytes.length;
  }

  #addCopy(record: StoredRecord): void {
    let copies = this.copies.get(record.log);
    if (copies === undefined) this.copies.set(record.log, (copies = new Map()));
    copies.set(record.lamport, record);
  }

  #removeCopy(record: StoredRecord): void {
    const copies = this.copies.get(record.log);
    if (copies?.get(record.lamport) !== record) return;
    copies.delete(record.lamport);
    if (copies.size === 0) this.copies.delete(record.log);
  }
}
