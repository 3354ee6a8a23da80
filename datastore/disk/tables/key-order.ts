/**
 * The keys of one space in order: a sorted list of leaves, each of which knows how many of its keys exist. So
 * the keys of a range are counted without visiting them: etcd returns their number with every range request,
 * whatever the limit. A million keys are about 10,000 leaves, too few to need further levels.
 */
import { Writer, type Reader } from '../../base/bytes.ts';
import type { KeyTexts } from './key-texts.ts';
import { readRows, writeRows } from './row-numbers.ts';
import type { KeyRows } from './rows.ts';
import type { Chunk } from './table.ts';
import type { Key } from './types.ts';

const LEAF_KEYS_MAX = 128;
const LEAVES_IN_CHUNK = 64;

interface Leaf {
  /** No key of the leaf is lower, and all keys of the leaves before it are. */
  readonly bound: Key;
  readonly rows: number[];
  existing: number;
}

export class KeyOrder {
  readonly #rows: KeyRows;
  readonly #texts: KeyTexts;
  #leaves: Leaf[] = [{ bound: '', rows: [], existing: 0 }];
  /** The leaves of a checkpoint, until all texts have been loaded, too. */
  readonly #loaded: number[][] = [];
  /** Whether the last `#search` has found its key. */
  #wasFound = false;

  constructor(rows: KeyRows, texts: KeyTexts) {
    this.#rows = rows;
    this.#texts = texts;
  }

  /** The row of a key; 0: there is none. */
  find(key: Key): number {
    const { rows } = this.#leaves[this.#leafOf(key)]!;
    const at = this.#search(rows, key);
    return this.#wasFound ? rows[at]! : 0;
  }

  /** Adds a key that does not exist yet. */
  add(key: Key, row: number): void {
    const number = this.#leafOf(key);
    const leaf = this.#leaves[number]!;
    const at = this.#search(leaf.rows, key);
    leaf.rows.splice(at, 0, row);
    if (leaf.rows.length <= LEAF_KEYS_MAX) return;
    // When keys are added in order, the leaves behind them stay full.
    const next = this.#leafWith(leaf.rows.splice(at === LEAF_KEYS_MAX ? at : LEAF_KEYS_MAX / 2));
    leaf.existing -= next.existing;
    this.#leaves.splice(number + 1, 0, next);
  }

  /** Removes a key that does not exist any more. */
  remove(row: number): void {
    const number = this.#leafOf(this.#texts.get(row));
    const leaf = this.#leaves[number]!;
    leaf.rows.splice(leaf.rows.indexOf(row), 1);
    const before = this.#leaves[number - 1];
    if (before === undefined) return;
    if (leaf.rows.length > 0 && leaf.rows.length + before.rows.length > LEAF_KEYS_MAX / 2) return;
    before.rows.push(...leaf.rows);
    before.existing += leaf.existing;
    this.#leaves.splice(number, 1);
  }

  setExists(key: Key, row: number, exists: boolean): void {
    this.#rows.exists.set(row, exists ? 1 : 0);
    this.#leaves[this.#leafOf(key)]!.existing += exists ? 1 : -1;
  }

  /** See `Keys.walk`. */
  walk(start: Key, end: Key | undefined, visit: (row: number) => boolean | void): void {
    if (end !== undefined && end <= start) return;
    const [first, from] = this.#positionOf(start);
    const [last, to] = this.#positionOf(end);
    for (let number = first; number <= last; number++) {
      const { rows } = this.#leaves[number]!;
      for (let at = number === first ? from : 0, stop = number === last ? to : rows.length; at < stop; at++)
        if (visit(rows[at]!) === true) return;
    }
  }

  /** See `Keys.count`. */
  count(start: Key, end: Key | undefined): number {
    if (end !== undefined && end <= start) return 0;
    const [first, from] = this.#positionOf(start);
    const [last, to] = this.#positionOf(end);
    let count =
      this.#existing(this.#leaves[last]!.rows, to) - this.#existing(this.#leaves[first]!.rows, from);
    for (let number = first; number < last; number++) count += this.#leaves[number]!.existing;
    return count;
  }

  capture(head: readonly number[]): Chunk[] {
    const chunks: Chunk[] = [];
    for (let at = 0; at < this.#leaves.length; at += LEAVES_IN_CHUNK) {
      const leaves = this.#leaves.slice(at, at + LEAVES_IN_CHUNK).map(({ rows }) => rows.slice());
      chunks.push(() => leaves.reduce(writeRows, new Writer().raw(Uint8Array.from(head))).view());
    }
    return chunks;
  }

  load(r: Reader): void {
    while (r.left > 0) this.#loaded.push(readRows(r));
  }

  finishLoading(): void {
    const [first = [], ...others] = this.#loaded.splice(0);
    const existing = this.#existing(first, first.length);
    this.#leaves = [{ bound: '', rows: first, existing }, ...others.map((rows) => this.#leafWith(rows))];
  }

  #leafWith(rows: number[]): Leaf {
    return { bound: this.#texts.get(rows[0]!), rows, existing: this.#existing(rows, rows.length) };
  }

  #existing(rows: readonly number[], end: number): number {
    let count = 0;
    for (let at = 0; at < end; at++) count += this.#rows.exists.get(rows[at]!);
    return count;
  }

  /** The leaf and the index of the first key that is not lower; undefined: the end of all keys. */
  #positionOf(key: Key | undefined): [number, number] {
    const number = key === undefined ? this.#leaves.length - 1 : this.#leafOf(key);
    const { rows } = this.#leaves[number]!;
    return [number, key === undefined ? rows.length : this.#search(rows, key)];
  }

  #leafOf(key: Key): number {
    let low = 1;
    for (let high = this.#leaves.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#leaves[middle]!.bound <= key) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  /** The first index whose key is not lower. Skips the prefix that both bounds share with the key. */
  #search(rows: readonly number[], key: Key): number {
    const texts = this.#texts;
    let low = 0;
    for (let high = rows.length, left = 0, right = 0; low < high;) {
      const middle = (low + high) >>> 1;
      const order = texts.compare(rows[middle]!, key, Math.min(left, right));
      this.#wasFound = order === 0;
      if (order === 0) return middle;
      if (order < 0) {
        low = middle + 1;
        left = texts.matched;
      } else {
        high = middle;
        right = texts.matched;
      }
    }
    this.#wasFound = false;
    return low;
  }
}
