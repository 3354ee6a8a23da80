/**
 * The contents of the files of a MemoryDisk. Each journal writes megabytes of zeros ahead of its tail. They
 * take no memory here, because allocating and copying them took much of the time of many tests.
 */
import { limits } from '../base/limits.ts';

const ZEROS = new Uint8Array(Math.max(limits.journal_slice_bytes, limits.journal_reserve_file_bytes));

const areZeros = (bytes: Uint8Array): boolean => Buffer.compare(bytes, ZEROS.subarray(0, bytes.length)) === 0;

/** The chunks in one array, which stays the same if they change. Do not write to it. */
export function joined(chunks: readonly Uint8Array[]): Uint8Array {
  const isZeros = chunks.length === 1 && areZeros(chunks[0]!);
  return isZeros ? ZEROS.subarray(0, chunks[0]!.length) : Buffer.concat(chunks);
}

/** A growing byte array. */
export class FileBytes {
  /** May be shorter or longer than the file. All bytes beyond either end are zero. */
  #buffer = new Uint8Array(0);
  length = 0;

  static of(content: Uint8Array): FileBytes {
    const bytes = new FileBytes();
    bytes.write(content, 0);
    return bytes;
  }

  view(): Uint8Array {
    this.#growTo(this.length);
    return this.#buffer.subarray(0, this.length);
  }

  slice(from: number, to: number): Uint8Array {
    const bytes = new Uint8Array(Math.max(0, Math.min(to, this.length) - from));
    bytes.set(this.#buffer.subarray(from, from + bytes.length));
    return bytes;
  }

  write(bytes: Uint8Array, position: number): void {
    if (bytes.length === 0) return;
    const end = position + bytes.length;
    if (areZeros(bytes)) this.#buffer.fill(0, position, end);
    else {
      this.#growTo(end);
      this.#buffer.set(bytes, position);
    }
    this.length = Math.max(this.length, end);
  }

  truncate(length: number): void {
    this.#growTo(length);
    this.#buffer.fill(0, length, this.length);
    this.length = length;
  }

  copy(): FileBytes {
    const bytes = new FileBytes();
    bytes.#buffer = this.#buffer.slice(0, this.length);
    bytes.length = this.length;
    return bytes;
  }

  #growTo(length: number): void {
    if (length <= this.#buffer.length) return;
    const grown = new Uint8Array(Math.max(length, this.#buffer.length * 2));
    grown.set(this.#buffer);
    this.#buffer = grown;
  }
}
