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
  errTimeout,
} from '../../base/errors.ts';
import type { KeyValue } from '../../keyspace/types.ts';
import {
  type RangeRequest,
  type RangeResult,
  type Recheck,
  type RequestOp,
  SortOrder,
  SortTarget,
  type TxnRequest,
  type TxnResult,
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
  type OpResult,
} from '../codec/kv-responses.ts';
import type { GrpcFrame, GrpcResponse, LargeFrame } from '../codec/grpc-frame.ts';
import {
  encodeLargeDeleteRange,
  encodeLargeRange,
  isLarge,
  keyOverheadBytes,
} from '../codec/large-responses.ts';
import { encodeLargeTxn, isLargeTxn } from '../codec/large-txn.ts';
import { decodeDeleteRange, decodePut, decodeRange, decodeTxn } from '../codec/kv-requests.ts';
import type { HeaderWriter } from '../codec/response-header.ts';
import type { Method, RpcCall, StreamCall } from '../grpc/types.ts';
import { countingKeys, holdingResult, holdUntilEnd, readRevision } from './held-memory.ts';
import { streamRange } from './range-stream.ts';
import { ResponseEncoder } from './response-encoder.ts';
import { decodeRequest, toSafeInteger } from './rpc.ts';
import { SerialJobs } from '../serial-jobs.ts';

/** What etcd's Raft log adds to a request. etcd compares the sum with --max-request-bytes. */
const raftOverheadBytes = 18;

const service = 'etcdserverpb.KV';

export function kvService(context: ServiceContext): Method[] {
  const { kv, header, requestBytesMax, slices, memory } = context;
  /** @param revision see `Kv.holdResult` */
  const inSlices = (
    call: RpcCall,
    frame: LargeFrame | Generator<undefined, LargeFrame>,
    kvs: readonly KeyValue[],
    revision: number,
  ): LargeFrame | Promise<LargeFrame> => {
    const holding = (measured: LargeFrame): LargeFrame => ({
      ...measured,
      holdData: (onHeld) => kv.holdResult(kvs, onHeld, revision),
    });
    if (!('next' in frame)) return holding(frame);
    // The size of the response is computed in slices, which takes long if thousands of others share them.
    call.onEnded(kv.holdResult(kvs, (bytes) => call.memory.add(bytes), revision));
    const next = () => {
      if (call.ended) throw errTimeout();
      return frame.next();
    };
    return slices.run({ next }).then(holding);
  };
  const encoder = new ResponseEncoder(kv, slices);
  const encodeAtOnce = <R extends OpResult>(
    call: RpcCall,
    result: R,
    encode: (header: HeaderWriter, result: R) => GrpcFrame,
  ) => encoder.encode(call, result, () => encode(header, result));
  const largeTxns = new SerialJobs();
  const respond = (
    request: RangeRequest,
    result: RangeResult,
    call: RpcCall,
  ): GrpcResponse | Promise<GrpcResponse> => {
    holdUntilEnd(call, keyOverheadBytes * result.kvs.length);
    if (!isLarge(result.kvs, result.keysOnly, memory.responseBytesAtOnce))
      return encodeAtOnce(call, result, encodeRange);
    if (call.memory.full) throw errClientMemory();
    return inSlices(
      call,
      encodeLargeRange(header, result),
      result.kvs,
      readRevision(request, result.revision),
    );
  };
  const respondToTxn = (request: TxnRequest, result: TxnResult, call: RpcCall) => {
    if (!isLargeTxn(result)) return encodeAtOnce(call, result, encodeTxn);
    const encode = () => {
      // A transaction that has written must get its response.
      if (call.memory.full && !writes(request)) throw errClientMemory();
      return slices.run(encodeLargeTxn(header, result));
    };
    return largeTxns.run<GrpcResponse>(call, holdingResult(kv, call, result, encode));
  };
  const recheck =
    (call: RpcCall, bytes: Buffer): Recheck =>
    () =>
      checkRequest(context, call, bytes);
  const rewriting = new SerialJobs();
  /** A tiny request with `ignore_value` writes a stored value again, so its size does not limit its cost. */
  const rewrite = <T>(call: RpcCall, bytes: Buffer, write: () => Promise<T>): Promise<T> =>
    rewriting.run(call, async () => {
      await checkRequest(context, call, bytes);
      return write();
    });
  const tooLarge = (bytes: Buffer) => bytes.length + raftOverheadBytes > requestBytesMax;
  return [
    {
      service,
      name: 'Range',
      type: 'unary',
      handle: (bytes, call) => {
        const request = decodeRange(bytes);
        const result = countingKeys(call, (collected) => kv.read(request, recheck(call, bytes), collected));
        return result instanceof Promise
          ? result.then((read) => respond(request, read, call))
          : respond(request, result, call);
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
        const put = () => kv.put(request, recheck(call, bytes));
        return (request.ignoreValue ? rewrite(call, bytes, put) : put()).then((result) =>
          encodeAtOnce(call, result, encodePut),
        );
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
              ? inSlices(call, encodeLargeDeleteRange(header, result), result.prevKvs, result.revision)
              : encodeDeleteRange(header, result),
          );
      },
    },
    {
      service,
      name: 'Txn',
      type: 'unary',
      handle: (bytes, call) => {
        const request = decodeTxn(bytes, context.txnOps);
        // In etcd, transactions that only read do not enter the Raft log, so their size is not limited.
        if (tooLarge(bytes) && writes(request)) throw errRequestTooLarge();
        return countingKeys(call, (collected) => {
          const txn = () => kv.txn(request, recheck(call, bytes), collected);
          return (hasOp(request, ignoresValue) ? rewrite(call, bytes, txn) : txn()).then<GrpcResponse>(
            (result) => respondToTxn(request, result, call),
          );
        });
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

function hasOp({ success, failure }: TxnRequest, matches: (op: RequestOp) => boolean): boolean {
  const has = (op: RequestOp): boolean => (op.type === 'txn' ? hasOp(op.request, matches) : matches(op));
  return success.some(has) || failure.some(has);
}

const writes = (request: TxnRequest): boolean =>
  hasOp(request, ({ type }) => type === 'put' || type === 'delete');
const ignoresValue = (op: RequestOp): boolean => op.type === 'put' && op.request.ignoreValue;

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
