/**
 * Reads the protobuf of a request, directly to numbers and latin1 strings. 64-bit integers are clamped to
 * ±(2^53 − 1): an absurdly high revision then gets etcd's error for a future revision.
 */
import { Code, EtcdError } from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';

/** Deepest nesting of messages. */
const depthMax = 200;

/** The request is not valid protobuf. grpc-go's text. */
export const errMalformed = () =>
  new EtcdError(
    Code.INTERNAL,
    'grpc: error unmarshalling request: proto: cannot parse invalid wire-format data',
  );

/**
 * The request has an unknown field. To ignore it could mean to do something else than the client asked for.
 */
export const errUnknownField = (message: string, number: number) =>
  new EtcdError(
    Code.INVALID_ARGUMENT,
    `etcdserver: field ${number} of ${message} is not supported by this server`,
  );

export const errTooManyFields = () =>
  new EtcdError(Code.INVALID_ARGUMENT, 'etcdserver: request has too many fields');

/** Faster than `toString('latin1')`, but missing in the types of Node. */
interface Latin1Slice {
  latin1Slice(start: number, end: number): string;
}

export class RequestReader {
  readonly bytes: Buffer;
  pos = 0;
  /** Where the current message ends. */
  end: number;
  /** Compares and operations of a transaction, each counted once for every transaction that it is in. */
  operations = 0;
  #depth = 0;
  #fields = 0;

  /** Multiplies the limits of fields and operations. */
  readonly scale: number;

  constructor(bytes: Buffer, scale = 1) {
    this.scale = scale;
    this.bytes = bytes;
    this.end = bytes.length;
  }

  /** The tag of the next field (number × 8 + wire type); 0 at the end of the message. */
  tag(): number {
    if (this.pos >= this.end) return 0;
    if (++this.#fields > this.scale * limits.request_fields) throw errTooManyFields();
    const tag = this.uint32();
    if (tag < 8) throw errMalformed();
    return tag;
  }

  /** A varint below 2^32. */
  uint32(): number {
    const { bytes } = this;
    let value = 0;
    for (let shift = 0; shift < 35; shift += 7) {
      const byte = this.#next(bytes);
      value += (byte & 127) * 2 ** shift;
      if (byte < 128) {
        if (value > 0xffffffff) throw errMalformed();
        return value;
      }
    }
    throw errMalformed();
  }

  /** An int64, clamped to the safe integers. */
  int64(): number {
    const { bytes } = this;
    let value = 0;
    let scale = 1;
    for (let i = 0; i < 10; i++) {
      const byte = this.#next(bytes);
      // The tenth byte holds bit 63, the sign.
      if (i === 9)
        return byte & 1
          ? Math.max(Number(this.#exact(this.pos - 10)), Number.MIN_SAFE_INTEGER)
          : Number.MAX_SAFE_INTEGER;
      value += (byte & 127) * scale;
      if (byte < 128) return value > Number.MAX_SAFE_INTEGER ? Number.MAX_SAFE_INTEGER : value;
      scale *= 128;
    }
    throw errMalformed();
  }

  int64Big(): bigint {
    const { bytes } = this;
    const start = this.pos;
    const first = this.#next(bytes);
    if (first < 128) return BigInt(first);
    while (this.#next(bytes) >= 128) if (this.pos - start >= 10) throw errMalformed();
    return this.#exact(start);
  }

  bool(): boolean {
    const start = this.pos;
    let set = false;
    for (;;) {
      const byte = this.#next(this.bytes);
      if ((byte & 127) !== 0) set = true;
      if (byte < 128) return set;
      if (this.pos - start >= 10) throw errMalformed();
    }
  }

  /** Bytes, as a view of the request. */
  view(): Buffer {
    const length = this.uint32();
    const start = this.pos;
    if (length > this.end - start) throw errMalformed();
    this.pos = start + length;
    return this.bytes.subarray(start, this.pos);
  }

  /** Bytes, as a string with one character for each. */
  latin1(): string {
    const length = this.uint32();
    const start = this.pos;
    if (length > this.end - start) throw errMalformed();
    this.pos = start + length;
    return length === 0 ? '' : (this.bytes as unknown as Latin1Slice).latin1Slice(start, this.pos);
  }

  /** How many messages the current one is in. */
  get depth(): number {
    return this.#depth;
  }

  /** Begins a nested message. Returns the end of the outer one, for `leave`. */
  enter(): number {
    const length = this.uint32();
    const outer = this.end;
    if (length > outer - this.pos) throw errMalformed();
    if (++this.#depth > depthMax) throw errMalformed();
    this.end = this.pos + length;
    return outer;
  }

  leave(outer: number): void {
    this.#depth--;
    this.end = outer;
  }

  #next(bytes: Buffer): number {
    if (this.pos >= this.end) throw errMalformed();
    return bytes[this.pos++]!;
  }

  #exact(start: number): bigint {
    let value = 0n;
    for (let i = this.pos - 1; i >= start; i--) value = (value << 7n) | BigInt(this.bytes[i]! & 127);
    return BigInt.asIntN(64, value);
  }
}
