/**
 * The queue behind a lock or an election (etcd: client/v3/concurrency). Each waiting client has a key under
 * the queue's prefix, attached to its lease, and it is the turn of the oldest key. A queue is local to one
 * replica or group: other replicas grant the same lock independently (api/README.md).
 */
import { Code, EtcdError, errCompacted, errStopped, errTimeout, errUnavailable } from '../../base/errors.ts';
import type { KeyChange, KeyRange, KeyValue } from '../../kv/keyspace/types.ts';
import {
  type RangeRequest,
  type Recheck,
  SortOrder,
  SortTarget,
  type TxnRequest,
  type TxnResult,
} from '../../kv/txn/types.ts';
import type { WatchMessage, WatchStream } from '../../kv/watch/types.ts';
import type { Backend } from '../backend.ts';
import type { RpcCall } from '../grpc/types.ts';
import { putRequest, rangeRequest } from './internal-requests.ts';
import { collecting } from './rpc.ts';

/** etcd: defaultSessionTTL. */
const sessionTtl = 60;

/** A client's place in a queue. It has no versions, because a call that waits would keep them in memory. */
export interface QueueEntry {
  readonly key: string;
  /** Create revision of the key. The oldest entry has the lowest. */
  readonly created: number;
  /** Revision of the transaction that found or added the entry. */
  readonly revision: number;
  /** The entry was in the queue before, with another value. */
  readonly hasOtherValue: boolean;
  readonly isOldest: boolean;
}

export const queuePrefix = (name: Buffer) => `${name.toString('latin1')}/`;

/** The keys of a queue. Its prefix ends in '/', and '0' is the next character. */
export const keysUnder = (prefix: string): KeyRange => ({ start: prefix, end: `${prefix.slice(0, -1)}0` });

export const oldestRequest = (prefix: string): RangeRequest =>
  rangeRequest(keysUnder(prefix), {
    limit: 1,
    sortTarget: SortTarget.CREATE,
    sortOrder: SortOrder.ASCEND,
  });

/** The condition that a key still has this create revision; 0: that it does not exist. */
export const isCreatedAt = (key: string, revision: number): TxnRequest['compare'] => [
  {
    range: { start: key },
    result: 'equal',
    target: 'create',
    number: revision,
    lease: 0n,
    value: Buffer.alloc(0),
  },
];

/** The lease to wait with: the given one, renewed once, or a new one if none is given. */
export async function sessionLease({ leases }: Backend, lease: bigint): Promise<bigint> {
  if (lease === 0n) return (await leases.grant(0n, sessionTtl)).id;
  await leases.keepAlive(lease);
  return lease;
}

/** Adds an entry for the lease, unless it has one. */
export async function enqueue(
  { kv }: Backend,
  call: RpcCall,
  prefix: string,
  lease: bigint,
  value: Uint8Array,
): Promise<QueueEntry> {
  // Its client may have got its turn by another call, and have left the queue already.
  if (call.ended) throw errTimeout();
  const key = `${prefix}${lease.toString(16)}`;
  const oldest = { type: 'range', request: oldestRequest(prefix) } as const;
  const { succeeded, revision, responses } = await kv.txn({
    compare: isCreatedAt(key, 0),
    success: [{ type: 'put', request: putRequest(key, value, lease) }, oldest],
    failure: [{ type: 'range', request: rangeRequest({ start: key }) }, oldest],
  });
  // The queue is read again at the visible revision, which must have this entry and all before it.
  await kv.settled?.();
  const existing = succeeded ? undefined : firstOf(responses[0]);
  const created = existing?.createRevision ?? revision;
  const hasOtherValue = existing !== undefined && Buffer.compare(existing.value, value) !== 0;
  const isOldest = (firstOf(responses[1])?.createRevision ?? created) === created;
  return { key, created, revision, hasOtherValue, isOldest };
}

/** Removes the entry of a call that has given up, unless a repetition of the call relies on that entry. */
export async function leaveQueue(
  { kv }: Backend,
  call: RpcCall,
  { key, created }: QueueEntry,
): Promise<void> {
  if (call.isRepeated === true) return;
  await kv.txn({
    compare: isCreatedAt(key, created),
    success: [{ type: 'delete', request: { range: { start: key }, prevKv: false } }],
    failure: [],
  });
}

