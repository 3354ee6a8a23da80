/**
 * The rows of all changes that are not compacted, deletions included, in order: watchers read them, and a
 * compaction walks them. A position stays valid when older changes are trimmed, so a slow reader can hold
 * one.
 */
import { Writer, type Reader } from '../../base/bytes.ts';
import { readRows, writeRows } from './row-numbers.ts';
import type { VersionRows } from './rows.ts';
import type { Chunk } from './table.ts';

const ROWS_MIN = 256;
const ROWS_IN_CHUNK = 16_384;

export class History {
  readonly #versions: VersionRows;
  #rows = new Int32Array(ROWS_MIN);
  /** The position of `#rows[0]`. */
  #base = 0;
  #start = 0;
  #end = 0;

  constructor(versions: VersionRows) {
    this.#versions = versions;
  }

  get start(): number {
    return this.#start;
  }

  get end(): number {
    return this.#end;
  }

  rowAt(position: number): number {
    return this.#rows[position - this.#base]!;
  }

  revisionAt(position: number): number {
    return this.#versions.modRevision.get(this.rowAt(position));
  }

  /** The position of the first change at or after a revision. */
  position(revision: number): number {
    let low = this.#start;
    let high = this.#end;
    // Nearly all callers ask for the end.
    if (low === high || this.revisionAt(high - 1) < revision) return high;
    while (low < high) {
      const middle = low + ((high - low) >>> 1);
      if (this.revisionAt(middle) < revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  append(row: number): void {
    if (this.#end - this.#base === this.#rows.length) this.#resize();
    this.#rows[this.#end++ - this.#base] = row;
  }

  /** Replaces a change of the last revision; 0 removes it. @returns whether it was there */
  replace(old: number, row: number): boolean {
    const index = this.#kept.lastIndexOf(old);
    if (index < 0) return false;
    this.#kept[index] = row;
    if (row !== 0) return true;
    this.#kept.copyWithin(index, index + 1);
    this.#end--;
    return true;
  }

  /** Removes everything before a position. */
  trim(position: number): void {
    this.#start = Math.max(this.#start, position);
    if (this.#rows.length > Math.max(ROWS_MIN, 8 * (this.#end - this.#start))) this.#resize();
  }

  capture(head: readonly number[]): Chunk[] {
    const chunks: Chunk[] = [];
    for (let at = 0; at < this.#end - this.#start; at += ROWS_IN_CHUNK) {
      const rows = this.#kept.slice(at, at + ROWS_IN_CHUNK);
      chunks.push(() => writeRows(new Writer().raw(Uint8Array.from(head)), rows).view());
    }
    return chunks;
  }

  load(r: Reader): void {
    for (const row of readRows(r)) this.append(row);
  }

  get #kept(): Int32Array {
    return this.#rows.subarray(this.#start - this.#base, this.#end - this.#base);
  }

  #resize(): void {
    const kept = this.#kept;
    this.#rows = new Int32Array(Math.max(ROWS_MIN, 2 * kept.length));
    this.#rows.set(kept);
    this.#base = this.#start;
  }
}
