/** Starts the API on a store in memory and a free port, and makes grpc-js clients for it. */
import grpc from '@grpc/grpc-js';
import { parseAddresses } from '../../config/urls.ts';
import { nodeClock } from '../../host/node-clock.ts';
import { type Logger, silent } from '../../host/log.ts';
import { type ApiOptions, ApiServer, type ListenAddresses } from '../server.ts';
import type { MessageCodec } from '../services/rpc.ts';
import { TestBackend } from './backend.ts';
import { testOptions } from './options.ts';

/** A method as a client needs it. */
export interface ClientMethod<Q, A> {
  readonly path: string;
  readonly request: MessageCodec<Q>;
  readonly response: MessageCodec<A>;
}

export class Harness {
  readonly backend: TestBackend;
  /** Messages that were logged as errors. */
  readonly errors: string[] = [];
  readonly server: ApiServer;
  readonly clients: grpc.Client[] = [];
  port = 0;

  constructor(backend: TestBackend, options: Partial<ApiOptions> = {}) {
    this.backend = backend;
    const log: Logger = { ...silent, error: (message) => void this.errors.push(message) };
    this.server = new ApiServer({ ...testOptions(this.backend, log), ...options });
  }

  static async start(
    options: Partial<ApiOptions> = {},
    listen: Partial<ListenAddresses> = {},
  ): Promise<Harness> {
    const harness = new Harness(await TestBackend.open(), options);
    const ports = await harness.server.open({
      client: parseAddresses('http://127.0.0.1:0'),
      http: [],
      metrics: [],
      certificates: null,
      ...listen,
    });
    harness.port = ports[0]!;
    return harness;
  }

  client(
    options: grpc.ClientOptions = {},
    credentials = grpc.credentials.createInsecure(),
    target = `127.0.0.1:${this.port}`,
  ): grpc.Client {
    const client = new grpc.Client(target, credentials, options);
    this.clients.push(client);
    return client;
  }

  async close(): Promise<void> {
    for (const client of this.clients) client.close();
    await this.server.stop();
    await this.backend.store.stop();
  }
}

export const serialize =
  <T>(codec: MessageCodec<T>) =>
  (message: T) =>
    Buffer.from(codec.encode(message).finish());
export const deserialize =
  <T>(codec: MessageCodec<T>) =>
  (bytes: Buffer) =>
    codec.decode(bytes);

/** Makes a unary call. Rejects with grpc-js's ServiceError (`code`, `details`). */
export function call<Q, A>(
  client: grpc.Client,
  method: ClientMethod<Q, A>,
  request: Q,
  options: grpc.CallOptions = {},
  metadata = new grpc.Metadata(),
): Promise<A> {
  return new Promise((resolve, reject) => {
    client.makeUnaryRequest(
      method.path,
      serialize(method.request),
      deserialize(method.response),
      request,
      metadata,
      options,
      (error, response) => (error ? reject(error) : resolve(response!)),
    );
  });
}

/** Waits until `condition` holds, for effects on the other side of a socket. Throws after 30 s. */
export async function until(condition: () => boolean): Promise<void> {
  const start = nodeClock.monotonicMs();
  while (!condition()) {
    if (nodeClock.monotonicMs() - start > 30_000) throw new Error(`still waiting: ${String(condition)}`);
    await new Promise<void>((resolve) => nodeClock.soon(resolve));
  }
}
