import { varuintLength } from '../../base/bytes.ts';
import type { KeyValue } from '../../kv/keyspace/types.ts';
import { valueLengthOf } from '../../kv/keyspace/version.ts';
import type { ProtobufWriter } from '../../base/protobuf-writer.ts';

/** Longest encoding of a KeyValue without its key and value. */
const otherFieldsBytesMax = 80;

/**
 * Writes a mvccpb.KeyValue as a field.
 * @param tag the field's tag, one byte
 * @param keysOnly omits value and lease, as etcd 3.7 does
 * @param value that of `kv`, if the caller has read it already
 */
export function writeKeyValue(
  w: ProtobufWriter,
  tag: number,
  kv: KeyValue,
  keysOnly: boolean,
  value: Uint8Array | null = keysOnly ? null : kv.value,
): void {
  w.reserve(otherFieldsBytesMax + kv.key.length + (value?.length ?? 0));
  const before = w.length;
  if (!keysOnly && kv.lease !== 0n) {
    w.varintBig(kv.lease);
    w.byte(0x30);
  }
  if (value !== null && value.length > 0) {
    w.bytes(value);
    w.varint(value.length);
    w.byte(0x2a);
  }
  writeInteger(w, 0x20, kv.version);
  writeInteger(w, 0x18, kv.modRevision);
  writeInteger(w, 0x10, kv.createRevision);
  if (kv.key.length > 0) {
    w.latin1(kv.key);
    w.varint(kv.key.length);
    w.byte(0x0a);
  }
  w.varint(w.length - before);
  w.byte(tag);
}

/** Writes a field that is omitted if it is zero. The caller has reserved room. @param tag one byte */
export function writeInteger(w: ProtobufWriter, tag: number, value: number): void {
  if (value === 0) return;
  w.varint(value);
  w.byte(tag);
}

const integerBytes = (value: number): number => (value === 0 ? 0 : 1 + varuintLength(value));
const textBytes = (length: number): number => (length === 0 ? 0 : 1 + varuintLength(length) + length);

/** The length of the fields that `writeKeyValue` writes for these keys. */
export const keyValuesLength = (kvs: readonly KeyValue[], keysOnly: boolean): number =>
  kvs.reduce((sum, kv) => sum + keyValueLength(kv, keysOnly), 0);

function keyValueLength(kv: KeyValue, keysOnly: boolean): number {
  let length =
    integerBytes(kv.version) +
    integerBytes(kv.modRevision) +
    integerBytes(kv.createRevision) +
    textBytes(kv.key.length);
  if (!keysOnly) length += textBytes(valueLengthOf(kv)) + (kv.lease === 0n ? 0 : 1 + bigLength(kv.lease));
  return 1 + varuintLength(length) + length;
}

function bigLength(value: bigint): number {
  let length = 1;
  for (let rest = BigInt.asUintN(64, value) >> 7n; rest > 0n; rest >>= 7n) length++;
  return length;
}
