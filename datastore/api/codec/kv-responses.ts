/** Encodes the responses of the KV service, directly from the results of kv/txn/ to gRPC frames. */
import { ProtobufWriter } from '../../base/protobuf-writer.ts';
import type { DeleteRangeResult, PutResult, RangeResult, TxnResult } from '../../kv/txn/types.ts';
import type { HeaderWriter } from './response-header.ts';
import { writeInteger, writeKeyValue } from './key-value.ts';
import { type GrpcFrame, takeFrame } from './grpc-frame.ts';

export type OpResult = RangeResult | PutResult | DeleteRangeResult | TxnResult;

const w = new ProtobufWriter();

/** Tags of the results in a ResponseOp. */
const opTags = { range: 0x0a, put: 0x12, delete: 0x1a, txn: 0x22 } as const;

/** Room for a tag and an integer. */
const fieldBytesMax = 16;

/** Encodes the response of Range, Put, DeleteRange or Txn. */
export function encodeResult(header: HeaderWriter, result: OpResult): GrpcFrame {
  w.reset();
  writeBody(result);
  header.write(w, result.revision);
  return takeFrame(w);
}

/** Encodes a chunk of a RangeStream. Only the last has header, more and count. */
export function encodeRangeChunk(header: HeaderWriter, chunk: RangeResult, isLast: boolean): GrpcFrame {
  w.reset();
  writeBody(isLast ? chunk : { ...chunk, more: false, count: 0 });
  if (isLast) header.write(w, chunk.revision);
  writeStart(0x0a, w.length);
  return takeFrame(w);
}

/** All fields but the header, from the last to the first. */
function writeBody(result: OpResult): void {
  if (result.type === 'range') {
    const { kvs, keysOnly } = result;
    writeField(0x20, result.count);
    writeField(0x18, Number(result.more));
    for (let i = kvs.length - 1; i >= 0; i--) writeKeyValue(w, 0x12, kvs[i]!, keysOnly);
  } else if (result.type === 'put') {
    if (result.prevKv !== null) writeKeyValue(w, 0x12, result.prevKv, false);
  } else if (result.type === 'delete') {
    for (let i = result.prevKvs.length - 1; i >= 0; i--) writeKeyValue(w, 0x1a, result.prevKvs[i]!, false);
    writeField(0x10, result.deleted);
  } else {
    for (let i = result.responses.length - 1; i >= 0; i--) writeResponseOp(result.responses[i]!);
    writeField(0x10, Number(result.succeeded));
  }
}

/** `repeated ResponseOp responses = 3`. The header within it has only a revision. */
function writeResponseOp(result: OpResult): void {
  const before = w.length;
  writeBody(result);
  const afterBody = w.length;
  writeField(0x18, result.revision);
  writeStart(0x0a, w.length - afterBody);
  writeStart(opTags[result.type], w.length - before);
  writeStart(0x1a, w.length - before);
}

function writeField(tag: number, value: number): void {
  w.reserve(fieldBytesMax);
  writeInteger(w, tag, value);
}

/** Tag and length of a nested message. */
function writeStart(tag: number, length: number): void {
  w.reserve(fieldBytesMax);
  w.varint(length);
  w.byte(tag);
}
