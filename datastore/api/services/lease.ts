/** The Lease service. */
import { checkRequest } from '../authorization/guard.ts';
import { type ServiceContext, headerOf } from '../context.ts';
import * as pb from '../generated/etcdserverpb/rpc.ts';
import type { Method, RpcCall, StreamCall } from '../grpc/types.ts';
import { readWithHeader } from './read-with-header.ts';
import { bidiStream, encodeFrame, toSafeInteger, unary } from './rpc.ts';

const service = 'etcdserverpb.Lease';

export function leaseService(context: ServiceContext): Method[] {
  const { leases, readBarrier } = context;

  /** Reads what other replicas have acknowledged, too. The result may be a long list. */
  async function read<T>(call: RpcCall, bytes: Buffer, result: () => T) {
    await readBarrier?.();
    return readWithHeader(context, () => {
      checkRequest(context, call, bytes);
      call.memory.admit();
      return result();
    });
  }

  return [
    unary(service, 'LeaseGrant', pb.LeaseGrantRequest, pb.LeaseGrantResponse, async ({ ID, TTL }) => {
      const { id, ttl, revision } = await leases.grant(ID, toSafeInteger(TTL));
      return { header: headerOf(context, revision), ID: id, TTL: ttl };
    }),
    unary(
      service,
      'LeaseRevoke',
      pb.LeaseRevokeRequest,
      pb.LeaseRevokeResponse,
      async ({ ID }, call, bytes) => {
        // Keys that were attached at another replica just before are deleted, too.
        await readBarrier?.();
        checkRequest(context, call, bytes);
        return { header: headerOf(context, await leases.revoke(ID)) };
      },
    ),
    bidiStream(service, 'LeaseKeepAlive', pb.LeaseKeepAliveRequest, (call) => ({
      message: (request) => keepAlive(context, call, request),
      end: () => call.end(),
    })),
    unary(
      service,
      'LeaseTimeToLive',
      pb.LeaseTimeToLiveRequest,
      pb.LeaseTimeToLiveResponse,
      async ({ ID, keys: withKeys }, call, bytes) => {
        const { header, result } = await read(call, bytes, () => leases.timeToLive(ID, withKeys));
        const keys = result.keys.map((key) => Buffer.from(key, 'latin1'));
        return { header, ID, TTL: result.ttl, grantedTTL: result.grantedTTL, keys };
      },
    ),
    unary(service, 'LeaseLeases', pb.LeaseLeasesRequest, pb.LeaseLeasesResponse, async (_, call, bytes) => {
      const { header, result } = await read(call, bytes, () => leases.list());
      return { header, leases: result.map((ID) => ({ ID })) };
    }),
  ];
}

async function keepAlive(
  context: ServiceContext,
  call: StreamCall,
  request: pb.LeaseKeepAliveRequest,
): Promise<void> {
  const { ID } = request;
  if (!context.leases.exists(ID)) {
    await context.readBarrier?.();
    checkRequest(context, call, Buffer.from(pb.LeaseKeepAliveRequest.encode(request).finish()));
  }
  // Read before the renewal: a lease revoked at revision 3 must not seem alive at 4 (etcd: v3rpc/lease.go).
  let header = headerOf(context, context.maintenance.revision());
  const { ttl } = await context.leases.keepAlive(ID);
  // … and must not seem gone at 2.
  if (ttl === 0) ({ header } = await readWithHeader(context, () => {}));
  call.send(encodeFrame(pb.LeaseKeepAliveResponse, { header, ID, TTL: BigInt(ttl) }));
}
