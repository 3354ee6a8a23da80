import type { Key } from '../replica/types.ts';
import { KeyMap } from './key-map.ts';

/** The entry of a key in the keyspace. There is one for each key, and unlike a long key it hashes well. */
export interface LeasedKey {
  readonly key: Key;
}

/** A Set copies all its entries at once when it grows or shrinks. */
const SET_SIZE_MAX = 16_384;

interface FurtherSets {
  /** Oldest first. */
  readonly all: Set<Set<LeasedKey>>;
  readonly byKey: KeyMap<Set<LeasedKey>>;
}

/** The keys of one lease, in the order in which they were attached. */
export class LeasedKeys {
  readonly #first = new Set<LeasedKey>();
  /** Keys are added only here, so an iteration cannot have passed their place. */
  #last = this.#first;
  #further: FurtherSets | null = null;

  get size(): number {
    return this.#first.size + (this.#further?.byKey.size ?? 0);
  }

  has(entry: LeasedKey): boolean {
    return this.#setOf(entry).has(entry);
  }

  add(entry: LeasedKey): void {
    if (this.#last.size >= SET_SIZE_MAX) {
      this.#further ??= { all: new Set(), byKey: KeyMap.large() };
      this.#further.all.add((this.#last = new Set()));
    }
    if (this.#further !== null && this.has(entry)) return;
    this.#last.add(entry);
    this.#further?.byKey.set(entry.key, this.#last);
  }

  delete(entry: LeasedKey): void {
    const set = this.#setOf(entry);
    if (!set.delete(entry) || this.#further === null) return;
    this.#further.byKey.delete(entry.key);
    if (set.size === 0 && set !== this.#last) this.#further.all.delete(set);
  }

  /** Includes keys that are added during the iteration. */
  *keys(): IterableIterator<Key> {
    for (const { key } of this.#first) yield key;
    for (const set of this.#further?.all ?? []) for (const { key } of set) yield key;
  }

  #setOf({ key }: LeasedKey): Set<LeasedKey> {
    return this.#further?.byKey.get(key) ?? this.#first;
  }
}
