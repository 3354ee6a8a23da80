import { createHash } from 'node:crypto';
import type { Key } from '../../replication/types.ts';

/** V8 hashes a longer string by its length alone, so that a Map compares all long keys at each look-up. */
const HASHED_LENGTH_MAX = 16_383;

/** Finding such a key takes time in proportion to its length: several milliseconds for a megabyte. */
const isLongKey = (key: Key): boolean => key.length > HASHED_LENGTH_MAX;

const digestOf = (key: Key): string => createHash('sha256').update(key, 'latin1').digest('base64');

/** A Map by key that stays fast whatever keys a client chooses. */
export class KeyMap<V> {
  readonly #short = new Map<Key, V>();
  /** By the digest of the key. */
  readonly #long = new Map<string, V>();

  get size(): number {
    return this.#short.size + this.#long.size;
  }

  get(key: Key): V | undefined {
    if (!isLongKey(key)) return this.#short.get(key);
    return this.#long.size === 0 ? undefined : this.#long.get(digestOf(key));
  }

  set(key: Key, value: V): void {
    if (isLongKey(key)) this.#long.set(digestOf(key), value);
    else this.#short.set(key, value);
  }

  delete(key: Key): void {
    if (isLongKey(key)) this.#long.delete(digestOf(key));
    else this.#short.delete(key);
  }

  *values(): IterableIterator<V> {
    yield* this.#short.values();
    yield* this.#long.values();
  }
}
