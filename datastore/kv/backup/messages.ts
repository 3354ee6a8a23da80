/**
 * The protobuf messages in etcd's database: mvccpb.KeyValue and leasepb.Lease. A writer needs their lengths
 * before their contents, and writes them in place.
 */
import { Buffer } from 'node:buffer';
import { MalformedError, varuintLength } from '../../base/bytes.ts';
import type { KeyValue } from '../keyspace/types.ts';
import { valueLengthOf } from '../keyspace/version.ts';

export interface BackupLease {
  readonly id: bigint;
  /** The granted TTL in seconds. */
  readonly ttl: number;
}

/** Tags of the fields. */
const Field = { key: 0x0a, create: 0x10, mod: 0x18, version: 0x20, value: 0x2a, lease: 0x30 } as const;
const LeaseField = { id: 0x08, ttl: 0x10 } as const;

const SAFE_MAX = BigInt(Number.MAX_SAFE_INTEGER);
/** A negative int64 takes ten bytes. */
const int64Length = (value: bigint): number => {
  if (value >= 0n && value <= SAFE_MAX) return varuintLength(Number(value));
  return value < 0n ? 10 : value < 1n << 56n ? 8 : 9;
};

const fieldBytes = (value: number): number => (value === 0 ? 0 : 1 + varuintLength(value));
const textBytes = (length: number): number => (length === 0 ? 0 : 1 + varuintLength(length) + length);

export const keyValueBytes = (kv: KeyValue): number =>
  textBytes(kv.key.length) +
  fieldBytes(kv.createRevision) +
  fieldBytes(kv.modRevision) +
  fieldBytes(kv.version) +
  textBytes(valueLengthOf(kv)) +
  (kv.lease === 0n ? 0 : 1 + int64Length(kv.lease));

/** Writes `keyValueBytes(kv)` bytes. */
export function writeKeyValue(into: Buffer, at: number, kv: KeyValue): void {
  if (kv.key.length > 0) {
    at = writeVaruint(into, at, Field.key, kv.key.length);
    at += into.write(kv.key, at, 'latin1');
  }
  if (kv.createRevision > 0) at = writeVaruint(into, at, Field.create, kv.createRevision);
  if (kv.modRevision > 0) at = writeVaruint(into, at, Field.mod, kv.modRevision);
  if (kv.version > 0) at = writeVaruint(into, at, Field.version, kv.version);
  const { value } = kv;
  if (value.length > 0) {
    at = writeVaruint(into, at, Field.value, value.length);
    into.set(value, at);
    at += value.length;
  }
  if (kv.lease !== 0n) writeInt64(into, at, Field.lease, kv.lease);
}

export const leaseBytes = ({ id, ttl }: BackupLease): number => 1 + int64Length(id) + fieldBytes(ttl);

/** Writes `leaseBytes(lease)` bytes. */
export function writeLease(into: Buffer, at: number, { id, ttl }: BackupLease): void {
  at = writeInt64(into, at, LeaseField.id, id);
  if (ttl > 0) writeVaruint(into, at, LeaseField.ttl, ttl);
}

function writeVaruint(into: Buffer, at: number, tag: number, value: number): number {
  into[at++] = tag;
  while (value >= 0x8000_0000) {
    into[at++] = (value % 128) | 128;
    value = Math.floor(value / 128);
  }
  while (value >= 128) {
    into[at++] = (value & 127) | 128;
    value >>>= 7;
  }
  into[at++] = value;
  return at;
}

function writeInt64(into: Buffer, at: number, tag: number, value: bigint): number {
  if (value >= 0n && value <= SAFE_MAX) return writeVaruint(into, at, tag, Number(value));
  into[at++] = tag;
  let rest = BigInt.asUintN(64, value);
  for (; rest >= 128n; rest >>= 7n) into[at++] = Number(rest & 127n) | 128;
  into[at++] = Number(rest);
  return at;
}

/** The key of an encoded KeyValue, as a view. Cheaper than `readKeyValue`. */
export function readKey(bytes: Buffer): Buffer {
  // etcd writes the fields in order.
  if (bytes[0] !== Field.key) return Buffer.from(readKeyValue(bytes).key, 'latin1');
  return new ProtobufReader(bytes, 1).text();
}

/** The value is a view of `bytes`. @throws MalformedError */
export function readKeyValue(bytes: Buffer): KeyValue {
  const kv = {
    key: '',
    createRevision: 0,
    modRevision: 0,
    version: 0,
    lease: 0n,
    value: bytes.subarray(0, 0),
  };
  const reader = new ProtobufReader(bytes, 0);
  while (!reader.atEnd) {
    const tag = reader.number();
    // `readKey` takes the first one.
    if (tag === Field.key && kv.key !== '') throw new MalformedError('entry with two keys');
    if (tag === Field.key) kv.key = reader.text().toString('latin1');
    else if (tag === Field.create) kv.createRevision = reader.number();
    else if (tag === Field.mod) kv.modRevision = reader.number();
    else if (tag === Field.version) kv.version = reader.number();
    else if (tag === Field.value) kv.value = reader.text();
    else if (tag === Field.lease) kv.lease = reader.int64();
    else reader.skip(tag);
  }
  return kv;
}

/** @throws MalformedError */
export function readLease(bytes: Buffer): BackupLease {
  const lease = { id: 0n, ttl: 0 };
  const reader = new ProtobufReader(bytes, 0);
  while (!reader.atEnd) {
    const tag = reader.number();
    if (tag === LeaseField.id) lease.id = reader.int64();
    else if (tag === LeaseField.ttl) lease.ttl = reader.number();
    else reader.skip(tag);
  }
  return lease;
}

/** Reads the fields of a message one after another. */
export class ProtobufReader {
  readonly #bytes: Buffer;
  #at: number;

  constructor(bytes: Buffer, at: number) {
    this.#bytes = bytes;
    this.#at = at;
  }

  get atEnd(): boolean {
    return this.#at >= this.#bytes.length;
  }

  number(): number {
    let value = 0;
    for (let scale = 1; scale < 2 ** 56; scale *= 128) {
      const byte = this.#byte();
      value += (byte & 127) * scale;
      if (byte < 128 && value <= Number.MAX_SAFE_INTEGER) return value;
    }
    throw new MalformedError('integer above 2^53');
  }

  int64(): bigint {
    let value = 0n;
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const byte = this.#byte();
      value |= BigInt(byte & 127) << shift;
      if (byte < 128) return BigInt.asIntN(64, value);
    }
    throw new MalformedError('integer above 2^64');
  }

  text(): Buffer {
    const length = this.number();
    const start = this.#at;
    this.#at += length;
    if (this.#at > this.#bytes.length) throw new MalformedError(`field of ${length} bytes`);
    return this.#bytes.subarray(start, this.#at);
  }

  /** Skips a field that is not known here. */
  skip(tag: number): void {
    const type = tag & 7;
    if (type === 0) this.int64();
    else if (type === 2) this.text();
    else if (type === 1) this.#at += 8;
    else if (type === 5) this.#at += 4;
    else throw new MalformedError(`protobuf field of type ${type}`);
  }

  #byte(): number {
    const byte = this.#bytes[this.#at++];
    if (byte === undefined) throw new MalformedError('protobuf message ends early');
    return byte;
  }
}
