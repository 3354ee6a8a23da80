/**
 * Encodes responses with many or large keys. gRPC needs the length of a message before its first byte, so the
 * keys are measured first. They are encoded when the client takes them.
 */
import { limits } from '../../base/limits.ts';
import { errResponseTooLarge } from '../../base/errors.ts';
import { ProtobufWriter } from '../../base/protobuf-writer.ts';
import { runAtOnce } from '../../host/time-slices.ts';
import type { KeyValue } from '../../keyspace/types.ts';
import { valueLengthOf } from '../../keyspace/version.ts';
import type { DeleteRangeResult, RangeResult } from '../../txn/types.ts';
import { type LargeFrame, framePrefixBytes, messageBytesMax } from './grpc-frame.ts';
import { keyValueBuffers, keyValueLength, writeKeyValue } from './key-value.ts';
import { encodeDeleteRange, encodeRange } from './kv-responses.ts';
import type { HeaderWriter } from './response-header.ts';

/** Keys are encoded together up to this size. */
const partBytes = 65_536;
/** Values of this size and above are not copied. */
const referenceBytes = 16_384;
/** Memory that one key of a result takes. */
export const keyOverheadBytes = 8;

const w = new ProtobufWriter();

/** Whether the response must not be encoded at once. */
export function isLarge(kvs: readonly KeyValue[], keysOnly: boolean, bytesAtOnce: number): boolean {
  if (kvs.length > limits.range_keys_at_once) return true;
  let bytes = 0;
  for (const kv of kvs) bytes += kv.key.length + (keysOnly ? 0 : valueLengthOf(kv));
  return bytes > bytesAtOnce;
}

/** @returns the frame; a generator if measuring it takes long */
export function encodeLargeRange(
  header: HeaderWriter,
  result: RangeResult,
): LargeFrame | Generator<undefined, LargeFrame> {
  const { kvs, keysOnly } = result;
  const before = encodeRange(header, { ...result, kvs: [], count: 0, more: false });
  const after = encodeRange(null, { ...result, kvs: [] });
  return encode(before.subarray(framePrefixBytes), 0x12, kvs, keysOnly, after.subarray(framePrefixBytes));
}

export function encodeLargeDeleteRange(
  header: HeaderWriter,
  result: DeleteRangeResult,
): LargeFrame | Generator<undefined, LargeFrame> {
  const before = encodeDeleteRange(header, { ...result, prevKvs: [] });
  return encode(before.subarray(framePrefixBytes), 0x1a, result.prevKvs, false, Buffer.alloc(0));
}

function encode(
  before: Buffer,
  tag: number,
  kvs: readonly KeyValue[],
  keysOnly: boolean,
  after: Buffer,
): LargeFrame | Generator<undefined, LargeFrame> {
  const steps = measure(before, tag, kvs, keysOnly, after);
  return kvs.length > limits.range_keys_at_once ? steps : runAtOnce(steps);
}

function* measure(
  before: Buffer,
  tag: number,
  kvs: readonly KeyValue[],
  keysOnly: boolean,
  after: Buffer,
): Generator<undefined, LargeFrame> {
  let length = before.length + after.length;
  /** The keys at which a part ends. */
  const ends: number[] = [];
  let partLength = 0;
  for (let i = 0; i < kvs.length; i++) {
    const kv = kvs[i]!;
    const fieldLength = keyValueLength(kv, keysOnly);
    length += fieldLength;
    const referenced = isReferenced(kv, keysOnly);
    if (partLength > 0 && (referenced || partLength + fieldLength > partBytes)) {
      ends.push(i);
      partLength = 0;
    }
    if (referenced) ends.push(i + 1);
    else partLength += fieldLength;
    if (i % limits.step_keys === limits.step_keys - 1) yield;
  }
  if (partLength > 0) ends.push(kvs.length);
  if (length > messageBytesMax) throw errResponseTooLarge();
  return {
    length: framePrefixBytes + length,
    heldBytes: keyOverheadBytes * kvs.length,
    *fields() {
      yield [before];
      yield* keyValues(tag, kvs, keysOnly, ends);
      if (after.length > 0) yield [after];
    },
  };
}

/** The value is sent without a copy. */
const isReferenced = (kv: KeyValue, keysOnly: boolean): boolean =>
  !keysOnly && valueLengthOf(kv) >= referenceBytes;

function* keyValues(
  tag: number,
  kvs: readonly KeyValue[],
  keysOnly: boolean,
  ends: readonly number[],
): Generator<readonly Buffer[]> {
  let from = 0;
  for (const to of ends) {
    if (isReferenced(kvs[from]!, keysOnly)) yield keyValueBuffers(w, tag, kvs[from]!);
    else {
      w.reset();
      for (let i = to - 1; i >= from; i--) writeKeyValue(w, tag, kvs[i]!, keysOnly);
      yield [w.finish()];
    }
    from = to;
  }
}
