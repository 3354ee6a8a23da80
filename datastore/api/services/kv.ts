/** The KV service. Its messages are the most frequent, and have codecs of their own (codec/). */
import {
  Code,
  EtcdError,
  errEmptyKey,
  errInvalidSortOption,
  errRequestTooLarge,
  errTimeout,
} from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';
import { readAhead } from '../../disk/tables/read-ahead.ts';
import {
  type RangeRequest,
  type RangeResult,
  SortOrder,
  SortTarget,
  type TxnRequest,
} from '../../kv/txn/types.ts';
import { recheckOf } from '../authorization/guard.ts';
import { keyValuesLength } from '../codec/key-value.ts';
import { decodeDeleteRange, decodePut, decodeRange, decodeTxn } from '../codec/kv-requests.ts';
import { encodeRangeChunk } from '../codec/kv-responses.ts';
import { deleteRangeResponse, endOfPart, rangeResponse, wholeResponse } from '../codec/long-responses.ts';
import { type ServiceContext, headerOf } from '../context.ts';
import { CompactionRequest, CompactionResponse } from '../generated/etcdserverpb/rpc.ts';
import type { Method, RpcCall, StreamCall, UnaryHandler } from '../grpc/types.ts';
import { collecting, drained, toSafeInteger, unary } from './rpc.ts';

const service = 'etcdserverpb.KV';

/** What etcd's Raft log adds to a request. etcd compares the sum with --max-request-bytes. */
const raftOverheadBytes = 18;

export function kvService(context: ServiceContext): Method[] {
  const { kv, header, requestBytesMax } = context;
  const isTooLarge = (bytes: Buffer): boolean => bytes.length + raftOverheadBytes > requestBytesMax;

  const range: UnaryHandler = (bytes, call) => {
    const result = kv.read(decodeRange(bytes), recheckOf(context, call, bytes), collecting(call));
    if (!(result instanceof Promise)) return rangeResponse(header, result);
    return result.then((read) => rangeResponse(header, ifWanted(call, read, false)));
  };

  const put: UnaryHandler = (bytes, call) => {
    const request = decodePut(bytes);
    if (isTooLarge(bytes)) throw errRequestTooLarge();
    return kv
      .put(request, recheckOf(context, call, bytes))
      .then((result) => wholeResponse(header, ifWanted(call, result, true)));
  };

  const deleteRange: UnaryHandler = (bytes, call) => {
    const request = decodeDeleteRange(bytes);
    if (isTooLarge(bytes)) throw errRequestTooLarge();
    return kv
      .deleteRange(request, recheckOf(context, call, bytes), request.prevKv ? collecting(call) : undefined)
      .then((result) => deleteRangeResponse(header, ifWanted(call, result, true)));
  };

  const txn: UnaryHandler = (bytes, call) => {
    const request = decodeTxn(bytes, context.txnOps);
    const isWrite = writes(request);
    // In etcd, transactions that only read do not enter the Raft log, so their size is not limited.
    if (isWrite && isTooLarge(bytes)) throw errRequestTooLarge();
    return kv
      .txn(request, recheckOf(context, call, bytes), collecting(call))
      .then((result) => wholeResponse(header, ifWanted(call, result, isWrite)));
  };

  const compact = async ({ revision, physical }: CompactionRequest) => {
    const done = await kv.compact(toSafeInteger(revision), physical);
    return { header: headerOf(context, done.revision) };
  };

  const rangeStream = async (bytes: Buffer, call: StreamCall): Promise<void> => {
    const request = decodeRange(bytes);
    checkRangeStream(request);
    const result = await kv.read(request, recheckOf(context, call, bytes), collecting(call));
    if (call.beforeAnswer !== undefined) await call.beforeAnswer();
    await sendChunks(context, result, call);
  };

  return [
    { service, name: 'Range', type: 'unary', handle: range },
    { service, name: 'RangeStream', type: 'server_stream', handle: rangeStream },
    { service, name: 'Put', type: 'unary', handle: put },
    { service, name: 'DeleteRange', type: 'unary', handle: deleteRange },
    { service, name: 'Txn', type: 'unary', handle: txn },
    unary(service, 'Compact', CompactionRequest, CompactionResponse, compact),
  ];
}

/**
 * Returns the result of a request that has waited, if it is still to be encoded. Thousands can end in the
 * same turn, so a read must be admitted again. A write has had its effect, and is answered.
 */
function ifWanted<R>(call: RpcCall, result: R, isWrite: boolean): R {
  if (call.ended) throw errTimeout();
  if (!isWrite) call.memory.admit();
  return result;
}

function writes({ success, failure }: TxnRequest): boolean {
  return [success, failure].some((ops) =>
    ops.some((op) => (op.type === 'txn' ? writes(op.request) : op.type === 'put' || op.type === 'delete')),
  );
}

/** As etcd 3.7 (v3rpc/key.go, checkRangeStreamRequest). */
function checkRangeStream(request: RangeRequest): void {
  const { range, sortOrder, sortTarget } = request;
  if (range.start === '') throw errEmptyKey();
  if (sortOrder < 0 || sortOrder > SortOrder.DESCEND || sortTarget < 0 || sortTarget > SortTarget.VALUE)
    throw errInvalidSortOption();
  if (sortOrder === SortOrder.DESCEND || (sortOrder === SortOrder.ASCEND && sortTarget !== SortTarget.KEY))
    throw new EtcdError(Code.UNIMPLEMENTED, 'RangeStream does not support custom sort orders');
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  if ([minModRevision, maxModRevision, minCreateRevision, maxCreateRevision].some((each) => each !== 0))
    throw new EtcdError(Code.UNIMPLEMENTED, 'RangeStream does not support revision filters');
}

/**
 * Sends a range in chunks, each when the client has taken the one before. Only the last has header, more and
 * count. If the range is sorted by something other than the key, etcd sorts each chunk separately, and so
 * omits keys or repeats them. Here the whole range is sorted, as by Range.
 */
async function sendChunks(
  { header, requestBytesMax }: ServiceContext,
  result: RangeResult,
  call: StreamCall,
): Promise<void> {
  const { kvs, keysOnly } = result;
  if (endOfPart(kvs, 0, keysOnly) < kvs.length)
    call.onEnded(call.memory.reserve(keyValuesLength(kvs, keysOnly), true));
  // As in etcd, chunks begin with 10 keys and approach --max-request-bytes (adjustChunkLimit).
  for (let from = 0, keys = 10; !call.ended; await drained(call)) {
    const to = Math.min(from + keys, endOfPart(kvs, from, keysOnly, limits.range_chunk_bytes));
    const chunk = kvs.slice(from, to);
    const reading = keysOnly ? undefined : readAhead(chunk);
    if (reading !== undefined) await reading;
    const frame = encodeRangeChunk(header, { ...result, kvs: chunk }, to === kvs.length);
    call.send(frame);
    if (to === kvs.length) return call.end();
    if (frame.length < requestBytesMax / 2) keys = Math.min(2 * keys, limits.response_part_keys);
    else if (frame.length > requestBytesMax * 2) keys = Math.max(1, Math.floor(keys / 2));
    from = to;
  }
}
