/** Protobuf's wire format: a reader that checks every bound, and what the codec writes of a message. */
import { varintBytesMax, type ProtobufWriter } from '../../base/protobuf-writer.ts';
import { MalformedObject } from './errors.ts';

export const VARINT = 0;
export const FIXED64 = 1;
export const BYTES = 2;
export const FIXED32 = 5;

export class WireReader {
  /** Of the current field. */
  number = 0;
  wireType = 0;
  readonly #data: Uint8Array;
  #at = 0;
  /** Where the current field begins. */
  #start = 0;

  constructor(data: Uint8Array) {
    this.#data = data;
  }

  /** Reads the tag of the next field; false at the end. Its value must be read before the next call. */
  next(): boolean {
    if (this.#at >= this.#data.length) return false;
    this.#start = this.#at;
    const tag = this.#small();
    this.number = Math.floor(tag / 8);
    this.wireType = tag % 8;
    if (this.number === 0) throw new MalformedObject('field number 0');
    return true;
  }

  /** A tag or a length, which are small. */
  #small(): number {
    let value = 0;
    let scale = 1;
    for (let i = 0; i < 7; i++) {
      const byte = this.#data[this.#at++];
      if (byte === undefined) throw new MalformedObject('truncated');
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
      scale *= 128;
    }
    throw new MalformedObject('tag or length too large');
  }

  /** A signed 64-bit varint as decimal text. */
  integer(): string {
    this.#expect(VARINT);
    return this.#integer();
  }

  #integer(): string {
    const from = this.#at;
    let value = 0;
    let scale = 1;
    for (let i = 0; i < 7; i++) {
      const byte = this.#data[this.#at++];
      if (byte === undefined) throw new MalformedObject('truncated');
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return String(value);
      scale *= 128;
    }
    this.#at = from;
    let large = 0n;
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const byte = this.#data[this.#at++];
      if (byte === undefined) throw new MalformedObject('truncated');
      large |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return BigInt.asIntN(64, large).toString();
    }
    throw new MalformedObject('varint longer than 10 bytes');
  }

  double(): number {
    this.#expect(FIXED64);
    const at = this.#advance(8);
    return new DataView(this.#data.buffer, this.#data.byteOffset + at, 8).getFloat64(0, true);
  }

  /** A view of the content of a string, bytes or message. */
  bytes(): Uint8Array {
    this.#expect(BYTES);
    const length = this.#small();
    const at = this.#advance(length);
    return this.#data.subarray(at, at + length);
  }

  /** The integers of a repeated field: all of them if it is packed, else only this one. */
  *integers(): Generator<string> {
    if (this.wireType !== BYTES) return yield this.integer();
    const packed = new WireReader(this.bytes());
    while (packed.#at < packed.#data.length) yield packed.#integer();
  }

  /** Skips the field; its bytes with the tag. */
  skip(): Uint8Array {
    this.#skipValue();
    return this.#data.subarray(this.#start, this.#at);
  }

  /** Skips the field and its occurrences that follow at once; their bytes with the tags. */
  skipAll(): Uint8Array {
    const tag = this.number * 8 + this.wireType;
    let end;
    do {
      this.#skipValue();
      end = this.#at;
    } while (end < this.#data.length && this.#small() === tag);
    this.#at = end;
    return this.#data.subarray(this.#start, end);
  }

  #skipValue(): void {
    if (this.wireType === VARINT) this.#skipVarint();
    else if (this.wireType === FIXED64) this.#advance(8);
    else if (this.wireType === FIXED32) this.#advance(4);
    else {
      this.#expect(BYTES);
      this.#advance(this.#small());
    }
  }

  #skipVarint(): void {
    for (let i = 0; i < 10; i++) {
      const byte = this.#data[this.#at++];
      if (byte === undefined) throw new MalformedObject('truncated');
      if (byte < 0x80) return;
    }
    throw new MalformedObject('varint longer than 10 bytes');
  }

  #advance(length: number): number {
    const at = this.#at;
    if (length > this.#data.length - at) throw new MalformedObject('truncated');
    this.#at += length;
    return at;
  }

  #expect(wireType: number): void {
    if (this.wireType !== wireType)
      throw new MalformedObject(`field ${this.number} has wire type ${this.wireType} instead of ${wireType}`);
  }
}

// The writer works from the end to the front: the value of a field is written before its tag.

export function writeTag(out: ProtobufWriter, field: number, wireType: number): void {
  out.reserve(varintBytesMax);
  out.varint(field * 8 + wireType);
}

export function writeBool(out: ProtobufWriter, field: number, value: boolean): void {
  out.reserve(1);
  out.byte(value ? 1 : 0);
  writeTag(out, field, VARINT);
}

/** @param text decimal text of a signed 64-bit integer; any other text counts as 0 */
export function writeInteger(out: ProtobufWriter, field: number, text: string): void {
  out.reserve(10);
  const value = Number(text);
  if (Number.isSafeInteger(value) && value >= 0) out.varint(value);
  else out.varintBig(bigIntOf(text));
  writeTag(out, field, VARINT);
}

function bigIntOf(text: string): bigint {
  try {
    return BigInt(text);
  } catch {
    return 0n;
  }
}

export function writeDouble(out: ProtobufWriter, field: number, value: number): void {
  out.reserve(8);
  out.double(value);
  writeTag(out, field, FIXED64);
}

/** Bytes without tag and length. */
export function writeRaw(out: ProtobufWriter, bytes: Uint8Array): void {
  out.reserve(bytes.length);
  out.bytes(bytes);
}

/** Text without tag and length. */
export function writeText(out: ProtobufWriter, text: string): void {
  const length = Buffer.byteLength(text);
  out.reserve(length);
  out.utf8(text, length);
}

/**
 * Completes a string, bytes or message field with its length and tag.
 * @param before the length of the output before the content of the field was written
 */
export function writePrefix(out: ProtobufWriter, field: number, before: number): void {
  out.reserve(varintBytesMax);
  out.varint(out.length - before);
  writeTag(out, field, BYTES);
}