const firstOf = (result: TxnResult['responses'][number] | undefined): KeyValue | undefined =>
  result?.type === 'range' ? result.kvs[0] : undefined;

/** Reads from a queue. The result is a single entry, but all are collected and sorted to find it. */
export async function readQueue({ kv }: Backend, call: RpcCall, request: RangeRequest, recheck?: Recheck) {
  // A call that waits reads any number of times, so the keys must not count until its end.
  let heldBytes = 0;
  const hold = (bytes: number): void => {
    heldBytes += bytes;
    call.hold(bytes);
  };
  try {
    return await kv.read(request, recheck, collecting(call, hold));
  } finally {
    call.hold(-heldBytes);
  }
}

/** Resolves with true once no entry is older than `created`, or with false if the call ends before. */
export async function waitForTurn(
  backend: Backend,
  call: RpcCall,
  prefix: string,
  created: number,
): Promise<boolean> {
  const previous: RangeRequest = {
    ...oldestRequest(prefix),
    sortOrder: SortOrder.DESCEND,
    maxCreateRevision: created - 1,
  };
  // In a function of its own, so that the version is not kept in memory during the wait.
  const readPrevious = async () => {
    const { kvs, revision } = await readQueue(backend, call, previous);
    return { key: kvs[0]?.key, revision };
  };
  for (;;) {
    const { key, revision } = await readPrevious();
    if (key === undefined) return true;
    const range = { start: key };
    if (!(await watchUntil(backend, call, range, revision, ({ type }) => type === 'delete'))) return false;
  }
}

const lastWait = new WeakMap<RpcCall, () => void>();

/** Like `onEnded`, but replaces the earlier callback: a call may wait any number of times, once at a time. */
function onEndedInstead(call: RpcCall, fn: () => void): void {
  const isFirst = !lastWait.has(call);
  lastWait.set(call, fn);
  if (call.ended) fn();
  else if (isFirst) call.onEnded(() => lastWait.get(call)!());
}

/**
 * Watches `range` from `startRevision` (0: from now) until `onChange` returns true. Resolves with false if
 * the call ends before, and rejects if the watch cannot continue.
 */
export function watchUntil(
  backend: Backend,
  call: RpcCall,
  range: KeyRange,
  startRevision: number,
  onChange: (change: KeyChange) => boolean,
): Promise<boolean> {
  return new Promise((resolve, reject) => {
    let done = false;
    let stream: WatchStream | undefined = undefined;
    const finish = (settle: () => void) => {
      if (done) return;
      done = true;
      stream?.close();
      settle();
    };
    const receive = (message: WatchMessage) => {
      if (message.type === 'refused') finish(() => reject(errUnavailable(message.reason)));
      else if (message.type === 'canceled') finish(() => reject(errCompacted()));
      else if (message.type === 'events' && !done && message.changes.some(onChange))
        finish(() => resolve(true));
    };
    // While the replica stops, `end` is called before `open` returns.
    stream = backend.watch.open({
      send: receive,
      bufferedBytes: 0,
      onDrain: () => {},
      end: () => finish(() => reject(errStopped())),
    });
    onEndedInstead(call, () => finish(() => resolve(false)));
    if (done) stream.close();
    else
      stream.create({
        range,
        startRevision,
        progressNotify: false,
        noPut: false,
        noDelete: false,
        prevKv: false,
        watchId: 0n,
        fragment: false,
      });
  });
}

/**
 * Returns errors as etcd does for locks and elections: it serves them as a client of itself, and on that way
 * errors keep their text but lose their code. UNAVAILABLE is kept here, as it tells clients to try elsewhere.
 */
export const relayErrors =
  <Q, A>(handle: (request: Q, call: RpcCall) => A | Promise<A>) =>
  async (request: Q, call: RpcCall): Promise<A> => {
    try {
      return await handle(request, call);
    } catch (error) {
      if (error instanceof EtcdError && error.code !== Code.UNAVAILABLE)
        throw new EtcdError(Code.UNKNOWN, error.message);
      throw error;
    }
  };
