import type { Key } from '../replica/types.ts';
import { KeyMap } from './key-map.ts';

/** A table with more keys is divided into shards. */
const UNDIVIDED_KEYS = 4_096;
const SHARDS = 256;
/** Keys usually differ near their end. Reading all of a long one would take too long. */
const HASHED_LENGTH = 128;

/** FNV-1a. */
function shardOf(key: Key): number {
  let hash = 0x811c9dc5 | 0;
  for (let i = Math.max(0, key.length - HASHED_LENGTH); i < key.length; i++)
    hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193);
  return (hash ^ (hash >>> 16)) & (SHARDS - 1);
}

/**
 * Entries by their keys, for millions of them. A full Map copies all of its entries at once, which takes
 * over 100 ms with half a million keys. Here each of many small Maps grows by itself.
 */
export class KeyTable<Entry extends { readonly key: Key }> {
  #shards = [new KeyMap<Entry>()];
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(key: Key): Entry | undefined {
    return this.#shard(key).get(key);
  }

  /** Adds the entry, or replaces the one with the same key. */
  put(entry: Entry): void {
    const shard = this.#shard(entry.key);
    this.#size -= shard.size;
    shard.set(entry.key, entry);
    this.#size += shard.size;
    if (this.#size > UNDIVIDED_KEYS && this.#shards.length === 1) this.#divide(shard);
  }

  delete(key: Key): void {
    const shard = this.#shard(key);
    this.#size -= shard.size;
    shard.delete(key);
    this.#size += shard.size;
  }

  /** In no particular order. No entry may be added meanwhile. */
  *values(): IterableIterator<Entry> {
    for (const shard of this.#shards) yield* shard.values();
  }

  #shard(key: Key): KeyMap<Entry> {
    return this.#shards[this.#shards.length === 1 ? 0 : shardOf(key)]!;
  }

  #divide(all: KeyMap<Entry>): void {
    this.#shards = Array.from({ length: SHARDS }, () => new KeyMap());
    for (const entry of all.values()) this.#shard(entry.key).set(entry.key, entry);
  }
}
