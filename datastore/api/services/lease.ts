/** The Lease service. */
import { type ServiceContext, headerOf } from '../context.ts';
import {
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseLeasesRequest,
  LeaseLeasesResponse,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
} from '../generated/etcdserverpb/rpc.ts';
import { checkCaller, checkRequest } from '../authorization/guard.ts';
import type { Method, RpcCall, StreamCall } from '../grpc/types.ts';
import { encodeLargeList, keyItems, leaseItems } from '../codec/large-lists.ts';
import { WaitingMessages } from '../memory-budget.ts';
import { readWithHeader } from './read-with-header.ts';
import { bidiStream, decodeRequest, encodeFrame, toSafeInteger, unary } from './rpc.ts';

const service = 'etcdserverpb.Lease';

export function leaseService(context: ServiceContext): Method[] {
  const { leases, slices, readBarrier } = context;

  /** Checks the permissions again, and reads in the same moment unless the check takes several steps. */
  const readPermitted = <T>(call: RpcCall, bytes: Buffer, read: () => Promise<T>) =>
    readWithHeader(context, () => checkRequest(context, call, bytes)?.then(read) ?? read());

  async function timeToLive(call: RpcCall, bytes: Buffer, ID: bigint, withKeys: boolean) {
    const { header, result } = await readPermitted(call, bytes, async () => leases.timeToLive(ID, withKeys));
    const { keys, ttl, grantedTTL } = result;
    const response = { header, ID, TTL: ttl, grantedTTL };
    const frame = encodeFrame(LeaseTimeToLiveResponse, LeaseTimeToLiveResponse.fromPartial(response));
    return ttl < 0 || keys.length === 0 ? frame : slices.begin(encodeLargeList(frame, keys, keyItems));
  }

  async function allLeases(call: RpcCall, bytes: Buffer) {
    const { header, result: ids } = await readPermitted(call, bytes, async () => leases.list());
    const response = LeaseLeasesResponse.fromPartial({ header });
    return slices.begin(encodeLargeList(encodeFrame(LeaseLeasesResponse, response), ids, leaseItems));
  }

  return [
    unary(service, 'LeaseGrant', LeaseGrantRequest, LeaseGrantResponse, async ({ ID, TTL }) => {
      const { id, ttl, revision } = await leases.grant(ID, toSafeInteger(TTL));
      return LeaseGrantResponse.fromPartial({ header: headerOf(context, revision), ID: id, TTL: ttl });
    }),
    unary(service, 'LeaseRevoke', LeaseRevokeRequest, LeaseRevokeResponse, async ({ ID }, call) => {
      // Keys that were attached at another replica just before are deleted, too.
      await readBarrier?.();
      await checkCaller(context, call, (caller) => caller.writesLease(ID));
      return LeaseRevokeResponse.fromPartial({ header: headerOf(context, await leases.revoke(ID)) });
    }),
    bidiStream(service, 'LeaseKeepAlive', LeaseKeepAliveRequest, (call) => keepAlive(context, call)),
    {
      service,
      name: 'LeaseTimeToLive',
      type: 'unary',
      handle: async (bytes, call) => {
        const { ID, keys: wanted } = decodeRequest(LeaseTimeToLiveRequest, 'LeaseTimeToLive request', bytes);
        await readBarrier?.();
        return timeToLive(call, bytes, ID, wanted);
      },
    },
    {
      service,
      name: 'LeaseLeases',
      type: 'unary',
      handle: async (bytes, call) => {
        decodeRequest(LeaseLeasesRequest, 'LeaseLeases request', bytes);
        await readBarrier?.();
        return allLeases(call, bytes);
      },
    },
  ];
}

/** Answers the renewals of a stream in order, and ends the stream after the last one. */
function keepAlive(context: ServiceContext, call: StreamCall) {
  let last = Promise.resolve();
  const waiting = new WaitingMessages(call.memory);
  const then = (step: () => Promise<void> | void) => {
    last = last.then(step).catch((error: unknown) => call.end(error));
  };
  return {
    message({ ID }: LeaseKeepAliveRequest) {
      then(async () => {
        waiting.remove();
        if (call.ended) return;
        if (!context.leases.exists(ID)) {
          await context.readBarrier?.();
          await checkCaller(context, call, (caller) => caller.writesLease(ID));
        }
        // Read before the renewal: a lease revoked at revision 3 must not seem alive at 4 (etcd:
        // v3rpc/lease.go).
        let header = headerOf(context, context.maintenance.revision());
        const { ttl } = await context.leases.keepAlive(ID);
        // … and must not seem gone at 2.
        if (ttl === 0) ({ header } = await readWithHeader(context, () => {}));
        call.send(
          encodeFrame(LeaseKeepAliveResponse, LeaseKeepAliveResponse.fromPartial({ header, ID, TTL: ttl })),
        );
      });
      waiting.add();
    },
    end: () => then(() => call.end()),
  };
}
