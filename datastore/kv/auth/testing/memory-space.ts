/** A system space in memory, whose records a test exchanges with other spaces. */
import { compareStamps, type Stamp } from '../../../base/stamp.ts';
import type { Key, Write } from '../../../replication/types.ts';
import type { FactSpace } from '../types.ts';

export interface MemoryRecord extends Stamp {
  readonly writes: readonly Write[];
}

export class MemorySpace implements FactSpace {
  readonly slot: number;
  readonly records: MemoryRecord[] = [];
  /** Whether all members hold everything. */
  stable = false;
  readonly #heads = new Map<string, { stamp: Stamp; value: Uint8Array | null }>();
  readonly #listeners: ((key: Key, value: Uint8Array | null) => void)[] = [];
  readonly #known = new Set<string>();
  #lamport = 0;

  constructor(slot = 0) {
    this.slot = slot;
  }

  commit(writes: readonly Write[]): void {
    this.apply({ lamport: this.#lamport + 1, log: this.slot, writes });
  }

  /** Applies a record once. For each key the write with the highest stamp counts. */
  apply(record: MemoryRecord): void {
    const name = `${record.lamport}@${record.log}`;
    if (this.#known.has(name)) return;
    this.#known.add(name);
    this.records.push(record);
    this.#lamport = Math.max(this.#lamport, record.lamport);
    for (const { key, value } of record.writes) {
      const head = this.#heads.get(key);
      if (head !== undefined && compareStamps(head.stamp, record) > 0) continue;
      this.#heads.set(key, { stamp: record, value });
      for (const listener of this.#listeners) listener(key, value);
    }
  }

  entries(): [Key, Uint8Array][] {
    return [...this.#heads].flatMap(([key, { value }]) => (value === null ? [] : [[key, value]]));
  }

  onChange(listener: (key: Key, value: Uint8Array | null) => void): void {
    this.#listeners.push(listener);
  }

  stampOf(key: Key): Stamp | null {
    return this.#heads.get(key)?.stamp ?? null;
  }

  isKnownToAll(): boolean {
    return this.stable;
  }
}
