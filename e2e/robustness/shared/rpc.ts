/** A gRPC client without retries, so that a test knows which requests were acknowledged. */
import { readFileSync } from 'node:fs';
import {
  Client,
  credentials,
  type ChannelCredentials,
  type ChannelOptions,
  type ClientDuplexStream,
} from '@grpc/grpc-js';
import * as pb from '../../../datastore/api/generated/etcdserverpb/rpc.ts';

interface Codec<T> {
  encode(message: T): { finish(): Uint8Array };
  decode(bytes: Uint8Array): T;
}
const serialize =
  <T>(codec: Codec<T>) =>
  (message: T): Buffer =>
    Buffer.from(codec.encode(message).finish());
const deserialize =
  <T>(codec: Codec<T>) =>
  (bytes: Buffer): T =>
    codec.decode(bytes);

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
  readonly #client: Client;
  readonly #deadlineMs: number;

  /**
   * @param endpoint http://host:port
   * @param more additional options of the channel
   * @param deadlineMs how long to wait for a response
   */
  constructor(endpoint: string, more: ChannelOptions = {}, deadlineMs = 20_000) {
    this.#deadlineMs = deadlineMs;
    this.#client = new Client(endpoint.replace(/^https?:\/\//, ''), credentialsFor(endpoint), {
      'grpc.max_receive_message_length': -1,
      'grpc.initial_reconnect_backoff_ms': 20,
      'grpc.max_reconnect_backoff_ms': 100,
      // Each client has its own connections, so that none leads to an earlier process.
      'grpc.use_local_subchannel_pool': 1,
      ...more,
    });
  }

  put(key: string, value: string, lease = 0n): Promise<pb.PutResponse> {
    return this.#unary(
      'KV/Put',
      pb.PutRequest,
      pb.PutResponse,
      pb.PutRequest.fromPartial({ key: Buffer.from(key), value: Buffer.from(value), lease }),
    );
  }
  delete(key: string): Promise<pb.DeleteRangeResponse> {
    return this.#unary(
      'KV/DeleteRange',
      pb.DeleteRangeRequest,
      pb.DeleteRangeResponse,
      pb.DeleteRangeRequest.fromPartial({ key: Buffer.from(key) }),
    );
  }
  /** Puts all of `puts` if the key still has this revision (0 if it does not exist). */
  txn(
    compare: { key: string; revision: number } | null,
    puts: readonly { key: string; value: string | Uint8Array }[],
  ): Promise<pb.TxnResponse> {
    return this.#unary(
      'KV/Txn',
      pb.TxnRequest,
      pb.TxnResponse,
      pb.TxnRequest.fromPartial({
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
      }),
    );
  }
  range(key: string, end: string, revision = 0, limit = 0): Promise<pb.RangeResponse> {
    return this.#unary(
      'KV/Range',
      pb.RangeRequest,
      pb.RangeResponse,
      pb.RangeRequest.fromPartial({
        key: Buffer.from(key),
        range_end: Buffer.from(end),
        revision: BigInt(revision),
        limit: BigInt(limit),
      }),
    );
  }
  compact(revision: number): Promise<pb.CompactionResponse> {
    return this.#unary(
      'KV/Compact',
      pb.CompactionRequest,
      pb.CompactionResponse,
      pb.CompactionRequest.fromPartial({ revision: BigInt(revision) }),
    );
  }
  grant(ttl: number): Promise<pb.LeaseGrantResponse> {
    return this.#unary(
      'Lease/LeaseGrant',
      pb.LeaseGrantRequest,
      pb.LeaseGrantResponse,
      pb.LeaseGrantRequest.fromPartial({ TTL: BigInt(ttl) }),
    );
  }
  timeToLive(id: bigint): Promise<pb.LeaseTimeToLiveResponse> {
    return this.#unary(
      'Lease/LeaseTimeToLive',
      pb.LeaseTimeToLiveRequest,
      pb.LeaseTimeToLiveResponse,
      pb.LeaseTimeToLiveRequest.fromPartial({ ID: id, keys: true }),
    );
  }
  watch(): WatchCall {
    return this.#client.makeBidiStreamRequest(
      '/etcdserverpb.Watch/Watch',
      serialize(pb.WatchRequest),
      deserialize(pb.WatchResponse),
    );
  }
  /** Waits for a connection. Rejects after `timeoutMs`. */
  connected(timeoutMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#client.waitForReady(Date.now() + timeoutMs, (error) =>
        error === undefined ? resolve() : reject(error),
      );
    });
  }
  close(): void {
    this.#client.close();
  }

  #unary<Q, A>(method: string, input: Codec<Q>, output: Codec<A>, request: Q): Promise<A> {
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(
        `/etcdserverpb.${method}`,
        serialize(input),
        deserialize(output),
        request,
        { deadline: Date.now() + this.#deadlineMs },
        (error, answer) => {
          if (error !== null) reject(error);
          else if (answer === undefined) reject(new Error(`${method}: no response`));
          else resolve(answer);
        },
      );
    });
  }
}
