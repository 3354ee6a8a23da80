const SHARDS = 256;
/** So many consecutive counters share a shard. Otherwise all shards would grow during the same frame. */
const RUN_LENGTH = 1_024;

/**
 * A Map for millions of keys that have a Lamport counter. Like `LargeMap` it consists of small Maps that grow
 * by themselves, but it needs no text for each key. Entries are in no particular order.
 */
export class CounterMap<K, V> {
  readonly #counterOf: (key: K) => number;
  readonly #shards = new Map<number, Map<K, V>>();
  #size = 0;

  constructor(counterOf: (key: K) => number) {
    this.#counterOf = counterOf;
  }

  get size(): number {
    return this.#size;
  }

  get(key: K): V | undefined {
    return this.#shards.get(this.#shardOf(key))?.get(key);
  }

  set(key: K, value: V): void {
    const number = this.#shardOf(key);
    let shard = this.#shards.get(number);
    if (shard === undefined) this.#shards.set(number, (shard = new Map<K, V>()));
    this.#size -= shard.size;
    shard.set(key, value);
    this.#size += shard.size;
  }

  delete(key: K): boolean {
    const existed = this.#shards.get(this.#shardOf(key))?.delete(key) === true;
    if (existed) this.#size--;
    return existed;
  }

  *keys(): IterableIterator<K> {
    for (const shard of this.#shards.values()) yield* shard.keys();
  }

  #shardOf(key: K): number {
    return Math.floor(this.#counterOf(key) / RUN_LENGTH) % SHARDS;
  }
}
