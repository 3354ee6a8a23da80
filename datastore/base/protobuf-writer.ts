/**
 * Writes protobuf from the end to the front: the last field of a message comes first. So the length of a
 * nested message is known when its prefix is due, without a measuring pass.
 *
 * The buffer is reused for the next message. Never use a writer across an `await`.
 */
import { Buffer } from 'node:buffer';
import { varuintLength } from './bytes.ts';

/** A buffer that has grown beyond this for one huge message is released afterwards. */
const keepBytes = 4 * 1_048_576;
const initialBytes = 65_536;

/** No varint below 2^53 is longer. */
export const varintBytesMax = 8;

interface Latin1Buffer {
  latin1Write(text: string, offset: number, length: number): number;
}

export class ProtobufWriter {
  #bytes = Buffer.allocUnsafeSlow(initialBytes);
  #at = initialBytes;

  /** How much has been written; the difference of two values is the length of what came between. */
  get length(): number {
    return this.#bytes.length - this.#at;
  }

  /** Makes room for `count` bytes. The methods that write do not check whether there is any. */
  reserve(count: number): void {
    if (this.#at >= count) return;
    const written = this.length;
    const larger = Buffer.allocUnsafeSlow(2 ** Math.ceil(Math.log2(written + count + 1)));
    this.#bytes.copy(larger, larger.length - written, this.#at);
    this.#at = larger.length - written;
    this.#bytes = larger;
  }

  byte(value: number): void {
    this.#bytes[--this.#at] = value;
  }

  /** An unsigned integer up to 2^53 - 1. */
  varint(value: number): void {
    const bytes = this.#bytes;
    if (value < 0x80) {
      bytes[--this.#at] = value;
      return;
    }
    let at = this.#at - varuintLength(value);
    this.#at = at;
    while (value >= 0x80000000) {
      const rest = Math.floor(value / 128);
      bytes[at++] = value - rest * 128 + 128;
      value = rest;
    }
    while (value >= 0x80) {
      bytes[at++] = (value & 0x7f) | 0x80;
      value >>>= 7;
    }
    bytes[at] = value;
  }

  /** An int64 or uint64; a negative one takes ten bytes. */
  varintBig(value: bigint): void {
    if (value >= 0n && value <= 9007199254740991n) {
      this.varint(Number(value));
      return;
    }
    let rest = BigInt.asUintN(64, value);
    const groups: number[] = [];
    do {
      groups.push(Number(rest & 127n));
      rest >>= 7n;
    } while (rest > 0n);
    for (let i = groups.length - 1; i >= 0; i--) this.byte(groups[i]! | (i === groups.length - 1 ? 0 : 128));
  }

  double(value: number): void {
    this.#at -= 8;
    this.#bytes.writeDoubleLE(value, this.#at);
  }

  bytes(value: Uint8Array): void {
    this.#at -= value.length;
    this.#bytes.set(value, this.#at);
  }

  /** A string of one character per byte. */
  latin1(value: string): void {
    this.#at -= value.length;
    (this.#bytes as unknown as Latin1Buffer).latin1Write(value, this.#at, value.length);
  }

  /** @param length `Buffer.byteLength(value)`, which the caller needed for `reserve` */
  utf8(value: string, length: number): void {
    this.#at -= length;
    this.#bytes.write(value, this.#at);
  }

  /** A copy of what has been written; the writer is empty again. */
  finish(): Buffer {
    const message = Buffer.allocUnsafe(this.length);
    this.finishInto(message, 0);
    return message;
  }

  /** The same into a buffer that has room for it. @returns the number of bytes */
  finishInto(target: Buffer, offset: number): number {
    const length = this.#bytes.copy(target, offset, this.#at);
    this.#at = this.#bytes.length;
    if (this.#bytes.length > keepBytes) {
      this.#bytes = Buffer.allocUnsafeSlow(initialBytes);
      this.#at = initialBytes;
    }
    return length;
  }

  /** Starts a message, and discards what an exception in the middle of another one left behind. */
  reset(): void {
    this.#at = this.#bytes.length;
  }
}
