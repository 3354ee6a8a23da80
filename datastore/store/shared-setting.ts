/**
 * A setting that must be the same on all replicas, and is compared: merge rules, local keys.
 *
 * Each replica publishes its value under a system key, `<name>/<slot>`. The key is replicated in the same log
 * as the replica's writes, so a replica that holds these writes also knows the value. Replicas of versions
 * that do not publish a setting are not compared.
 */
import type { SystemSpace } from '../kv/keyspace/system.ts';
import { Space, type Write } from '../replication/types.ts';

type SystemKeys = Pick<SystemSpace, 'get' | 'entries' | 'onChange'>;

export class SharedSetting {
  /** The value of this replica. */
  readonly value: string;
  readonly #space: SystemKeys;
  readonly #prefix: string;
  /** What the replicas have published, by system key. */
  readonly #published = new Map<string, string>();
  readonly #listeners: ((slots: readonly number[]) => void)[] = [];

  constructor(space: SystemKeys, name: string, value: string) {
    this.#space = space;
    this.#prefix = `${name}/`;
    this.value = value;
    for (const [key, published] of space.entries()) this.#learn(key, published);
    space.onChange((key, published) => {
      if (!key.startsWith(this.#prefix)) return;
      const before = this.differing.join();
      this.#learn(key, published);
      const { differing } = this;
      if (differing.join() !== before) for (const listener of this.#listeners) listener(differing);
    });
  }

  /** Calls the listener with `differing` whenever it changes, before the change is durable. */
  onDiffering(listener: (slots: readonly number[]) => void): void {
    this.#listeners.push(listener);
  }

  /** Calls the listener when the value of a slot is deleted, while that record is applied. */
  onDeleted(slot: number, listener: () => void): void {
    this.#space.onChange((key, published) => {
      if (published === null && key === this.#prefix + slot) listener();
    });
  }

  /** Slots of the replicas whose value differs from this replica's. */
  get differing(): number[] {
    return [...this.#published]
      .filter(([, value]) => value !== this.value)
      .map(([key]) => Number(key.slice(this.#prefix.length)));
  }

  /** The values that the replicas have published. */
  get values(): string[] {
    return [...this.#published.values()];
  }

  /** The value that the replica in a slot has published. */
  valueOf(slot: number): string | undefined {
    return this.#published.get(this.#prefix + slot);
  }

  /** The write that publishes the value of this replica; none if it is published already. */
  publication(slot: number): Write[] {
    const key = this.#prefix + slot;
    const known = this.#space.get(key);
    const value = Buffer.from(this.value);
    return known !== null && value.equals(known) ? [] : [{ space: Space.system, key, value, lease: 0n }];
  }

  /** The write that removes the value of a slot; none if it has none. */
  removal(slot: number): Write[] {
    const key = this.#prefix + slot;
    return this.#published.has(key) ? [{ space: Space.system, key, value: null, lease: 0n }] : [];
  }

  /** The writes that remove the values of all slots but these. */
  removals(slots: ReadonlySet<number>): Write[] {
    return [...this.#published.keys()]
      .filter((key) => !slots.has(Number(key.slice(this.#prefix.length))))
      .map((key) => ({ space: Space.system, key, value: null, lease: 0n }));
  }

  #learn(key: string, value: Uint8Array | null): void {
    if (!key.startsWith(this.#prefix)) return;
    if (value === null) this.#published.delete(key);
    else this.#published.set(key, Buffer.from(value).toString());
  }
}
