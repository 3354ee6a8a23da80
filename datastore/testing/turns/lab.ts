/** A real store in this process, and clients that call its services without a network. */
import type { Backend } from '../../api/backend.ts';
import type { GrpcResponse } from '../../api/codec/grpc-frame.ts';
import { serviceContext } from '../../api/context.ts';
import * as pb from '../../api/generated/etcdserverpb/rpc.ts';
import type { Method, Receiver, StreamCall } from '../../api/grpc/types.ts';
import { MemoryBudget } from '../../api/memory-budget.ts';
import { allMethods } from '../../api/services/all.ts';
import type { MessageCodec } from '../../api/services/rpc.ts';
import { limits } from '../../base/limits.ts';
import { memoryAuth } from '../../auth/testing/memory-auth.ts';
import { silent } from '../../host/log.ts';
import { nodeClock } from '../../host/node-clock.ts';
import { TimeSlices } from '../../host/time-slices.ts';
import type { Store } from '../../store/store.ts';
import { soon } from './turn-meter.ts';

/** What many watchers watch: all the same key, or each a key or a range of its own. */
export type Watched = 'one key' | 'keys' | 'ranges';
type WatchRequest = NonNullable<pb.DeepPartial<pb.WatchRequest>['request_union']>;

/** A call whose client takes everything at once. */
export class FakeCall implements StreamCall {
  readonly method: Method;
  readonly metadata = {};
  readonly client = { address: '', commonName: null };
  readonly memory = new MemoryBudget(limits.client_memory_bytes, silent, nodeClock).open('', () => {});
  ended = false;
  bufferedBytes = 0;
  /** The client does not read. */
  stalled = false;
  frames = 0;
  #onEnded: (() => void)[] = [];
  #onDrain: (() => void)[] = [];

  constructor(method: Method) {
    this.method = method;
  }
  onEnded(fn: () => void): void {
    this.#onEnded.push(fn);
  }
  send(frame: Buffer): void {
    this.frames++;
    if (this.stalled) this.bufferedBytes += frame.length;
  }
  onDrain(fn: () => void): void {
    if (this.stalled) this.#onDrain.push(fn);
    else nodeClock.soon(fn);
  }
  read(): void {
    this.stalled = false;
    this.bufferedBytes = 0;
    for (const fn of this.#onDrain.splice(0)) fn();
  }
  end(): void {
    if (this.ended) return;
    this.ended = true;
    for (const fn of this.#onEnded.splice(0)) fn();
  }
}

/** A store with its services. */
export class Lab {
  readonly store: Store;
  readonly backend: Backend;
  readonly #methods: ReadonlyMap<string, Method>;

  constructor(store: Store) {
    this.store = store;
    const serving = { refusal: () => null, onChange: () => () => {} };
    this.backend = { ...store, auth: memoryAuth().auth, serving };
    const context = serviceContext(
      this.backend,
      { etcd: '3.7.3', cluster: '3.7.0', edgestore: '0.0.0' },
      limits.request_bytes,
      new TimeSlices(nodeClock),
      new MemoryBudget(limits.client_memory_bytes, silent, nodeClock),
    );
    this.#methods = new Map(
      allMethods(context).map((method) => [`${method.service.replace(/^.*\./, '')}/${method.name}`, method]),
    );
  }

  /** Prepares a unary call. Its client takes the response as soon as it can. */
  call<Q>(name: string, codec: MessageCodec<Q>, request: Q): () => Promise<string> {
    const method = this.#methods.get(name);
    if (method?.type !== 'unary') throw new Error(`${name} is not a unary method`);
    const bytes = Buffer.from(codec.encode(request).finish());
    return () => this.#send(method, bytes);
  }

  async #send(method: Method & { type: 'unary' }, bytes: Buffer): Promise<string> {
    try {
      const response: GrpcResponse = await method.handle(bytes, new FakeCall(method));
      if (!Buffer.isBuffer(response))
        for (const _ of response.fields()) {
          await soon();
        }
      return `${(response.length / 1_024).toFixed(0)} KiB`;
    } catch (error) {
      return (error as Error).message;
    }
  }

  watch(): {
    call: FakeCall;
    receiver: Receiver;
    create(from: number, count: number, watched?: Watched): Promise<void>;
    cancel(from: number, count: number): Promise<void>;
  } {
    const method = this.#methods.get('Watch/Watch');
    if (method?.type !== 'bidi_stream') throw new Error('Watch is a stream');
    const call = new FakeCall(method);
    const receiver = method.handle(call);
    const send = async (from: number, count: number, request: (i: number) => WatchRequest) => {
      for (let i = from; i < from + count; i++) {
        const message = pb.WatchRequest.fromPartial({ request_union: request(i) });
        receiver.message(Buffer.from(pb.WatchRequest.encode(message).finish()));
        // As in a server, whose connections get a few milliseconds of each turn.
        if (i % 64 === 0) await soon();
      }
    };
    const create = (from: number, count: number, watched: Watched = 'one key'): Promise<void> =>
      send(from, count, (i) => {
        const key = Buffer.from(watched === 'keys' && i > 0 ? `w${i}` : 'w');
        const range = watched === 'ranges' ? { range_end: Buffer.from(`w${i}~`) } : {};
        return { $case: 'create_request', value: { key, ...range } };
      });
    const cancel = (from: number, count: number): Promise<void> =>
      send(from, count, (i) => ({ $case: 'cancel_request', value: { watch_id: BigInt(i) } }));
    return { call, receiver, create, cancel };
  }

  async put(key: string, value: string | Buffer = 'v', lease = 0n): Promise<void> {
    await this.store.kv.put({
      key,
      value: Buffer.from(value as string),
      lease,
      prevKv: false,
      ignoreValue: false,
      ignoreLease: false,
    });
  }

  /** Writes `count` keys, a thousand at a time. */
  async fill(prefix: string, count: number, lease = 0n, valueBytes = 100, suffix = ''): Promise<void> {
    const value = Buffer.alloc(valueBytes, 'v');
    for (let at = 0; at < count; at += 1_000) {
      const writes = Array.from({ length: Math.min(1_000, count - at) }, (_, i) => {
        const key = `${prefix}${String(at + i).padStart(7, '0')}${suffix}`;
        return { space: 0 as const, key, value, lease };
      });
      await this.store.replica.commit(writes).durable;
    }
  }
}
