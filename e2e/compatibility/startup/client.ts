/** A gRPC client without limits on the size of messages. */
import type { ChannelCredentials } from '@grpc/grpc-js';
import * as pb from '../../../datastore/api/generated/etcdserverpb/rpc.ts';
import { GrpcClient, type Codec } from '../../support/grpc.ts';

const DEADLINE_MS = 120_000;

/** Puts of the keys 0, 1, 2 and so on. */
export const puts = (count: number): object[] =>
  Array.from({ length: count }, (_, i) => ({
    request: { $case: 'request_put', value: { key: Buffer.from(`${i}`), value: Buffer.from('v') } },
  }));

export class Client implements Disposable {
  readonly #client: GrpcClient;

  constructor(endpoint: string, tls?: ChannelCredentials) {
    const channel = {
      'grpc.ssl_target_name_override': 'localhost',
      'grpc-node.max_session_memory': Number.MAX_SAFE_INTEGER,
    };
    this.#client = new GrpcClient(endpoint, { tls, channel, deadlineMs: DEADLINE_MS });
  }

  call<Q, A>(method: string, input: Codec<Q>, output: Codec<A>, request: object): Promise<A> {
    return this.#client.unary([`/etcdserverpb.${method}`, input, output], request);
  }

  put(key: string, value: Buffer): Promise<pb.PutResponse> {
    return this.call('KV/Put', pb.PutRequest, pb.PutResponse, { key: Buffer.from(key), value });
  }

  get(key: string): Promise<pb.RangeResponse> {
    return this.call('KV/Range', pb.RangeRequest, pb.RangeResponse, { key: Buffer.from(key) });
  }

  txn(request: object): Promise<pb.TxnResponse> {
    return this.call('KV/Txn', pb.TxnRequest, pb.TxnResponse, request);
  }

  [Symbol.dispose](): void {
    this.#client.close();
  }
}
