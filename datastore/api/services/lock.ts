/**
 * The Lock service (etcd: v3lock, and Mutex in client/v3/concurrency). Locks hold within a replica or group.
 */
import { errSessionExpired } from '../../base/errors.ts';
import { type ServiceContext, headerOf } from '../context.ts';
import { LockRequest, LockResponse, UnlockRequest, UnlockResponse } from '../generated/v3lockpb/v3lock.ts';
import type { Method, RpcCall } from '../grpc/types.ts';
import { rangeRequest } from './internal-requests.ts';
import { enqueue, leaveQueue, queuePrefix, relayErrors, sessionLease, waitForTurn } from './lease-queue.ts';
import { unary } from './rpc.ts';

const service = 'v3lockpb.Lock';

export function lockService(context: ServiceContext): Method[] {
  const lock = relayErrors((request: LockRequest, call) => acquire(context, request, call));
  const unlock = relayErrors(async ({ key }: UnlockRequest) => {
    const { revision } = await context.kv.deleteRange({
      range: { start: key.toString('latin1') },
      prevKv: false,
    });
    return UnlockResponse.fromPartial({ header: headerOf(context, revision) });
  });
  return [
    unary(service, 'Lock', LockRequest, LockResponse, lock),
    unary(service, 'Unlock', UnlockRequest, UnlockResponse, unlock),
  ];
}

async function acquire(
  context: ServiceContext,
  { name, lease }: LockRequest,
  call: RpcCall,
): Promise<LockResponse> {
  const prefix = queuePrefix(name);
  const entry = await enqueue(context, call, prefix, await sessionLease(context, lease), Buffer.alloc(0));
  const { key, created, revision, isOldest } = entry;
  const response = (headerRevision: number) =>
    LockResponse.fromPartial({ header: headerOf(context, headerRevision), key: Buffer.from(key, 'latin1') });
  if (isOldest) return response(revision);
  let hasTurn = false;
  try {
    hasTurn = await waitForTurn(context, call, prefix, created);
  } finally {
    if (!hasTurn) await leaveQueue(context, call, entry);
  }
  if (!hasTurn) return response(revision);
  const own = context.kv.range(rangeRequest({ start: key }));
  if (own.kvs.length === 0) throw errSessionExpired();
  return response(own.revision);
}
