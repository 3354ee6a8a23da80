/** Fills a store with objects whose keys look like those of pods, and whose values cannot be compressed. */
import { createCipheriv } from 'node:crypto';
import * as pb from '../../../datastore/api/generated/etcdserverpb/rpc.ts';
import { openCalls, type Calls } from '../calls.ts';

const CONNECTIONS = 10;
const CLIENTS = 100;
const NAMESPACES = 1_000;
const POOL_BYTES = 4 * 2 ** 20;
/** The same random bytes in every run. */
const POOL = createCipheriv('aes-128-ctr', Buffer.alloc(16), Buffer.alloc(16)).update(
  Buffer.alloc(POOL_BYTES),
);

export const OBJECT_PREFIX = '/registry/pods/';

const digits = (value: number, length: number): string => String(value).padStart(length, '0');

/** Has 43 bytes. Consecutive objects are in different namespaces. */
export const keyOf = (object: number): string =>
  `${OBJECT_PREFIX}ns-${digits(object % NAMESPACES, 4)}/pod-${digits(object, 16)}`;

export const objectOf = (key: string): number => Number(key.slice(key.lastIndexOf('-') + 1));

/** Writes with 100 clients, and remembers what each object must contain. */
export class Objects {
  readonly count: number;
  readonly #valueBytes: number;
  /** For each object, where its value begins in the pool. */
  readonly #offsets: Uint32Array;
  /** Of Park and Miller's generator, so that all stores get the same writes. */
  #state = 1;
  #revision = 0n;

  constructor(count: number, valueBytes: number) {
    this.count = count;
    this.#valueBytes = valueBytes;
    this.#offsets = new Uint32Array(count);
  }

  valueOf(object: number): Buffer {
    const offset = this.#offsets[object]!;
    return POOL.subarray(offset, offset + this.#valueBytes);
  }

  create(endpoint: string): Promise<void> {
    return this.#put(endpoint, this.count, (index) => index);
  }

  /** Overwrites objects at random, and then compacts all history. */
  async overwrite(endpoint: string, total: number): Promise<void> {
    await this.#put(endpoint, total, () => this.#below(this.count));
    const calls = await openCalls(endpoint);
    const request = pb.CompactionRequest.fromPartial({ revision: this.#revision, physical: true });
    await calls
      .call('/etcdserverpb.KV/Compact', pb.CompactionRequest.encode(request).finish())
      .finally(calls.close);
  }

  async #put(endpoint: string, total: number, choose: (index: number) => number): Promise<void> {
    const connections = await Promise.all(Array.from({ length: CONNECTIONS }, () => openCalls(endpoint)));
    /** Of two puts of a key at the same time, either may be the last. */
    const busy = new Set<number>();
    let next = 0;
    const client = async (calls: Calls): Promise<void> => {
      while (next < total) {
        const object = choose(next);
        if (busy.has(object)) continue;
        next++;
        busy.add(object);
        this.#offsets[object] = this.#below(POOL_BYTES - this.#valueBytes);
        const put = pb.PutRequest.fromPartial({
          key: Buffer.from(keyOf(object)),
          value: this.valueOf(object),
        });
        const response = await calls.call('/etcdserverpb.KV/Put', pb.PutRequest.encode(put).finish());
        const { revision } = pb.PutResponse.decode(response).header!;
        if (revision > this.#revision) this.#revision = revision;
        busy.delete(object);
      }
    };
    try {
      const length = Math.min(CLIENTS, this.count);
      await Promise.all(Array.from({ length }, (_, i) => client(connections[i % CONNECTIONS]!)));
    } finally {
      for (const calls of connections) calls.close();
    }
  }

  #below(limit: number): number {
    this.#state = (this.#state * 48_271) % (2 ** 31 - 1);
    return this.#state % limit;
  }
}
