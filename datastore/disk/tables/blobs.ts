/**
 * Where the bytes of each record are, and whether anything still needs them. A record is in memory until the
 * journal has written it, and from then on only in that file.
 */
import { Writer, type Reader } from '../../base/bytes.ts';
import type { Address, FileId } from '../journal/types.ts';
import type { Extent, Files } from './files.ts';
import { RecordRows } from './rows.ts';
import type { Chunk } from './table.ts';

/** In place of a `FileId`. */
export const IN_MEMORY = -1;
const NO_BYTES = new Uint8Array(0);

/** The bytes of a record, or where they are. It stays valid as long as its file exists. */
export type Place = Uint8Array | Extent;

interface ExpectedBlob {
  readonly row: number;
  readonly offset: number;
  readonly bytes: Uint8Array;
}

export class Blobs {
  readonly rows = new RecordRows();
  /** null in a store without a disk. */
  readonly files: Files | null;
  readonly inMemory = new Map<number, Uint8Array>();
  /** The size of those in `inMemory`. */
  memoryBytes = 0;
  /** For each file that has not been removed, the size of its records that are still needed. */
  readonly liveBytes = new Map<FileId, number>();
  /** By the update that takes them to the journal. */
  readonly #expected = new WeakMap<Uint8Array, ExpectedBlob[]>();
  /** Rows that have lost their last reference. */
  readonly released: number[] = [];

  constructor(files: Files | null) {
    this.files = files;
  }

  /** @returns a new row, with one reference */
  add(bytes: Uint8Array, crc: number): number {
    const { rows } = this;
    const row = rows.add();
    rows.references.set(row, 1);
    rows.file.set(row, IN_MEMORY);
    rows.length.set(row, bytes.length);
    rows.crc.set(row, crc);
    this.#keep(row, bytes);
    return row;
  }

  /** Frees a row without references. */
  remove(row: number): void {
    this.#forget(row);
    this.rows.remove(row);
  }

  isUsed(row: number): boolean {
    return this.rows.has(row) && this.rows.file.get(row) !== 0;
  }

  refer(row: number, change: 1 | -1): void {
    const references = this.rows.references.add(row, change);
    if (references !== (change === 1 ? 1 : 0)) return;
    this.#countLive(row, change);
    if (references === 0) this.released.push(row);
  }

  /** The row's bytes are in `carrier`, which will be written to the journal. */
  expectIn(carrier: Uint8Array, offset: number, row: number, bytes: Uint8Array): void {
    const expected = this.#expected.get(carrier);
    if (expected === undefined) this.#expected.set(carrier, [{ row, offset, bytes }]);
    else expected.push({ row, offset, bytes });
  }

  /** @param isFresh whether its records will probably be read soon */
  place(carrier: Uint8Array, { file, offset: start }: Address, isFresh: boolean): void {
    for (const { row, offset, bytes } of this.#expected.get(carrier) ?? []) {
      // The row may have been freed and used again, or the cleaner has written it.
      if (this.inMemory.get(row) !== bytes) continue;
      this.move(row, file, start + offset);
      if (isFresh) this.files?.remember(file, start + offset, bytes);
    }
    this.#expected.delete(carrier);
  }

  /** The row's bytes are durable at this address. */
  move(row: number, file: FileId, offset: number): void {
    const isLive = this.rows.references.get(row) > 0;
    if (isLive) this.#countLive(row, -1);
    this.#forget(row);
    this.rows.file.set(row, file);
    this.rows.offset.set(row, offset);
    if (isLive) this.#countLive(row, 1);
  }

  placeOf(row: number): Place {
    const { rows } = this;
    const file = rows.file.get(row);
    if (file === IN_MEMORY) return this.inMemory.get(row) ?? NO_BYTES;
    return { file, offset: rows.offset.get(row), length: rows.length.get(row), crc: rows.crc.get(row) };
  }

  /** @throws DamagedError */
  read(place: Place, from = 0, to = place.length): Uint8Array {
    if (!(place instanceof Uint8Array)) return this.files!.read(place, from, to);
    return to - from === place.length ? place : place.subarray(from, to);
  }

  /** A checkpoint has the records in memory themselves. */
  capture(head: readonly number[]): Chunk[] {
    const encode = (row: number, bytes: Uint8Array): Uint8Array =>
      new Writer(bytes.length + 32).raw(Uint8Array.from(head)).varuint(row).raw(bytes).view();
    const needed = [...this.inMemory].filter(([row]) => this.rows.references.get(row) > 0);
    return needed.map(([row, bytes]) => encode.bind(null, row, bytes));
  }

  load(r: Reader): void {
    this.#keep(r.varuint(), new Uint8Array(r.raw(r.left)));
  }

  /** Pins have ended with their process, so only the current writes are taken over from a checkpoint. */
  resetReferences(): void {
    const { rows } = this;
    for (let row = 1; row < rows.end; row++) {
      if (!this.isUsed(row)) continue;
      rows.references.set(row, rows.currentWrites.get(row));
      rows.list.set(row, 0);
      if (rows.currentWrites.get(row) > 0) this.#countLive(row, 1);
      else this.released.push(row);
    }
  }

  #keep(row: number, bytes: Uint8Array): void {
    if (bytes.length > 0) this.inMemory.set(row, bytes);
    this.memoryBytes += bytes.length;
  }

  #forget(row: number): void {
    if (this.inMemory.delete(row)) this.memoryBytes -= this.rows.length.get(row);
  }

  #countLive(row: number, change: 1 | -1): void {
    const file = this.rows.file.get(row);
    if (file === IN_MEMORY) return;
    this.liveBytes.set(file, (this.liveBytes.get(file) ?? 0) + change * this.rows.length.get(row));
  }
}
