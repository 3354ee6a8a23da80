/** The latest conflicts of one category, within a number of entries and bytes. */
import { limits } from '../base/limits.ts';
import type { Category } from '../kv/keyspace/conflict-category.ts';
import type { DecisionRule } from '../merge/resolve/decision.ts';
import type { Key } from '../replication/types.ts';

/**
 * `unseen`: a write that only a quarantined data directory holds (server/lifecycle/salvage/salvage.ts).
 * `disconnected`: a change of users or roles that was made while its replica was not connected to this one
 * (kv/auth/facts.ts). `namespace`: an object that ends with its namespace (heal/attention/namespaces.ts).
 */
export type LoggedRule = DecisionRule | 'unseen' | 'disconnected' | 'namespace';

export interface LoggedWrite {
  readonly lamport: number;
  /** `slot.incarnation` of the replica that wrote it. */
  readonly log: string;
}

export interface ListedConflict {
  /** When this replica found the conflict, in ms since the epoch; null if it was found while recovering. */
  readonly timeMs: number | null;
  readonly key: Key;
  readonly space: 'client' | 'system';
  readonly kind: string;
  readonly category: Category;
  readonly rule: LoggedRule;
  /** The field that was lost; '' for the whole value. */
  readonly path: string;
  /** null for the rules `unseen`, `disconnected` and `namespace`. */
  readonly winner: LoggedWrite | null;
  readonly loser: LoggedWrite;
  /** Size of the lost value or field in bytes; null if a deletion was lost. */
  readonly size: number | null;
  /** The lost field as text, unless it is longer than `limits.conflict_value_bytes`. */
  readonly field?: string;
  /** See `Conflict`. */
  readonly compareAndSwap?: true;
}

/** Memory of an entry besides its texts, about. */
const OVERHEAD_BYTES = 256;
const costOf = ({ key, path, field = '' }: ListedConflict): number =>
  OVERHEAD_BYTES + key.length + path.length + field.length;

export const sameWrite = (a: LoggedWrite | null, b: LoggedWrite | null): boolean =>
  a?.lamport === b?.lamport && a?.log === b?.log;

const valueName = ({ key, loser }: ListedConflict): string => `${loser.lamport}@${loser.log} ${key}`;

export class ConflictList {
  /** The oldest first. */
  readonly entries = new Set<ListedConflict>();
  /** How many entries have been dropped for newer ones. */
  dropped = 0;
  readonly #byKey = new Map<Key, ListedConflict[]>();
  /** The whole values of the writes that lost, the oldest first. They give way before their entries do. */
  readonly #values = new Map<string, Uint8Array>();
  readonly #valueBytesMax: number;
  #bytes = 0;
  #valueBytes = 0;

  constructor(valueBytesMax: number) {
    this.#valueBytesMax = valueBytesMax;
  }

  get isFull(): boolean {
    return this.entries.size >= limits.conflict_entries;
  }

  get bytes(): number {
    return this.#bytes + this.#valueBytes;
  }

  /** The oldest first. */
  of(key: Key): readonly ListedConflict[] {
    return this.#byKey.get(key) ?? [];
  }

  /** The whole value of the write that lost; null if it was a deletion, or is no longer kept. */
  valueOf(entry: ListedConflict): Uint8Array | null {
    return this.#values.get(valueName(entry)) ?? null;
  }

  /** @param value the whole value of the write that lost. It is copied */
  add(entry: ListedConflict, value: Uint8Array | null): void {
    this.entries.add(entry);
    this.#byKey.set(entry.key, [...this.of(entry.key), entry]);
    this.#bytes += costOf(entry);
    if (value !== null) this.#keepValue(valueName(entry), value);
    // One key must not push out all others.
    if (this.of(entry.key).length > limits.conflict_key_entries) this.#drop(this.of(entry.key)[0]!);
    while (this.entries.size > limits.conflict_entries || this.#bytes > limits.conflict_bytes)
      this.#drop(this.entries.values().next().value!);
  }

  remove(entry: ListedConflict): void {
    this.entries.delete(entry);
    this.#bytes -= costOf(entry);
    const others = this.of(entry.key).filter((other) => other !== entry);
    if (others.length === 0) this.#byKey.delete(entry.key);
    else this.#byKey.set(entry.key, others);
    if (!others.some(({ loser }) => sameWrite(loser, entry.loser))) this.#forgetValue(valueName(entry));
  }

  #drop(entry: ListedConflict): void {
    this.remove(entry);
    this.dropped++;
  }

  #keepValue(name: string, value: Uint8Array): void {
    if (this.#values.has(name) || value.length > this.#valueBytesMax / 4) return;
    this.#values.set(name, new Uint8Array(value));
    this.#valueBytes += value.length;
    while (this.#valueBytes > this.#valueBytesMax) this.#forgetValue(this.#values.keys().next().value!);
  }

  #forgetValue(name: string): void {
    this.#valueBytes -= this.#values.get(name)?.length ?? 0;
    this.#values.delete(name);
  }
}
