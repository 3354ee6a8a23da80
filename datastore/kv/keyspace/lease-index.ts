import { IdMap } from '../../base/id-map.ts';
import type { Key } from '../../replication/types.ts';
import type { KeyEntry } from '../../disk/tables/key-entry.ts';
import type { Keys } from '../../disk/tables/keys.ts';

/** The keys attached to each lease, in the applied state. */
export class LeaseIndex {
  readonly #keys: Keys;
  /** The ids of their entries. */
  readonly #entries = new IdMap<Set<number>>();

  constructor(keys: Keys) {
    this.#keys = keys;
  }

  /** Moves a key from the lease of its previous version to another; 0n: no lease. */
  move({ id }: KeyEntry, from: bigint, to: bigint): void {
    if (from === to) return;
    if (from !== 0n) {
      const entries = this.#entries.get(from);
      entries?.delete(id);
      if (entries?.size === 0) this.#entries.delete(from);
    }
    if (to !== 0n) {
      let entries = this.#entries.get(to);
      if (entries === undefined) this.#entries.set(to, (entries = new Set()));
      entries.add(id);
    }
  }

  has(lease: bigint, { id }: KeyEntry): boolean {
    return this.#entries.get(lease)?.has(id) === true;
  }

  /** Includes keys that are attached during the iteration. The check of permissions relies on that. */
  *keysOf(lease: bigint): IterableIterator<Key> {
    for (const id of this.#entries.get(lease) ?? []) yield this.#keys.byId(id).key;
  }

  /** Every lease that has keys. */
  leases(): Iterable<bigint> {
    return this.#entries.keys();
  }
}
