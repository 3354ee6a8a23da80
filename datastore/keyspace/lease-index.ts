import { IdMap } from '../base/id-map.ts';
import type { Key } from '../replica/types.ts';
import type { KeyValue } from './types.ts';

/** The entry of a key in the keyspace. There is one for each key, and unlike a long key it hashes well. */
interface LeasedKey {
  readonly key: Key;
}

/** The keys attached to each lease, in the applied state. */
export class LeaseIndex {
  readonly #entries = new IdMap<Set<LeasedKey>>();

  /**
   * Moves a key from the lease of its previous version to another; 0n: no lease.
   * @param before null: the key did not exist
   */
  move(entry: LeasedKey, before: KeyValue | null, to: bigint): void {
    const from = before?.lease ?? 0n;
    if (from === to) return;
    if (from !== 0n) {
      const entries = this.#entries.get(from);
      entries?.delete(entry);
      if (entries?.size === 0) this.#entries.delete(from);
    }
    if (to !== 0n) {
      let entries = this.#entries.get(to);
      if (entries === undefined) this.#entries.set(to, (entries = new Set()));
      entries.add(entry);
    }
  }

  has(lease: bigint, entry: LeasedKey): boolean {
    return this.#entries.get(lease)?.has(entry) === true;
  }

  /** Includes keys that are attached during the iteration. The check of permissions relies on that. */
  *keysOf(lease: bigint): IterableIterator<Key> {
    for (const { key } of this.#entries.get(lease) ?? []) yield key;
  }

  /** Every lease that has keys. */
  leases(): Iterable<bigint> {
    return this.#entries.keys();
  }
}
