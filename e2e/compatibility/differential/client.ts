/** A client that sends every message and returns every error unchanged, without retries and checks. */
import { status, type ClientDuplexStream, type ServiceError } from '@grpc/grpc-js';
import * as rpc from '../../../datastore/api/generated/etcdserverpb/rpc.ts';
import * as v3election from '../../../datastore/api/generated/v3electionpb/v3election.ts';
import * as v3lock from '../../../datastore/api/generated/v3lockpb/v3lock.ts';
import { GrpcClient, type Method } from '../../support/grpc.ts';
import { plain, type Plain } from './plain.ts';

const unary = {
  range: ['/etcdserverpb.KV/Range', rpc.RangeRequest, rpc.RangeResponse],
  put: ['/etcdserverpb.KV/Put', rpc.PutRequest, rpc.PutResponse],
  delete: ['/etcdserverpb.KV/DeleteRange', rpc.DeleteRangeRequest, rpc.DeleteRangeResponse],
  txn: ['/etcdserverpb.KV/Txn', rpc.TxnRequest, rpc.TxnResponse],
  compact: ['/etcdserverpb.KV/Compact', rpc.CompactionRequest, rpc.CompactionResponse],
  leaseGrant: ['/etcdserverpb.Lease/LeaseGrant', rpc.LeaseGrantRequest, rpc.LeaseGrantResponse],
  leaseRevoke: ['/etcdserverpb.Lease/LeaseRevoke', rpc.LeaseRevokeRequest, rpc.LeaseRevokeResponse],
  leaseTimeToLive: [
    '/etcdserverpb.Lease/LeaseTimeToLive',
    rpc.LeaseTimeToLiveRequest,
    rpc.LeaseTimeToLiveResponse,
  ],
  leaseLeases: ['/etcdserverpb.Lease/LeaseLeases', rpc.LeaseLeasesRequest, rpc.LeaseLeasesResponse],
  lock: ['/v3lockpb.Lock/Lock', v3lock.LockRequest, v3lock.LockResponse],
  unlock: ['/v3lockpb.Lock/Unlock', v3lock.UnlockRequest, v3lock.UnlockResponse],
  campaign: ['/v3electionpb.Election/Campaign', v3election.CampaignRequest, v3election.CampaignResponse],
  proclaim: ['/v3electionpb.Election/Proclaim', v3election.ProclaimRequest, v3election.ProclaimResponse],
  leader: ['/v3electionpb.Election/Leader', v3election.LeaderRequest, v3election.LeaderResponse],
  resign: ['/v3electionpb.Election/Resign', v3election.ResignRequest, v3election.ResignResponse],
} as const satisfies Record<string, readonly [string, unknown, unknown]>;

export type Call = keyof typeof unary;

export class EtcdClient {
  readonly #client: GrpcClient;

  /** @param endpoint http://host:port */
  constructor(endpoint: string) {
    this.#client = new GrpcClient(endpoint);
  }

  /** Returns the response, or the code and the text of the error. */
  call(call: Call, request: object): Promise<Plain> {
    return this.#client
      .unary(unary[call] as Method<object, object>, request)
      .then(plain, (error: ServiceError) => {
        // A mistake in the request would be the same for both servers, and pass.
        if (typeof error.code !== 'number') throw error;
        return plainError(error);
      });
  }

  /** Returns all chunks as one response, because servers may divide it differently. */
  rangeStream(request: object): Promise<Plain> {
    const stream = this.#client.serverStream(
      ['/etcdserverpb.KV/RangeStream', rpc.RangeRequest, rpc.RangeStreamResponse],
      request,
    );
    const kvs: Plain[] = [];
    let rest: { [name: string]: Plain } = {};
    return new Promise((resolve) => {
      stream.on('data', (chunk: rpc.RangeStreamResponse) => {
        const { kvs: part, ...others } = plain(chunk.range_response) as { [name: string]: Plain };
        if (Array.isArray(part)) kvs.push(...part);
        rest = { ...rest, ...others };
      });
      stream.on('error', (error: ServiceError) => resolve(plainError(error)));
      stream.on('end', () => resolve({ ...rest, kvs }));
    });
  }

  watch(): ClientDuplexStream<rpc.WatchRequest, rpc.WatchResponse> {
    return this.#client.duplex(['/etcdserverpb.Watch/Watch', rpc.WatchRequest, rpc.WatchResponse]);
  }

  /** Renews a lease once, with a separate stream. */
  keepAlive(id: bigint): Promise<Plain> {
    const stream = this.#client.duplex(
      ['/etcdserverpb.Lease/LeaseKeepAlive', rpc.LeaseKeepAliveRequest, rpc.LeaseKeepAliveResponse],
      this.#client.deadline(),
    );
    return new Promise((resolve) => {
      stream.on('data', (answer: rpc.LeaseKeepAliveResponse) => {
        resolve(plain(answer));
        stream.end();
      });
      stream.on('error', (error: ServiceError) => resolve(plainError(error)));
      stream.write(rpc.LeaseKeepAliveRequest.fromPartial({ ID: id }));
    });
  }

  close(): void {
    this.#client.close();
  }
}

export const plainError = (error: ServiceError): Plain => ({
  error: status[error.code],
  text: error.details,
});
