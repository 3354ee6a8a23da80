/** Entries beyond this number go into shards. */
const FIRST_ENTRIES = 4_096;
const SHARDS = 256;
/** Keys usually differ near their end. Reading all of a long one would take too long. */
const HASHED_LENGTH = 128;

/** FNV-1a. */
export function hashOfText(text: string): number {
  let hash = 0x811c9dc5 | 0;
  for (let i = Math.max(0, text.length - HASHED_LENGTH); i < text.length; i++)
    hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return hash;
}

/** For numbers of 64 bits, such as the IDs of leases. */
export const hashOfId = (id: bigint): number =>
  Math.imul(Number(BigInt.asIntN(32, id ^ (id >> 32n))), 0x9e3779b1);

/**
 * A Map for millions of entries. When a Map outgrows its capacity, it copies all entries at once, which
 * takes over 100 ms with half a million. Here each of many small Maps grows by itself.
 *
 * It may change during an iteration: an entry that exists all the time is visited once. Entries are in no
 * particular order, so one that is added meanwhile may be missed.
 */
export class LargeMap<K, V> {
  readonly #hash: (key: K) => number;
  /** The first entries stay here, so that a small map costs no more than a Map, and no entry ever moves. */
  readonly #first = new Map<K, V>();
  #shards: Map<K, V>[] | null = null;
  #size = 0;

  /** @param hash returns 32 bits */
  constructor(hash: (key: K) => number) {
    this.#hash = hash;
  }

  get size(): number {
    return this.#size;
  }

  get(key: K): V | undefined {
    return this.#mapOf(key).get(key);
  }

  has(key: K): boolean {
    return this.#mapOf(key).has(key);
  }

  set(key: K, value: V): void {
    const map = this.#mapOf(key);
    this.#size -= map.size;
    map.set(key, value);
    this.#size += map.size;
    if (this.#size >= FIRST_ENTRIES) this.#shards ??= Array.from({ length: SHARDS }, () => new Map<K, V>());
  }

  delete(key: K): void {
    if (this.#mapOf(key).delete(key)) this.#size--;
  }

  *keys(): IterableIterator<K> {
    for (const map of this.#maps()) yield* map.keys();
  }

  *values(): IterableIterator<V> {
    for (const map of this.#maps()) yield* map.values();
  }

  *[Symbol.iterator](): IterableIterator<[K, V]> {
    for (const map of this.#maps()) yield* map;
  }

  #maps(): Map<K, V>[] {
    return [this.#first, ...(this.#shards ?? [])];
  }

  #mapOf(key: K): Map<K, V> {
    if (this.#shards === null || this.#first.has(key)) return this.#first;
    const hash = this.#hash(key);
    return this.#shards[(hash ^ (hash >>> 16)) & (SHARDS - 1)]!;
  }
}
