/**
 * The Election service (etcd: v3election, and Election in client/v3/concurrency). Holds within one replica
 * or group only.
 */
import { limits } from '../../base/limits.ts';
import { errElectionNoLeader, errElectionNotLeader, errMissingLeaderKey } from '../../base/errors.ts';
import type { KeyValue } from '../../kv/keyspace/types.ts';
import { Caller, longRunningIdentity } from '../authorization/caller.ts';
import { recheckOf } from '../authorization/guard.ts';
import { type ServiceContext, headerOf } from '../context.ts';
import {
  CampaignRequest,
  CampaignResponse,
  type LeaderKey,
  LeaderRequest,
  LeaderResponse,
  ProclaimRequest,
  ProclaimResponse,
  ResignRequest,
  ResignResponse,
} from '../generated/v3electionpb/v3election.ts';
import type { Method, RpcCall, StreamCall } from '../grpc/types.ts';
import { putRequest } from './internal-requests.ts';
import {
  enqueue,
  isCreatedAt,
  keysUnder,
  leaveQueue,
  oldestRequest,
  queuePrefix,
  readQueue,
  relayErrors,
  sessionLease,
  waitForTurn,
  watchUntil,
} from './lease-queue.ts';
import { drained, encodeFrame, serverStream, toSafeInteger, unary } from './rpc.ts';

const service = 'v3electionpb.Election';

export function electionService(context: ServiceContext): Method[] {
  const runFor = relayErrors((request: CampaignRequest, call) => campaign(context, request, call));
  const announce = relayErrors(async ({ leader, value }: ProclaimRequest) => {
    if (leader === undefined) throw errMissingLeaderKey();
    await sessionLease(context, leader.lease);
    return { header: headerOf(context, await proclaim(context, leader, value)) };
  });
  const stepDown = relayErrors(async ({ leader }: ResignRequest) => {
    if (leader === undefined) throw errMissingLeaderKey();
    return { header: headerOf(context, await resign(context, leader)) };
  });
  return [
    unary(service, 'Campaign', CampaignRequest, CampaignResponse, runFor),
    unary(service, 'Proclaim', ProclaimRequest, ProclaimResponse, announce),
    unary(service, 'Leader', LeaderRequest, LeaderResponse, async ({ name }, call, bytes) => {
      const request = oldestRequest(queuePrefix(name));
      const { kvs, revision } = await readQueue(context, call, request, recheckOf(context, call, bytes));
      if (kvs[0] === undefined) throw errElectionNoLeader();
      call.memory.admit();
      return leaderResponse(context, revision, kvs[0]);
    }),
    serverStream(service, 'Observe', LeaderRequest, ({ name }, call) =>
      observe(context, queuePrefix(name), call),
    ),
    unary(service, 'Resign', ResignRequest, ResignResponse, stepDown),
  ];
}

async function campaign(
  context: ServiceContext,
  { name, lease: given, value }: CampaignRequest,
  call: RpcCall,
): Promise<CampaignResponse> {
  const prefix = queuePrefix(name);
  const lease = await sessionLease(context, given);
  const entry = await enqueue(context, call, prefix, lease, value);
  const { key, created, revision, hasOtherValue } = entry;
  const leader = { name, key: Buffer.from(key, 'latin1'), rev: BigInt(created), lease };
  let isElected = false;
  try {
    if (hasOtherValue && !call.ended) await proclaim(context, leader, value);
    isElected = await waitForTurn(context, call, prefix, created);
  } finally {
    if (!isElected) await leaveQueue(context, call, entry);
  }
  return CampaignResponse.fromPartial({ header: headerOf(context, revision), leader });
}

/** Changes the value of an entry. Returns the revision; rejects if the entry no longer exists. */
async function proclaim(
  { kv }: ServiceContext,
  { key: keyBytes, rev, lease }: Omit<LeaderKey, 'name'>,
  value: Buffer,
): Promise<number> {
  const key = keyBytes.toString('latin1');
  const { succeeded, revision } = await kv.txn({
    compare: isCreatedAt(key, toSafeInteger(rev)),
    success: [{ type: 'put', request: putRequest(key, value, lease) }],
    failure: [],
  });
  if (!succeeded) throw errElectionNotLeader();
  return revision;
}

/** Removes an entry. Returns the revision. */
async function resign(
  { kv }: ServiceContext,
  { key: keyBytes, rev }: Pick<LeaderKey, 'key' | 'rev'>,
): Promise<number> {
  const key = keyBytes.toString('latin1');
  const { revision } = await kv.txn({
    compare: isCreatedAt(key, toSafeInteger(rev)),
    success: [{ type: 'delete', request: { range: { start: key }, prevKv: false } }],
    failure: [],
  });
  return revision;
}

/** Sends the value of the leader, every change of it, and then those of the next leader. */
async function observe(context: ServiceContext, prefix: string, call: StreamCall): Promise<void> {
  const identify = longRunningIdentity(context.auth, call);
  const send = (revision: number, kv: KeyValue): void => {
    try {
      // The guard learns of a change of permissions only when that is complete.
      if (context.auth.enabled) new Caller(context.auth, identify).reads(keysUnder(prefix));
    } catch (error) {
      return call.end(error);
    }
    call.send(encodeFrame(LeaderResponse, leaderResponse(context, revision, kv)));
  };
  const isFull = (): boolean => call.bufferedBytes > limits.watch_buffer_bytes;
  /**
   * In a function of its own, so that the leader's version is not kept in memory during later waits.
   * @returns null if nothing was sent
   */
  const sendLeader = async (): Promise<{ key: string; seen: number } | null> => {
    const first = await readQueue(context, call, oldestRequest(prefix));
    let leader = first.kvs[0];
    let seen = first.revision;
    if (leader === undefined) {
      await watchUntil(context, call, keysUnder(prefix), first.revision, (change) => {
        if (change.type === 'delete') return false;
        leader = change.kv;
        seen = change.revision;
        return true;
      });
    }
    if (leader === undefined || call.ended || isFull()) return null;
    send(seen, leader);
    return { key: leader.key, seen };
  };
  while (!call.ended) {
    if (isFull()) await drained(call);
    const sent = call.ended ? null : await sendLeader();
    if (sent === null) continue;
    const { key } = sent;
    let { seen } = sent;
    // A client that does not read gets the changes from history later, as a watcher does.
    for (let isLeader = true; isLeader && !call.ended;) {
      if (isFull()) await drained(call);
      await watchUntil(context, call, { start: key }, seen + 1, ({ type, kv, revision }) => {
        isLeader = type !== 'delete';
        if (!isLeader || isFull()) return true;
        send(revision, kv);
        seen = revision;
        return false;
      });
    }
  }
}

function leaderResponse(context: ServiceContext, revision: number, kv: KeyValue): LeaderResponse {
  return LeaderResponse.fromPartial({
    header: headerOf(context, revision),
    kv: {
      key: Buffer.from(kv.key, 'latin1'),
      create_revision: kv.createRevision,
      mod_revision: kv.modRevision,
      version: kv.version,
      lease: kv.lease,
      value: Buffer.from(kv.value),
    },
  });
}
