/**
 * Encodes responses of transactions with many keys, in steps. Such a response is in memory as a whole until
 * the client has taken it: `limits.txn_response_bytes` bounds its size.
 */
import { limits } from '../../base/limits.ts';
import { ProtobufWriter } from '../../base/protobuf-writer.ts';
import type { KeyValue } from '../../keyspace/types.ts';
import { valueLengthOf } from '../../keyspace/version.ts';
import type { TxnResult } from '../../txn/types.ts';
import { type LargeFrame, framePrefixBytes } from './grpc-frame.ts';
import { writeKeyValue } from './key-value.ts';
import {
  type OpResult,
  writeDeleted,
  writeRangeEnd,
  writeResponseOpStart,
  writeSucceeded,
} from './kv-responses.ts';
import { type HeaderWriter, writeNestedHeader } from './response-header.ts';

/** Responses up to this size are encoded at once. */
const bytesAtOnce = 1_048_576;
/** Keys are encoded together up to this size. */
const partBytes = 65_536;

const w = new ProtobufWriter();

/** Whether the response must not be encoded at once. */
export const isLargeTxn = (result: TxnResult): boolean => exceedsBytes(result, bytesAtOnce);

/** Whether a result has more bytes than that, or more keys than are encoded in one step. */
export const exceedsBytes = (result: OpResult, bytes: number): boolean =>
  exceeds(result.type === 'txn' ? result.responses : [result], { keys: limits.step_keys, bytes });

function exceeds(responses: readonly OpResult[], left: { keys: number; bytes: number }): boolean {
  for (const result of responses) {
    if (result.type === 'txn') {
      if (exceeds(result.responses, left)) return true;
      continue;
    }
    const { kvs } = keysOf(result);
    left.keys -= kvs.length + 1;
    if (left.keys < 0) return true;
    for (const kv of kvs) left.bytes -= kv.key.length + valueLengthOf(kv);
    if (left.bytes < 0) return true;
  }
  return false;
}

/** The keys in a result, and the tag of their field. */
function keysOf(result: Exclude<OpResult, TxnResult>): { tag: number; kvs: readonly KeyValue[] } {
  if (result.type === 'range') return { tag: 0x12, kvs: result.kvs };
  if (result.type === 'delete') return { tag: 0x1a, kvs: result.prevKvs };
  return { tag: 0x12, kvs: result.prevKv === null ? [] : [result.prevKv] };
}

/** All keys in a result, those of nested transactions included. */
export function* keyValuesOf(result: OpResult): Generator<KeyValue, void> {
  if (result.type !== 'txn') yield* keysOf(result).kvs;
  else for (const response of result.responses) yield* keyValuesOf(response);
}

/** What has been written, from the end to the front as by `ProtobufWriter`, but in several buffers. */
class Parts {
  #buffers: Buffer[] = [];
  length = 0;

  /** Takes what is in the writer. That must be done before the end of a step. */
  take(): void {
    const part = w.finish();
    if (part.length === 0) return;
    this.#buffers.push(part);
    this.length += part.length;
  }

  /** The buffers since the last call, in the order in which they are sent. */
  takeField(): readonly Buffer[] {
    return this.#buffers.splice(0).reverse();
  }
}

export function* encodeLargeTxn(header: HeaderWriter, result: TxnResult): Generator<undefined, LargeFrame> {
  const parts = new Parts();
  const fields: (readonly Buffer[])[] = [];
  for (const response of result.responses.toReversed()) {
    yield* writeResponseOp(parts, response);
    fields.push(parts.takeField());
  }
  w.reset();
  writeSucceeded(w, result);
  header.write(w, result.revision);
  parts.take();
  fields.push(parts.takeField());
  return {
    length: framePrefixBytes + parts.length,
    heldBytes: parts.length,
    *fields() {
      yield* fields.reverse();
    },
  };
}

function* writeResponseOp(parts: Parts, result: OpResult): Generator<undefined, void> {
  const before = parts.length;
  w.reset();
  if (result.type === 'range') writeRangeEnd(w, result);
  if (result.type === 'txn') {
    for (const response of result.responses.toReversed()) yield* writeResponseOp(parts, response);
    writeSucceeded(w, result);
  } else {
    const { tag, kvs } = keysOf(result);
    const keysOnly = result.type === 'range' && result.keysOnly;
    for (let i = kvs.length - 1; i >= 0; i--) {
      writeKeyValue(w, tag, kvs[i]!, keysOnly);
      if (w.length < partBytes) continue;
      parts.take();
      yield;
      w.reset();
    }
  }
  if (result.type === 'delete') writeDeleted(w, result);
  writeNestedHeader(w, result.revision);
  parts.take();
  writeResponseOpStart(w, result.type, parts.length - before);
  parts.take();
}
