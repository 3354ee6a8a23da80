import { hash as digestOf } from 'node:crypto';

/** Entries beyond this number go into shards. */
const FIRST_ENTRIES = 4_096;
const SHARDS = 256;
/** A shard of this size gets shards of its own. With well-spread keys, that takes four million. */
const SHARD_ENTRIES = 16_384;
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

/** The first entries stay in `map`, so a small table costs little, and no entry ever moves. */
interface Table<K, V> {
  readonly map: Map<K, V>;
  shards: Table<K, V>[] | null;
}

const newTable = <K, V>(): Table<K, V> => ({ map: new Map(), shards: null });

/**
 * A Map for millions of entries. When a Map outgrows its capacity, it copies all entries at once, which
 * takes over 100 ms with half a million. Here each of many small Maps grows by itself.
 *
 * It may change during an iteration: an entry that exists all the time is visited once. Entries are in no
 * particular order, so one that is added meanwhile may be missed.
 */
export class LargeMap<K extends string | bigint, V> {
  readonly #hash: (key: K) => number;
  readonly #root = newTable<K, V>();
  #size = 0;

  /** @param hash returns 32 bits */
  constructor(hash: (key: K) => number) {
    this.#hash = hash;
  }

  get size(): number {
    return this.#size;
  }

  get(key: K): V | undefined {
    return this.#tableOf(key).map.get(key);
  }

  has(key: K): boolean {
    return this.#tableOf(key).map.has(key);
  }

  set(key: K, value: V): void {
    const table = this.#tableOf(key);
    const { map } = table;
    this.#size -= map.size;
    map.set(key, value);
    this.#size += map.size;
    if (map.size >= (table === this.#root ? FIRST_ENTRIES : SHARD_ENTRIES))
      table.shards ??= Array.from({ length: SHARDS }, newTable<K, V>);
  }

  delete(key: K): void {
    if (this.#tableOf(key).map.delete(key)) this.#size--;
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
    const tables = [this.#root];
    for (const { shards } of tables) if (shards !== null) tables.push(...shards);
    return tables.map(({ map }) => map);
  }

  #tableOf(key: K): Table<K, V> {
    const root = this.#root;
    if (root.shards === null || root.map.has(key)) return root;
    const hash = this.#hash(key);
    let table = root.shards[(hash ^ (hash >>> 16)) & (SHARDS - 1)]!;
    // A client can choose keys with the same fast hash. With SHA-256, filling one more level takes it 256
    // times as many attempts.
    let digest: string | undefined;
    for (let level = 0; table.shards !== null && !table.map.has(key); level++) {
      digest ??= digestOf('sha256', String(key), 'binary');
      table = table.shards[digest.charCodeAt(level)]!;
    }
    return table;
  }
}
