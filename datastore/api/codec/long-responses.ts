/**
 * Responses with many or large keys. gRPC needs the length of a message before its first byte, so the keys
 * are measured first. They are encoded part by part, as the client takes them.
 */
import { errResponseTooLarge } from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';
import type { KeyValue } from '../../kv/keyspace/types.ts';
import { valueLengthOf } from '../../kv/keyspace/version.ts';
import { KeyVersion } from '../../disk/tables/key-version.ts';
import { readAhead } from '../../disk/tables/read-ahead.ts';
import type { DeleteRangeResult, RangeResult } from '../../kv/txn/types.ts';
import { type GrpcFrame, type GrpcResponse, framePrefixBytes } from './grpc-frame.ts';
import { type OpResult, encodeResult } from './kv-responses.ts';
import type { HeaderWriter } from './response-header.ts';
import { ResponsePart } from './response-part.ts';

/** A `KeyVersion` with its key and its place, as each reader gets one, and its entry in a list. */
export const COLLECTED_KEY_BYTES = 400;

/** Encodes a response in one piece. @returns a promise only if its values must wait for the disk */
export function wholeResponse(header: HeaderWriter, result: OpResult): GrpcFrame | Promise<GrpcFrame> {
  const reading = readAhead(valuesOf(result));
  return reading === undefined
    ? encodeResult(header, result)
    : reading.then(() => encodeResult(header, result));
}

const NONE: readonly KeyValue[] = [];

function valuesOf(result: OpResult): readonly KeyValue[] {
  if (result.type === 'put') return result.prevKv === null ? NONE : [result.prevKv];
  if (result.type === 'range') return result.keysOnly ? NONE : result.kvs;
  if (result.type === 'delete') return result.prevKvs;
  return result.responses.length === 1 ? valuesOf(result.responses[0]!) : result.responses.flatMap(valuesOf);
}

export function rangeResponse(header: HeaderWriter, result: RangeResult): GrpcResponse | Promise<GrpcFrame> {
  const { kvs, keysOnly } = result;
  if (endOfPart(kvs, 0, keysOnly) === kvs.length) return wholeResponse(header, result);
  return inParts(encodeResult(header, { ...result, kvs: [] }), 0x12, kvs, keysOnly);
}

export function deleteRangeResponse(
  header: HeaderWriter,
  result: DeleteRangeResult,
): GrpcResponse | Promise<GrpcFrame> {
  const { prevKvs } = result;
  if (endOfPart(prevKvs, 0, false) === prevKvs.length) return wholeResponse(header, result);
  return inParts(encodeResult(header, { ...result, prevKvs: [] }), 0x1a, prevKvs, false);
}

/** Where a part ends that begins with the key at `from`: before `bytesMax` is exceeded, but not at once. */
export function endOfPart(
  kvs: readonly KeyValue[],
  from: number,
  keysOnly: boolean,
  bytesMax: number = limits.response_part_bytes,
): number {
  const end = Math.min(kvs.length, from + limits.response_part_keys);
  for (let to = from, bytes = 0; to < end; to++) {
    bytes += kvs[to]!.key.length + (keysOnly ? 0 : valueLengthOf(kvs[to]!));
    if (bytes > bytesMax && to > from) return to;
  }
  return end;
}

/** @param head the response without its keys @param tag of their field */
function inParts(head: GrpcFrame, tag: number, kvs: readonly KeyValue[], keysOnly: boolean): GrpcResponse {
  const parts: ResponsePart[] = [];
  for (let from = 0; from < kvs.length;) {
    const to = endOfPart(kvs, from, keysOnly);
    parts.push(new ResponsePart(tag, kvs.slice(from, to), keysOnly));
    from = to;
  }
  const length = parts.reduce((sum, part) => sum + part.length, head.length);
  if (length > limits.response_bytes) throw errResponseTooLarge();
  // Clients report an error in the middle of a message only as a broken message.
  if (!keysOnly) for (const kv of kvs) if (kv instanceof KeyVersion && kv.isDamaged) kv.preload();
  head.writeUInt32BE(length - framePrefixBytes, 1);
  return {
    length,
    head,
    parts: parts.map((part) => () => part.take()),
    heldBytes: Math.max(length, kvs.length * COLLECTED_KEY_BYTES),
    readAhead: (index) => parts[index]!.readAhead(),
  };
}
