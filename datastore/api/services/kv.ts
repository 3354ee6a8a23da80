/**
 * The KV service. Its requests and responses have codecs of their own (codec/), as they are the most
 * frequent.
 */
import {
  Code,
  errClientMemory,
  EtcdError,
  errEmptyKey,
  errInvalidSortOption,
  errRequestTooLarge,
} from '../../base/errors.ts';
import {
  type RangeRequest,
  type RangeResult,
  type Recheck,
  type RequestOp,
  SortOrder,
  SortTarget,
  type TxnRequest,
} from '../../txn/types.ts';
import { checkRequest } from '../authorization/guard.ts';
import type { ServiceContext } from '../context.ts';
import { CompactionRequest } from '../generated/etcdserverpb/rpc.ts';
import {
  encodeDeleteRange,
  encodeHeaderOnly,
  encodePut,
  encodeRange,
  encodeTxn,
} from '../codec/kv-responses.ts';
import type { GrpcResponse, LargeFrame } from '../codec/grpc-frame.ts';
import { encodeLargeDeleteRange, encodeLargeRange, isLarge } from '../codec/large-responses.ts';
import { encodeLargeTxn, isLargeTxn } from '../codec/large-txn.ts';
import { decodeDeleteRange, decodePut, decodeRange, decodeTxn } from '../codec/kv-requests.ts';
import type { Method, RpcCall, StreamCall } from '../grpc/types.ts';
import { streamRange } from './range-stream.ts';
import { decodeRequest, toSafeInteger } from './rpc.ts';

/** What etcd's Raft log adds to a request. etcd compares the sum with --max-request-bytes. */
const raftOverheadBytes = 18;

const service = 'etcdserverpb.KV';

export function kvService(context: ServiceContext): Method[] {
  const { kv, header, requestBytesMax, slices, memory } = context;
  const inSlices = (
    frame: LargeFrame | Generator<undefined, LargeFrame>,
  ): LargeFrame | Promise<LargeFrame> => ('next' in frame ? slices.run(frame) : frame);
  const respond = (result: RangeResult, call: RpcCall): GrpcResponse | Promise<GrpcResponse> => {
    if (!isLarge(result.kvs, result.keysOnly, memory.responseBytesAtOnce)) return encodeRange(header, result);
    if (call.memory.full) throw errClientMemory();
    return inSlices(encodeLargeRange(header, result));
  };
  const recheck =
    (call: RpcCall, bytes: Buffer): Recheck =>
    () =>
      checkRequest(context, call, bytes);
  const tooLarge = (bytes: Buffer) => bytes.length + raftOverheadBytes > requestBytesMax;
  return [
    {
      service,
      name: 'Range',
      type: 'unary',
      handle: (bytes, call) => {
        const result = kv.read(decodeRange(bytes), recheck(call, bytes));
        return result instanceof Promise ? result.then((read) => respond(read, call)) : respond(result, call);
      },
    },
    {
      service,
      name: 'RangeStream',
      type: 'server_stream',
      handle: (bytes, call) => rangeStream(context, decodeRange(bytes), call, recheck(call, bytes)),
    },
    {
      service,
      name: 'Put',
      type: 'unary',
      handle: (bytes, call) => {
        const request = decodePut(bytes);
        if (tooLarge(bytes)) throw errRequestTooLarge();
        return kv.put(request, recheck(call, bytes)).then((result) => encodePut(header, result));
      },
    },
    {
      service,
      name: 'DeleteRange',
      type: 'unary',
      handle: (bytes, call) => {
        const request = decodeDeleteRange(bytes);
        if (tooLarge(bytes)) throw errRequestTooLarge();
        return kv
          .deleteRange(request, recheck(call, bytes))
          .then((result) =>
            isLarge(result.prevKvs, false, memory.responseBytesAtOnce)
              ? inSlices(encodeLargeDeleteRange(header, result))
              : encodeDeleteRange(header, result),
          );
      },
    },
    {
      service,
      name: 'Txn',
      type: 'unary',
      handle: (bytes, call) => {
        const request = decodeTxn(bytes);
        // In etcd, transactions that only read do not enter the Raft log, so their size is not limited.
        if (tooLarge(bytes) && writes(request)) throw errRequestTooLarge();
        return kv
          .txn(request, recheck(call, bytes))
          .then((result): GrpcResponse | Promise<GrpcResponse> =>
            isLargeTxn(result) ? slices.run(encodeLargeTxn(header, result)) : encodeTxn(header, result),
          );
      },
    },
    {
      service,
      name: 'Compact',
      type: 'unary',
      handle: async (bytes) => {
        const { revision, physical } = decodeRequest(CompactionRequest, 'CompactionRequest', bytes);
        const done = await kv.compact(toSafeInteger(revision), physical);
        return encodeHeaderOnly(header, done.revision);
      },
    },
  ];
}

function writes({ success, failure }: TxnRequest): boolean {
  const op = (each: RequestOp): boolean =>
    each.type === 'put' || each.type === 'delete' || (each.type === 'txn' && writes(each.request));
  return success.some(op) || failure.some(op);
}

/** Checks the request as etcd 3.7 does (v3rpc/key.go, checkRangeStreamRequest), then streams the range. */
function rangeStream(
  context: ServiceContext,
  request: RangeRequest,
  call: StreamCall,
  recheck: Recheck,
): void {
  if (request.range.start === '') throw errEmptyKey();
  const { sortOrder, sortTarget } = request;
  if (sortOrder < 0 || sortOrder > SortOrder.DESCEND || sortTarget < 0 || sortTarget > SortTarget.VALUE)
    throw errInvalidSortOption();
  if (sortOrder === SortOrder.DESCEND || (sortOrder === SortOrder.ASCEND && sortTarget !== SortTarget.KEY))
    throw new EtcdError(Code.UNIMPLEMENTED, 'RangeStream does not support custom sort orders');
  if (
    request.minModRevision !== 0 ||
    request.maxModRevision !== 0 ||
    request.minCreateRevision !== 0 ||
    request.maxCreateRevision !== 0
  ) {
    throw new EtcdError(Code.UNIMPLEMENTED, 'RangeStream does not support revision filters');
  }
  void streamRange(context, request, call, recheck).catch((error: unknown) => call.end(error));
}
