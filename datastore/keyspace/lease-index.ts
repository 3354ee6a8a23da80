import type { Key } from '../replica/types.ts';
import type { KeyValue } from './types.ts';

/** The entry of a key in the keyspace. There is one for each key, and unlike a long key it hashes well. */
interface LeasedKey {
  readonly key: Key;
}

interface Recording {
  readonly lease: bigint;
  readonly left: KeyValue[];
  /** Keys that were attached after the recording began. */
  readonly joined: Set<LeasedKey>;
}

/** The keys attached to each lease, in the applied state. */
export class LeaseIndex {
  readonly #entries = new Map<bigint, Set<LeasedKey>>();
  readonly #recordings = new Set<Recording>();

  /**
   * Moves a key from the lease of its previous version to another; 0n: no lease.
   * @param before null: the key did not exist
   */
  move(entry: LeasedKey, before: KeyValue | null, to: bigint): void {
    const from = before?.lease ?? 0n;
    if (from === to) return;
    if (this.#recordings.size > 0)
      for (const { lease, left, joined } of this.#recordings) {
        if (lease === to) joined.add(entry);
        else if (lease === from && !joined.has(entry)) left.push(before!);
      }
    if (from !== 0n) {
      const entries = this.#entries.get(from);
      entries?.delete(entry);
      if (entries?.size === 0) this.#entries.delete(from);
    }
    if (to !== 0n) {
      const entries = this.#entries.get(to);
      if (entries === undefined) this.#entries.set(to, new Set([entry]));
      else entries.add(entry);
    }
  }

  /**
   * Records which of the keys that a lease has now leave it, without visiting the others.
   * @returns a function that ends the recording, and returns their last versions with the lease
   */
  recordLeaving(lease: bigint): () => KeyValue[] {
    const recording: Recording = { lease, left: [], joined: new Set() };
    this.#recordings.add(recording);
    return () => {
      this.#recordings.delete(recording);
      return recording.left;
    };
  }

  has(lease: bigint, entry: LeasedKey): boolean {
    return this.#entries.get(lease)?.has(entry) === true;
  }

  *keysOf(lease: bigint): IterableIterator<Key> {
    for (const { key } of this.#entries.get(lease) ?? []) yield key;
  }

  /** Every lease that has keys. */
  leases(): Iterable<bigint> {
    return this.#entries.keys();
  }
}
