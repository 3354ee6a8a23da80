/** The bytes of keys: in one table for each multiple of 16 bytes, and the few long ones as strings. */
import { Writer, type Reader } from '../../base/bytes.ts';
import type { KeyRows } from './rows.ts';
import { Table, type Chunk } from './table.ts';
import type { Key } from './types.ts';

const STEP = 16;
const TABLES = 16;
const SHORT_MAX = STEP * TABLES;

export class KeyTexts {
  /** How many of the first characters were equal in the last call of `compare`. */
  matched = 0;
  readonly #rows: KeyRows;
  readonly #tables = Array.from({ length: TABLES }, (_, i) => new Table(STEP * (i + 1)));
  readonly #long = new Map<number, Key>();
  #longBytes = 0;

  constructor(rows: KeyRows) {
    this.#rows = rows;
  }

  get bytes(): number {
    return this.#tables.reduce((sum, table) => sum + table.bytes, this.#longBytes);
  }

  get(row: number): Key {
    const length = this.#rows.length.get(row);
    if (length > SHORT_MAX) return this.#long.get(row)!;
    const table = this.#tableFor(length);
    const text = this.#rows.text.get(row);
    const at = table.offsetOf(text);
    return table.buffer(text).toString('latin1', at, at + length);
  }

  set(row: number, key: Key): void {
    this.#rows.length.set(row, key.length);
    if (key.length > SHORT_MAX) return this.#setLong(row, key);
    const table = this.#tableFor(key.length);
    const text = table.add();
    table.bufferToWrite(text).write(key, table.offsetOf(text), 'latin1');
    this.#rows.text.set(row, text);
  }

  remove(row: number): void {
    const length = this.#rows.length.get(row);
    if (length <= SHORT_MAX) return this.#tableFor(length).remove(this.#rows.text.get(row));
    this.#long.delete(row);
    this.#longBytes -= length;
  }

  /**
   * Negative if the row's key comes before `key`, 0 if they are equal.
   * @param known how many of their first characters are known to be equal
   */
  compare(row: number, key: Key, known: number): number {
    const length = this.#rows.length.get(row);
    this.matched = known;
    if (length > SHORT_MAX) {
      const own = this.#long.get(row)!;
      return own < key ? -1 : own === key ? 0 : 1;
    }
    const table = this.#tableFor(length);
    const text = this.#rows.text.get(row);
    const bytes = table.buffer(text);
    const at = table.offsetOf(text);
    const end = Math.min(length, key.length);
    let i = known;
    while (i < end && bytes[at + i] === key.charCodeAt(i)) i++;
    this.matched = i;
    return i < end ? bytes[at + i]! - key.charCodeAt(i) : length - key.length;
  }

  capture(head: readonly number[]): Chunk[] {
    const longHead = Uint8Array.of(...head, TABLES);
    const encodeLong = (row: number, key: Key): Uint8Array =>
      new Writer(key.length + 32).raw(longHead).varuint(row).latin1(key).view();
    return [
      ...this.#tables.flatMap((table, i) => table.capture([...head, i])),
      ...[...this.#long].map(([row, key]) => encodeLong.bind(null, row, key)),
    ];
  }

  load(r: Reader): void {
    const table = this.#tables[r.u8()];
    if (table !== undefined) table.load(r);
    else this.#setLong(r.varuint(), r.latin1());
  }

  #setLong(row: number, key: Key): void {
    this.#long.set(row, key);
    this.#longBytes += key.length;
  }

  #tableFor(length: number): Table {
    return this.#tables[Math.floor(Math.max(0, length - 1) / STEP)]!;
  }
}
