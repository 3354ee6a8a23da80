/**
 * Tells the other replicas how this one merges, and compares that with how they do (protocol rule 4).
 *
 *     merge-rules/<slot>        the hash of rules and table, a space, and the prefix; or `off`
 *     merge-table/<slot>/<id>   a table that is not built in. It stays, since writes may still name it
 *     merge/<slot>              `off`, or at an earlier release its hash
 *
 * An earlier release stops merging by field when it sees another value than its own under `merge/`, and its
 * merge records then undo what clients have seen. So a replica that merges has no such key.
 */
import type { SystemSpace } from '../kv/keyspace/system.ts';
import type { Merger } from '../merge/merger.ts';
import { Space, type Write } from '../replication/types.ts';
import { SharedSetting } from './shared-setting.ts';

/** The alarm while rules or tables differ. */
export const MERGE_TABLES = 'MERGE-TABLES';

const OFF = 'off';
const TABLE_PREFIX = 'merge-table/';

/** Which keys a replica merges, by its value of `merge-rules`. */
const scopeOf = (rules: string): string => rules.replace(/^\w+ /, 'prefix ');

export class MergeTables {
  /** Of this replica's rules and table. */
  readonly hash: string;
  readonly #merger: Merger | null;
  readonly #rules: SharedSetting;
  readonly #earlier: SharedSetting;
  readonly #listeners: ((slots: readonly number[]) => void)[] = [];
  #isTablePublished = false;
  #differing: readonly number[] = [];

  constructor(space: SystemSpace, merger: Merger | null) {
    this.hash = merger?.hash ?? OFF;
    this.#merger = merger;
    this.#rules = new SharedSetting(space, 'merge-rules', merger ? `${this.hash} ${merger.prefix}` : OFF);
    this.#earlier = new SharedSetting(space, 'merge', this.hash);
    space.onChange((key, value) => {
      if (key.startsWith(TABLE_PREFIX) && value !== null) this.#learn(value);
      else if (key.startsWith('merge')) this.#compare();
    });
  }

  /** Slots of the replicas whose rules or tables differ from this replica's. */
  get differing(): readonly number[] {
    return this.#differing;
  }

  /** Calls the listener with `differing` whenever it changes, before the change is durable. */
  onDiffering(listener: (slots: readonly number[]) => void): void {
    this.#listeners.push(listener);
  }

  /** Calls the listener when the rules of a slot are deleted, while that record is applied. */
  onDeleted(slot: number, listener: () => void): void {
    this.#rules.onDeleted(slot, listener);
  }

  /** The writes that publish how this replica merges; none if that is published already. */
  publication(slot: number): Write[] {
    const merger = this.#merger;
    const earlier = merger === null ? this.#earlier.publication(slot) : this.#earlier.removal(slot);
    const writes = [...this.#rules.publication(slot), ...earlier];
    if (merger === null || merger.tables.publication === null || this.#isTablePublished) return writes;
    const key = `${TABLE_PREFIX}${slot}/${merger.tables.own.id}`;
    return [
      { space: Space.system, key, value: Buffer.from(merger.tables.publication), lease: 0n },
      ...writes,
    ];
  }

  /** The writes that remove the rules of all slots but these. */
  removals(slots: ReadonlySet<number>): Write[] {
    return [...this.#rules.removals(slots), ...this.#earlier.removals(slots)];
  }

  /** Whether this replica, in `slot`, may have had other rules before it was restarted. */
  haveChanged(slot: number): boolean {
    const rules = this.#rules.valueOf(slot);
    return rules === undefined ? this.#earlier.valueOf(slot) !== this.hash : rules !== this.#rules.value;
  }

  /**
   * Whether it may have merged other keys before. The journal cannot make up for that, so conflicts of that
   * time may now have other outcomes than clients have seen.
   */
  hasScopeChanged(slot: number): boolean {
    const [rules, earlier] = [this.#rules.valueOf(slot), this.#earlier.valueOf(slot)];
    if (rules !== undefined) return scopeOf(rules) !== scopeOf(this.#rules.value);
    return earlier !== undefined && !(this.#merger?.hasTableOf(earlier) ?? earlier === OFF);
  }

  #learn(publication: Uint8Array): void {
    const tables = this.#merger?.tables;
    if (tables === undefined) return;
    if (tables.learn(Buffer.from(publication).toString()) === tables.own.id) this.#isTablePublished = true;
  }

  #compare(): void {
    const differing = [...new Set([...this.#rules.differing, ...this.#earlier.differing])];
    if (this.#merger !== null) {
      const scope = scopeOf(this.#rules.value);
      const earlier = new Set(this.#earlier.values);
      this.#merger.keepsTables = differing.length > 0;
      this.#merger.hasReleasedMember = earlier.size > 0;
      // A member that does not merge a key drops the siblings that have lost to the highest. And earlier
      // releases that differ from each other merge nothing.
      this.#merger.lastWriterWins =
        this.#rules.values.some((rules) => scopeOf(rules) !== scope) || earlier.has(OFF) || earlier.size > 1;
    }
    if (differing.join() === this.#differing.join()) return;
    this.#differing = differing;
    for (const listener of this.#listeners) listener(differing);
  }
}
