/** The records of one segment of a log, in the order of their clocks. The list keeps them stored. */
import type { Reader, Writer } from '../../base/bytes.ts';
import { LogRecord, type RecordContainer, type Records } from './records.ts';
import { readRows, writeRows } from './row-numbers.ts';
import type { ClockRange } from './types.ts';

export class RecordList {
  readonly #records: Records;
  readonly #number: number;
  readonly #rows: number[] = [];

  constructor(records: Records, container: RecordContainer) {
    this.#records = records;
    this.#number = ++records.lastList;
    records.containers.set(this.#number, container);
  }

  get length(): number {
    return this.#rows.length;
  }

  at(index: number): LogRecord {
    return new LogRecord(this.#records, this.#rows[index]!);
  }

  slice(from = 0, to = this.length): LogRecord[] {
    return this.#rows.slice(from, to).map((row) => new LogRecord(this.#records, row));
  }

  /** Takes over the reference of `Records.add`. @param clock above those of all others in the list */
  push(record: LogRecord, clock: number): void {
    this.#rows.push(record.id);
    this.#records.rows.list.set(record.id, this.#number);
    this.#records.rows.clock.set(record.id, clock);
  }

  /** @returns the removed records */
  remove(from: number, to: number): LogRecord[] {
    const removed = this.slice(from, to);
    this.#rows.splice(from, to - from);
    for (const record of removed) {
      this.#records.rows.list.set(record.id, 0);
      record.release();
    }
    return removed;
  }

  /** Must be called when the empty list is no longer used. */
  close(): void {
    this.#records.containers.delete(this.#number);
  }

  /** The index of the first record at this clock or later. */
  indexOf(clock: number): number {
    return this.#firstWhere(0, (index) => this.#clockAt(index) >= clock);
  }

  /** The first records from a clock on, as far as their clocks follow each other; null if there are none. */
  runFrom(clock: number): ClockRange | null {
    const first = this.indexOf(clock);
    if (first === this.length) return null;
    const start = this.#clockAt(first);
    const end = this.#firstWhere(first, (index) => this.#clockAt(index) - start > index - first);
    return { clock: start, len: end - first };
  }

  /** @returns a function that writes the list as it is now */
  capture(): (w: Writer) => void {
    const rows = Int32Array.from(this.#rows);
    return (w) => void writeRows(w, rows);
  }

  /** Reads what `capture` has written. @returns the records, each with a reference for `push` */
  static read(records: Records, r: Reader): LogRecord[] {
    return readRows(r).map((row) => {
      records.blobs.refer(row, 1);
      return new LogRecord(records, row);
    });
  }

  #clockAt(index: number): number {
    return this.#records.rows.clock.get(this.#rows[index]!);
  }

  #firstWhere(from: number, isPast: (index: number) => boolean): number {
    let low = from;
    for (let high = this.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (isPast(middle)) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
