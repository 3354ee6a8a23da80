/** A gRPC client without retries, so that a test knows which requests were acknowledged. */
import { readFileSync } from 'node:fs';
import {
  credentials,
  type ChannelCredentials,
  type ChannelOptions,
  type ClientDuplexStream,
} from '@grpc/grpc-js';
import * as pb from '../../../datastore/api/generated/etcdserverpb/rpc.ts';
import { GrpcClient, type Codec } from '../../support/grpc.ts';

export type WatchCall = ClientDuplexStream<pb.WatchRequest, pb.WatchResponse>;

/** The range of all keys. */
export const EVERYTHING = { key: '\0', end: '\0' } as const;

/** For https, it takes the files that etcdctl would take from the environment. */
function credentialsFor(endpoint: string): ChannelCredentials {
  if (!endpoint.startsWith('https://')) return credentials.createInsecure();
  const file = (name: string): Buffer => readFileSync(process.env[`ETCDCTL_${name}`] ?? '');
  return credentials.createSsl(file('CACERT'), file('KEY'), file('CERT'));
}

export class Rpc {
  readonly #client: GrpcClient;

  /**
   * @param endpoint http://host:port
   * @param more additional options of the channel
   * @param deadlineMs how long to wait for a response
   */
  constructor(endpoint: string, more: ChannelOptions = {}, deadlineMs = 20_000) {
    const channel = {
      'grpc.initial_reconnect_backoff_ms': 20,
      'grpc.max_reconnect_backoff_ms': 100,
      ...more,
    };
    this.#client = new GrpcClient(endpoint, { tls: credentialsFor(endpoint), channel, deadlineMs });
  }

  put(key: string, value: string, lease = 0n): Promise<pb.PutResponse> {
    return this.#unary('KV/Put', pb.PutRequest, pb.PutResponse, {
      key: Buffer.from(key),
      value: Buffer.from(value),
      lease,
    });
  }
  delete(key: string): Promise<pb.DeleteRangeResponse> {
    return this.#unary('KV/DeleteRange', pb.DeleteRangeRequest, pb.DeleteRangeResponse, {
      key: Buffer.from(key),
    });
  }
  /** Puts all of `puts` if the key still has this revision (0 if it does not exist). */
  txn(
    compare: { key: string; revision: number } | null,
    puts: readonly { key: string; value: string | Uint8Array }[],
  ): Promise<pb.TxnResponse> {
    return this.#unary('KV/Txn', pb.TxnRequest, pb.TxnResponse, {
      compare:
        compare === null
          ? []
          : [
              {
                key: Buffer.from(compare.key),
                result: pb.Compare_CompareResult.EQUAL,
                target: pb.Compare_CompareTarget.MOD,
                target_union: { $case: 'mod_revision', value: BigInt(compare.revision) },
              },
            ],
      success: puts.map(({ key, value }) => ({
        request: { $case: 'request_put', value: { key: Buffer.from(key), value: Buffer.from(value) } },
      })),
      failure: [],
    });
  }
  range(key: string, end: string, revision = 0, limit = 0): Promise<pb.RangeResponse> {
    return this.#unary('KV/Range', pb.RangeRequest, pb.RangeResponse, {
      key: Buffer.from(key),
      range_end: Buffer.from(end),
      revision: BigInt(revision),
      limit: BigInt(limit),
    });
  }
  compact(revision: number): Promise<pb.CompactionResponse> {
    return this.#unary('KV/Compact', pb.CompactionRequest, pb.CompactionResponse, {
      revision: BigInt(revision),
    });
  }
  grant(ttl: number): Promise<pb.LeaseGrantResponse> {
    return this.#unary('Lease/LeaseGrant', pb.LeaseGrantRequest, pb.LeaseGrantResponse, { TTL: BigInt(ttl) });
  }
  timeToLive(id: bigint): Promise<pb.LeaseTimeToLiveResponse> {
    return this.#unary('Lease/LeaseTimeToLive', pb.LeaseTimeToLiveRequest, pb.LeaseTimeToLiveResponse, {
      ID: id,
      keys: true,
    });
  }
  watch(): WatchCall {
    return this.#client.duplex(['/etcdserverpb.Watch/Watch', pb.WatchRequest, pb.WatchResponse]);
  }
  /** Waits for a connection. Rejects after `timeoutMs`. */
  connected(timeoutMs: number): Promise<void> {
    return this.#client.connected(timeoutMs);
  }
  close(): void {
    this.#client.close();
  }

  #unary<Q, A>(
    method: string,
    input: Codec<Q>,
    output: Codec<A>,
    request: pb.DeepPartial<Q> & object,
  ): Promise<A> {
    return this.#client.unary([`/etcdserverpb.${method}`, input, output], request);
  }
}
