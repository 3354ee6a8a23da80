/** Reads and writes the store's binary formats: little-endian integers of fixed size, and LEB128 varints. */
import { Buffer } from 'node:buffer';

/**
 * The input does not conform to its format. It is damaged, incomplete, forged or from another version; this
 * is never a bug in the program.
 */
export class MalformedError extends Error {
  constructor(what: string) {
    super(`malformed: ${what}`);
    this.name = 'MalformedError';
  }
}

/** The number of bytes that `varuint` writes for `value`. */
export function varuintLength(value: number): number {
  if (value < 0x80) return 1;
  if (value < 0x4000) return 2;
  if (value < 0x200000) return 3;
  if (value < 0x10000000) return 4;
  if (value < 0x800000000) return 5;
  if (value < 0x40000000000) return 6;
  if (value < 0x2000000000000) return 7;
  return 8;
}

/** Concatenates `pieces`, whose total length may be given if it is known. */
export function concatBytes(
  pieces: readonly Uint8Array[],
  length = pieces.reduce((sum, piece) => sum + piece.length, 0),
): Uint8Array<ArrayBuffer> {
  const whole = new Uint8Array(length);
  let at = 0;
  for (const piece of pieces) {
    whole.set(piece, at);
    at += piece.length;
  }
  return whole;
}

/** A larger buffer of a writer is released. */
const KEPT_BYTES = 8 * 1_048_576;
const SLAB_BYTES = 32_768;

/** Not Node's pool, a slab of which is kept by each message that waits on a slow link. */
let slab = new ArrayBuffer(0);
let slabUsedBytes = 0;

/**
 * Writes into a buffer that grows as needed. Results are plain `Uint8Array`s, because Yjs rejects `Buffer`s.
 */
export class Writer {
  #buffer: Buffer;
  #at = 0;

  constructor(capacity: number | Buffer = 256) {
    this.#buffer = typeof capacity === 'number' ? Buffer.from(new ArrayBuffer(capacity)) : capacity;
  }

  /**
   * For bytes that are dropped within moments. A buffer of their own would cost more than writing them, so they
   * get a part of a slab, all of which stays in memory as long as they do.
   */
  static shortLived(capacity: number): Writer {
    if (capacity > SLAB_BYTES / 4) return new Writer(capacity);
    if (slabUsedBytes + capacity > slab.byteLength) {
      slab = new ArrayBuffer(SLAB_BYTES);
      slabUsedBytes = 0;
    }
    slabUsedBytes += capacity;
    return new Writer(Buffer.from(slab, slabUsedBytes - capacity, capacity));
  }

  get length(): number {
    return this.#at;
  }

