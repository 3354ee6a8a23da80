/**
 * Converts the requests and responses of simulated clients to and from the generated protobuf types. The
 * server has hand-written codecs, so each side checks the other.
 */
import * as pb from '../../../api/generated/etcdserverpb/rpc.ts';
import type * as mvcc from '../../../api/generated/mvccpb/kv.ts';
import type { KeyRange, KeyValue } from '../../../kv/keyspace/types.ts';
import type * as kv from '../../../kv/txn/types.ts';
import { bytesOfAll } from '../../../kv/watch/delivery.ts';
import type { WatchCreate, WatchMessage } from '../../../kv/watch/types.ts';

const RESULTS = { equal: 0, greater: 1, less: 2, notEqual: 3 } as const;
const TARGETS = { version: 0, create: 1, mod: 2, value: 3, lease: 4 } as const;
const NUMBERS = { version: 'version', create: 'create_revision', mod: 'mod_revision' } as const;

const keysOf = ({ start, end = '' }: KeyRange) => ({ key: Buffer.from(start), range_end: Buffer.from(end) });

export const toRange = ({ range, limit, revision, serializable }: kv.RangeRequest): pb.RangeRequest =>
  pb.RangeRequest.fromPartial({ ...keysOf(range), limit, revision, serializable });

export const toPut = ({ key, value, lease, prevKv }: kv.PutRequest): pb.PutRequest =>
  pb.PutRequest.fromPartial({ key: Buffer.from(key), value: Buffer.from(value), lease, prev_kv: prevKv });

export const toDelete = ({ range, prevKv }: kv.DeleteRangeRequest): pb.DeleteRangeRequest => ({
  ...keysOf(range),
  prev_kv: prevKv,
});

export const toTxn = ({ compare, success, failure }: kv.TxnRequest): pb.TxnRequest => ({
  compare: compare.map(toCompare),
  success: success.map(toOperation),
  failure: failure.map(toOperation),
});

function toCompare({ range, result, target, number, lease, value }: kv.Compare): pb.Compare {
  const common = { ...keysOf(range), result: RESULTS[result], target: TARGETS[target] };
  if (target === 'value') return { ...common, target_union: { $case: target, value: Buffer.from(value) } };
  if (target === 'lease') return { ...common, target_union: { $case: target, value: lease } };
  return { ...common, target_union: { $case: NUMBERS[target], value: BigInt(number) } };
}

function toOperation(op: kv.RequestOp): pb.RequestOp {
  switch (op.type) {
    case 'range':
      return { request: { $case: 'request_range', value: toRange(op.request) } };
    case 'put':
      return { request: { $case: 'request_put', value: toPut(op.request) } };
    case 'delete':
      return { request: { $case: 'request_delete_range', value: toDelete(op.request) } };
    case 'txn':
      return { request: { $case: 'request_txn', value: toTxn(op.request) } };
    case 'empty':
      return { request: undefined };
  }
}

export const toWatch = (request: WatchCreate): pb.WatchCreateRequest =>
  pb.WatchCreateRequest.fromPartial({
    ...keysOf(request.range),
    start_revision: request.startRevision,
    progress_notify: request.progressNotify,
    filters: [...(request.noPut ? [0 as const] : []), ...(request.noDelete ? [1 as const] : [])],
    prev_kv: request.prevKv,
  });

export const revisionOf = ({ header }: { header: pb.ResponseHeader | undefined }): number =>
  Number(header?.revision ?? 0);

const fromKeyValue = (message: mvcc.KeyValue): KeyValue => ({
  key: message.key.toString('latin1'),
  createRevision: Number(message.create_revision),
  modRevision: Number(message.mod_revision),
  version: Number(message.version),
  lease: message.lease,
  value: message.value,
});

export const fromRange = (response: pb.RangeResponse): kv.RangeResult => ({
  type: 'range',
  revision: revisionOf(response),
  kvs: response.kvs.map(fromKeyValue),
  more: response.more,
  count: Number(response.count),
  keysOnly: false,
});

export const fromPut = (response: pb.PutResponse): kv.PutResult => ({
  type: 'put',
  revision: revisionOf(response),
  prevKv: response.prev_kv === undefined ? null : fromKeyValue(response.prev_kv),
});

export const fromDelete = (response: pb.DeleteRangeResponse): kv.DeleteRangeResult => ({
  type: 'delete',
  revision: revisionOf(response),
  deleted: Number(response.deleted),
  prevKvs: response.prev_kvs.map(fromKeyValue),
});

export const fromTxn = (response: pb.TxnResponse): kv.TxnResult => ({
  type: 'txn',
  revision: revisionOf(response),
  succeeded: response.succeeded,
  responses: response.responses.map(fromOperation),
});

function fromOperation(op: pb.ResponseOp): kv.TxnResult['responses'][number] {
  const response = op.response!;
  switch (response.$case) {
    case 'response_range':
      return fromRange(response.value);
    case 'response_put':
      return fromPut(response.value);
    case 'response_delete_range':
      return fromDelete(response.value);
    case 'response_txn':
      return fromTxn(response.value);
  }
}

export function fromWatch(response: pb.WatchResponse): WatchMessage {
  const { created, canceled, cancel_reason: reason, events } = response;
  const common = { watchId: response.watch_id, revision: revisionOf(response) };
  if (created) return canceled ? { ...common, type: 'refused', reason } : { ...common, type: 'created' };
  if (canceled)
    return { ...common, type: 'canceled', reason, compactRevision: Number(response.compact_revision) };
  if (events.length === 0) return { ...common, type: 'progress' };
  const changes = events.map((event) => ({
    type: event.type === 0 ? ('put' as const) : ('delete' as const),
    kv: fromKeyValue(event.kv!),
    prev: event.prev_kv === undefined ? null : fromKeyValue(event.prev_kv),
    revision: Number(event.kv!.mod_revision),
  }));
  return { ...common, type: 'events', changes, bytes: bytesOfAll(changes), prevKv: true, fragment: false };
}
