/** A connection to an etcd, a kine or an EdgeStore whose keys are copied, or to which they are copied. */
import { status, type CallOptions, type Client, type ClientDuplexStream } from '@grpc/grpc-js';
import {
  DeleteRangeRequest,
  DeleteRangeResponse,
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  SnapshotRequest,
  SnapshotResponse,
  TxnRequest,
  TxnResponse,
  WatchRequest,
  WatchResponse,
} from '../../api/generated/etcdserverpb/rpc.ts';
import type { KeyValue } from '../../api/generated/mvccpb/kv.ts';
import type { MessageCodec } from '../../api/services/rpc.ts';
import { ConfigError } from '../../config/errors.ts';
import { openClient, type ClientCredentials, type Endpoint } from '../client.ts';

const TIMEOUT_MS = 30_000;
/** A large value takes long on a slow link. If the link fails, that is noticed earlier. */
const RANGE_TIMEOUT_MS = 600_000;

/** A request has failed. It is a `ConfigError`, so that the command ends with its message only. */
export class StoreError extends ConfigError {
  /** The error of the server, without the address. */
  readonly reason: string;
  readonly timedOut: boolean;
  /** The server has refused the request itself, for example for its size. */
  readonly isInvalid: boolean;

  constructor(endpoint: Endpoint, error: unknown) {
    const { code, details, message } = error as { code?: status; details?: string; message: string };
    const reason = details || message;
    super(`${endpoint.address}: ${reason}`);
    this.reason = reason;
    this.timedOut = code === status.DEADLINE_EXCEEDED;
    this.isInvalid = code === status.INVALID_ARGUMENT || reason.includes('larger than max');
  }
}

const serializer =
  <T>(codec: MessageCodec<T>) =>
  (message: T): Buffer =>
    Buffer.from(codec.encode(message).finish());

/** All methods reject with a `StoreError`. */
export class StoreClient {
  readonly endpoint: Endpoint;
  readonly #client: Client;

  constructor(endpoint: Endpoint, files: ClientCredentials) {
    this.endpoint = endpoint;
    this.#client = openClient(endpoint, files, {
      'grpc.max_receive_message_length': -1,
      'grpc.max_send_message_length': -1,
    });
  }

  range(request: Partial<RangeRequest>, timeoutMs = RANGE_TIMEOUT_MS): Promise<RangeResponse> {
    const message = RangeRequest.fromPartial(request);
    return this.call('KV/Range', RangeRequest, RangeResponse, message, timeoutMs);
  }

  async put(key: Buffer, value: Buffer, lease: bigint): Promise<void> {
    await this.call('KV/Put', PutRequest, PutResponse, PutRequest.fromPartial({ key, value, lease }));
  }

  /** Puts keys in one transaction. */
  async putAll(kvs: readonly KeyValue[]): Promise<void> {
    const success = kvs.map(({ key, value, lease }) => ({
      request: { $case: 'request_put' as const, value: PutRequest.fromPartial({ key, value, lease }) },
    }));
    await this.call('KV/Txn', TxnRequest, TxnResponse, { compare: [], success, failure: [] });
  }

  async delete(key: Buffer): Promise<void> {
    const request = DeleteRangeRequest.fromPartial({ key });
    await this.call('KV/DeleteRange', DeleteRangeRequest, DeleteRangeResponse, request);
  }

  /**
   * Waits until the replica's earlier writes have the copies that `--write-acks` demands. A deletion that
   * finds no key does that.
   * @param prefix of keys that the user may write
   */
  async waitForCopies(prefix: Buffer): Promise<void> {
    // An empty range. Its end must not be a single zero byte, which means "all keys".
    const key = Buffer.concat([prefix, Buffer.from([1])]);
    const request = DeleteRangeRequest.fromPartial({ key, range_end: key });
    await this.call('KV/DeleteRange', DeleteRangeRequest, DeleteRangeResponse, request);
  }

  /** The current revision. */
  async revision(): Promise<bigint> {
    const { header } = await this.range({ key: Buffer.from([0]), keys_only: true });
    return header?.revision ?? 0n;
  }

  /** @throws StoreError, also if there is such a lease already */
  async grantLease(id: bigint, ttl: bigint): Promise<void> {
    const request = LeaseGrantRequest.fromPartial({ ID: id, TTL: ttl });
    await this.call('Lease/LeaseGrant', LeaseGrantRequest, LeaseGrantResponse, request);
  }

  /** The granted TTL in seconds; 0 if there is no such lease. An expired one exists until it is revoked. */
  async leaseTtl(id: bigint): Promise<bigint> {
    const request = LeaseTimeToLiveRequest.fromPartial({ ID: id });
    const { grantedTTL } = await this.call(
      'Lease/LeaseTimeToLive',
      LeaseTimeToLiveRequest,
      LeaseTimeToLiveResponse,
      request,
    );
    return grantedTTL;
  }

  /** @returns whether the lease exists */
  async renewLease(id: bigint): Promise<boolean> {
    const codecs = [LeaseKeepAliveRequest, LeaseKeepAliveResponse] as const;
    const stream = this.#stream('Lease/LeaseKeepAlive', ...codecs, { deadline: Date.now() + TIMEOUT_MS });
    try {
      stream.write(LeaseKeepAliveRequest.fromPartial({ ID: id }));
      for await (const { TTL } of stream as AsyncIterable<LeaseKeepAliveResponse>) return TTL > 0n;
      return false;
    } catch (error) {
      throw new StoreError(this.endpoint, error);
    } finally {
      stream.cancel();
    }
  }

  /** The contents of a snapshot, with the hash at its end. */
  async *snapshot(): AsyncGenerator<Uint8Array, void> {
    const stream = this.#stream('Maintenance/Snapshot', SnapshotRequest, SnapshotResponse);
    try {
      stream.end(SnapshotRequest.create());
      for await (const { blob } of stream as AsyncIterable<SnapshotResponse>) yield blob;
    } catch (error) {
      throw new StoreError(this.endpoint, error);
    } finally {
      stream.cancel();
    }
  }

  watch(): ClientDuplexStream<WatchRequest, WatchResponse> {
    return this.#stream('Watch/Watch', WatchRequest, WatchResponse);
  }

  close(): void {
    this.#client.close();
  }

  #stream<Q, A>(
    method: string,
    request: MessageCodec<Q>,
    response: MessageCodec<A>,
    options: CallOptions = {},
  ): ClientDuplexStream<Q, A> {
    return this.#client.makeBidiStreamRequest(
      `/etcdserverpb.${method}`,
      serializer(request),
      (bytes: Buffer) => response.decode(bytes),
      options,
    );
  }

  call<Q, A>(
    method: string,
    request: MessageCodec<Q>,
    response: MessageCodec<A>,
    message: Q,
    timeoutMs = TIMEOUT_MS,
  ): Promise<A> {
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(
        `/etcdserverpb.${method}`,
        serializer(request),
        (bytes: Buffer) => response.decode(bytes),
        message,
        { deadline: Date.now() + timeoutMs },
        (error, answer) => {
          if (error === null && answer !== undefined) resolve(answer);
          else reject(new StoreError(this.endpoint, error ?? new Error('no response')));
        },
      );
    });
  }
}
