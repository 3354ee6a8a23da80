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
  /** A shard is removed with its last entry, so that a table that shrinks releases its memory. */
  shards: (Table<V> | undefined)[] | null;
  /** The table that has this one in its `shards`, at `index`. */
  readonly parent: Table<V> | null;
  readonly index: number;
}

function newTable<V>(parent: Table<V> | null, index: number): Table<V> {
  return { map: new Map(), shards: null, parent, index };
}

/**
 * A Map for millions of entries. When a Map outgrows its capacity, it copies all entries at once, which
 * takes over 100 ms with half a million. Here each of many small Maps grows by itself.
 *
 * It may change during an iteration: an entry that exists all the time is visited once. Entries are in no
 * particular order, so one that is added meanwhile may be missed.
 */
export class LargeMap<V> {
  readonly #root = newTable<V>(null, 0);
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
    const table = this.#tableOf(key, true);
    const { map } = table;
    this.#size -= map.size;
    map.set(key, value);
    this.#size += map.size;
    if (map.size >= (table === this.#root ? FIRST_ENTRIES : SHARD_ENTRIES))
      table.shards ??= new Array<Table<V> | undefined>(SHARDS);
  }

  delete(key: string): boolean {
    const { map, shards, parent, index } = this.#tableOf(key);
    if (!map.delete(key)) return false;
    this.#size--;
    if (map.size === 0 && shards === null && parent !== null) parent.shards![index] = undefined;
    return true;
  }

  clear(): void {
    for (const map of this.#maps()) map.clear();
    this.#root.shards = null;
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
    for (const { shards } of tables)
      if (shards !== null) tables.push(...shards.filter((shard) => shard !== undefined));
    return tables.map(({ map }) => map);
  }

  /** The table that has the key, if it exists. With `isForWrite`, also the right table for a new key. */
  #tableOf(key: string, isForWrite = false): Table<V> {
    let table = this.#root;
    let digest: string | undefined;
    for (let level = 0; table.shards !== null && !table.map.has(key); level++) {
      // A client can choose keys with the same fast hash. With SHA-256, filling one more level takes it 256
      // times as many attempts.
      const index =
        level === 0
          ? firstShardOf(key)
          : (digest ??= digestOf('sha256', key, 'binary')).charCodeAt(level - 1);
      if (table.shards[index] === undefined && !isForWrite) break;
      table = table.shards[index] ??= newTable(table, index);
    }
    return table;
  }
}

function firstShardOf(key: string): number {
  const hash = hashOfText(key);
  return (hash ^ (hash >>> 16)) & (SHARDS - 1);
}
