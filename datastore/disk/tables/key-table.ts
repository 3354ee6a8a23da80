/** The rows of the keys of one space. Each key is stored once, however many writes it has. */
import type { Reader } from '../../base/bytes.ts';
import type { IntColumn } from './columns.ts';
import { KeyOrder } from './key-order.ts';
import { KeyTexts } from './key-texts.ts';
import { KeyRows } from './rows.ts';
import type { Chunk } from './table.ts';
import type { Key } from './types.ts';

export class KeyTable {
  readonly rows = new KeyRows();
  readonly texts = new KeyTexts(this.rows);
  readonly order = new KeyOrder(this.rows, this.texts);
  /** The number of keys for which `isKnown` is true. */
  known = 0;
  /** The last key that was looked up, and its row. A write asks for its key several times. */
  #lastKey: Key | null = null;
  #lastRow = 0;

  get bytes(): number {
    return this.rows.bytes + this.texts.bytes + 4 * this.rows.size;
  }

  /** The row of a key; 0: there is none. */
  find(key: Key): number {
    if (key !== this.#lastKey) {
      this.#lastRow = this.order.find(key);
      this.#lastKey = key;
    }
    return this.#lastRow;
  }

  /** A write of the key has been added. @returns its row */
  retain(key: Key): number {
    let row = this.find(key);
    if (row === 0) {
      row = this.#lastRow = this.rows.add();
      this.texts.set(row, key);
      this.order.add(key, row);
    }
    this.rows.writes.add(row, 1);
    return row;
  }

  release(row: number): void {
    if (this.rows.writes.add(row, -1) > 0) return;
    if (this.isKnown(row)) this.known--;
    if (row === this.#lastRow) this.#lastRow = 0;
    this.order.remove(row);
    this.texts.remove(row);
    this.rows.remove(row);
  }

  /** Whether the key has a version, or a log stores a write of it. Others are only about to come or go. */
  isKnown(row: number): boolean {
    const { latest, head, storedWrites } = this.rows;
    return latest.get(row) !== 0 || head.get(row) !== 0 || storedWrites.get(row) !== 0;
  }

  /** Sets one of the columns that `isKnown` depends on. */
  set(column: IntColumn, row: number, value: number): void {
    const mayChange = (column.get(row) === 0) !== (value === 0);
    if (mayChange && this.isKnown(row)) this.known--;
    column.set(row, value);
    if (mayChange && this.isKnown(row)) this.known++;
  }

  capture(head: readonly number[]): Chunk[] {
    return this.#parts.flatMap((part, i) => part.capture([...head, i]));
  }

  load(r: Reader): void {
    this.#parts[r.u8()]!.load(r);
  }

  finishLoading(): void {
    this.order.finishLoading();
    this.order.walk('', undefined, (row) => void (this.known += this.isKnown(row) ? 1 : 0));
    this.#lastKey = null;
  }

  get #parts(): [KeyRows, KeyTexts, KeyOrder] {
    return [this.rows, this.texts, this.order];
  }
}