  #room(bytes: number): void {
    const need = this.#at + bytes;
    if (need <= this.#buffer.length) return;
    const grown = Buffer.from(new ArrayBuffer(Math.max(need, this.#buffer.length * 2)));
    this.#buffer.copy(grown, 0, 0, this.#at);
    this.#buffer = grown;
  }

  u8(value: number): this {
    this.#room(1);
    this.#buffer[this.#at++] = value;
    return this;
  }

  u32(value: number): this {
    this.#room(4);
    this.#at = this.#buffer.writeUInt32LE(value, this.#at);
    return this;
  }

  i64(value: bigint): this {
    this.#room(8);
    this.#at = this.#buffer.writeBigInt64LE(value, this.#at);
    return this;
  }

  /** An integer from 0 to 2^53 - 1. */
  varuint(value: number): this {
    this.#room(8);
    while (value >= 0x8000_0000) {
      this.#buffer[this.#at++] = (value % 128) | 128;
      value = Math.floor(value / 128);
    }
    while (value >= 128) {
      this.#buffer[this.#at++] = (value & 127) | 128;
      value >>>= 7;
    }
    this.#buffer[this.#at++] = value;
    return this;
  }

  raw(bytes: Uint8Array): this {
    this.#room(bytes.length);
    this.#buffer.set(bytes, this.#at);
    this.#at += bytes.length;
    return this;
  }

  /** The length as a varuint, then the bytes. */
  bytes(bytes: Uint8Array): this {
    return this.varuint(bytes.length).raw(bytes);
  }

  /** The length as a varuint, then one byte for each character. */
  latin1(text: string): this {
    this.varuint(text.length);
    this.#room(text.length);
    this.#at += this.#buffer.write(text, this.#at, 'latin1');
    return this;
  }

  /** The length in bytes as a varuint, then the text in UTF-8. */
  utf8(text: string): this {
    const length = Buffer.byteLength(text);
    this.varuint(length).#room(length);
    this.#at += this.#buffer.write(text, this.#at);
    return this;
  }

  /** What has been written so far, without a copy. Invalid after the next write. */
  view(): Uint8Array<ArrayBuffer> {
    return new Uint8Array(this.#buffer.buffer as ArrayBuffer, this.#buffer.byteOffset, this.#at);
  }

  /** A copy of what has been written so far. */
  take(): Uint8Array<ArrayBuffer> {
    return new Uint8Array(this.view());
  }

  /** Starts again with the same buffer, unless that has grown very large. */
  reset(): this {
    this.#at = 0;
    if (this.#buffer.length > KEPT_BYTES) this.#buffer = Buffer.from(new ArrayBuffer(256));
    return this;
  }
}

/**
 * Reads within bounds, and throws a `MalformedError` at the end of the input. Allocates nothing for a stated
 * length before it has checked that so many bytes are there.
 */
export class Reader {
  readonly #bytes: Uint8Array;
  readonly #view: Buffer;
  readonly #end: number;
  #at: number;

  constructor(bytes: Uint8Array, start = 0, end = bytes.length) {
    this.#bytes = bytes;
    this.#view = Buffer.from(bytes.buffer as ArrayBuffer, bytes.byteOffset, bytes.length);
    this.#at = start;
    this.#end = end;
  }

  get at(): number {
    return this.#at;
  }

  get left(): number {
    return this.#end - this.#at;
  }

  #take(bytes: number): number {
    const at = this.#at;
    if (bytes > this.#end - at) throw new MalformedError(`${bytes} bytes expected, ${this.#end - at} left`);
    this.#at = at + bytes;
    return at;
  }

  u8(): number {
    return this.#bytes[this.#take(1)]!;
  }

  u32(): number {
    return this.#view.readUInt32LE(this.#take(4));
  }

  i64(): bigint {
    return this.#view.readBigInt64LE(this.#take(8));
  }

  varuint(): number {
    let value = 0;
    let scale = 1;
    for (let n = 0; n < 8; n++) {
      const byte = this.u8();
      value += (byte & 127) * scale;
      if (byte < 128) {
        if (value > Number.MAX_SAFE_INTEGER) break;
        return value;
      }
      scale *= 128;
    }
    throw new MalformedError('integer above 2^53');
  }

  /** The number of items that follow. Each has at least `itemBytes` bytes. */
  count(itemBytes: number): number {
    const n = this.varuint();
    if (n * itemBytes > this.left) throw new MalformedError(`${n} items in ${this.left} bytes`);
    return n;
  }

  /** The next `length` bytes, without a copy. */
  raw(length: number): Uint8Array {
    const at = this.#take(length);
    return this.#bytes.subarray(at, at + length);
  }

  bytes(): Uint8Array {
    return this.raw(this.varuint());
  }

  /** Skips `length` bytes. @returns their offset */
  skip(length: number): number {
    return this.#take(length);
  }

  latin1(): string {
    const length = this.varuint();
    const at = this.#take(length);
    return this.#view.toString('latin1', at, at + length);
  }

  utf8(): string {
    const length = this.varuint();
    const at = this.#take(length);
    return this.#view.toString('utf8', at, at + length);
  }

  /** Checks that nothing is left. */
  end(): void {
    if (this.left !== 0) throw new MalformedError(`${this.left} bytes too many`);
  }
}
