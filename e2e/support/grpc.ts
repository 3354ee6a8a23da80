/** The suites' client of gRPC. It neither retries nor checks, and returns every error unchanged. */
import {
  Client,
  credentials,
  type CallOptions,
  type ChannelCredentials,
  type ChannelOptions,
  type ClientDuplexStream,
  type ClientReadableStream,
} from '@grpc/grpc-js';

/** The functions of the generated code for a message. */
export interface Codec<T> {
  encode(message: T): { finish(): Uint8Array };
  decode(bytes: Uint8Array): T;
  fromPartial(message: object): T;
}

/** A path such as `/etcdserverpb.KV/Put`, and the messages of the request and the response. */
export type Method<Q, A> = readonly [path: string, input: Codec<Q>, output: Codec<A>];

export interface GrpcClientOptions {
  /** Default: no TLS. */
  readonly tls?: ChannelCredentials | undefined;
  readonly channel?: ChannelOptions;
  /** How long to wait for a response. */
  readonly deadlineMs?: number;
}

const wired = <Q, A>([path, input, output]: Method<Q, A>) =>
  [
    path,
    (message: Q): Buffer => Buffer.from(input.encode(message).finish()),
    (bytes: Buffer): A => output.decode(bytes),
  ] as const;

export class GrpcClient {
  readonly #client: Client;
  readonly #deadlineMs: number;

  /** @param endpoint `host:port`, or a URL */
  constructor(endpoint: string, { tls, channel, deadlineMs = 20_000 }: GrpcClientOptions = {}) {
    this.#deadlineMs = deadlineMs;
    this.#client = new Client(endpoint.replace(/^https?:\/\//, ''), tls ?? credentials.createInsecure(), {
      'grpc.max_receive_message_length': -1,
      // Each client has its own connections, so that none leads to an earlier process.
      'grpc.use_local_subchannel_pool': 1,
      ...channel,
    });
  }

  /** The options of a call that must end in time. */
  deadline(): CallOptions {
    return { deadline: Date.now() + this.#deadlineMs };
  }

  /** @param request may leave out fields @throws ServiceError */
  unary<Q, A>(method: Method<Q, A>, request: object): Promise<A> {
    return new Promise((resolve, reject) =>
      this.#client.makeUnaryRequest(
        ...wired(method),
        method[1].fromPartial(request),
        this.deadline(),
        (error, response) => (error === null ? resolve(response!) : reject(error)),
      ),
    );
  }

  serverStream<Q, A>(method: Method<Q, A>, request: object): ClientReadableStream<A> {
    return this.#client.makeServerStreamRequest(
      ...wired(method),
      method[1].fromPartial(request),
      this.deadline(),
    );
  }

  /** Has no deadline, unless `options` has one. */
  duplex<Q, A>(method: Method<Q, A>, options: CallOptions = {}): ClientDuplexStream<Q, A> {
    return this.#client.makeBidiStreamRequest(...wired(method), options);
  }

  /** Waits for a connection. Rejects after `timeoutMs`. */
  connected(timeoutMs: number): Promise<void> {
    return new Promise((resolve, reject) =>
      this.#client.waitForReady(Date.now() + timeoutMs, (error) =>
        error === undefined ? resolve() : reject(error),
      ),
    );
  }

  close(): void {
    this.#client.close();
  }
}
