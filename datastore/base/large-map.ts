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

/** The first entries stay in `map`, so a small table costs little, and no entry ever moves. */
interface Table<V> {
  readonly map: Map<string, V>;
  shards: Table<V>[] | null;
}

const newTable = <V>(): Table<V> => ({ map: new Map(), shards: null });

/**
 * A Map for millions of entries. When a Map outgrows its capacity, it copies all entries at once, which
 * takes over 100 ms with half a million. Here each of many small Maps grows by itself.
 *
 * It may change during an iteration: an entry that exists all the time is visited once. Entries are in no
 * particular order, so one that is added meanwhile may be missed.
 */
export class LargeMap<V> {
  readonly #root = newTable<V>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(key: string): V | undefined {
    return this.#tableOf(key).map.get(key);
  }

  has(key: string): boolean {
    return this.#tableOf(key).map.has(key);
  }

  set(key: string, value: V): void {
    const table = this.#tableOf(key);
    const { map } = table;
    this.#size -= map.size;
    map.set(key, value);
    this.#size += map.size;
    if (map.size >= (table === this.#root ? FIRST_ENTRIES : SHARD_ENTRIES))
      table.shards ??= Array.from({ length: SHARDS }, newTable<V>);
  }

  delete(key: string): boolean {
    const existed = this.#tableOf(key).map.delete(key);
    if (existed) this.#size--;
    return existed;
  }

  clear(): void {
    for (const map of this.#maps()) map.clear();
    this.#size = 0;
  }

  *keys(): IterableIterator<string> {
    for (const map of this.#maps()) yield* map.keys();
  }

  *values(): IterableIterator<V> {
    for (const map of this.#maps()) yield* map.values();
  }

  *[Symbol.iterator](): IterableIterator<[string, V]> {
    for (const map of this.#maps()) yield* map;
  }

  #maps(): Map<string, V>[] {
    const tables = [this.#root];
    for (const { shards } of tables) if (shards !== null) tables.push(...shards);
    return tables.map(({ map }) => map);
  }

  #tableOf(key: string): Table<V> {
    const root = this.#root;
    if (root.shards === null || root.map.has(key)) return root;
    const hash = hashOfText(key);
    let table = root.shards[(hash ^ (hash >>> 16)) & (SHARDS - 1)]!;
    // A client can choose keys with the same fast hash. With SHA-256, filling one more level takes it 256
    // times as many attempts.
    let digest: string | undefined;
    for (let level = 0; table.shards !== null && !table.map.has(key); level++) {
      digest ??= digestOf('sha256', key, 'binary');
      table = table.shards[digest.charCodeAt(level)]!;
    }
    return table;
  }
}
