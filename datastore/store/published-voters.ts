/**
 * The voters of each quorum group, for those who do not have its entries: other sites, and its own members after
 * an eviction. They are a system key, `voters/<group>`, with the slots and commas between them.
 */
import { Space } from '../replication/types.ts';
import type { GroupSettings } from './group-settings.ts';
import type { CommitSystem, SystemSpacePort } from './system.ts';

const PREFIX = 'voters/';

export class PublishedVoters {
  readonly #settings: GroupSettings;
  readonly #commit: CommitSystem;
  readonly #byGroup = new Map<string, readonly number[]>();

  constructor(space: SystemSpacePort, settings: GroupSettings, commit: CommitSystem) {
    this.#settings = settings;
    this.#commit = commit;
    for (const [key, value] of space.entries()) this.#learn(key, value);
    space.onChange((key, value) => this.#learn(key, value));
  }

  /** The slots of the voters that are still in the group; empty if it is not known as a quorum group. */
  of(group: string): number[] {
    return (this.#byGroup.get(group) ?? []).filter((slot) => this.#settings.groupOf(slot) === group);
  }

  has(group: string): boolean {
    return this.#byGroup.has(group);
  }

  /**
   * @param slots empty for a merging group
   * @returns undefined if they are published already
   */
  publish(group: string, slots: readonly number[]): Promise<void> | undefined {
    if (slots.join() === (this.#byGroup.get(group) ?? []).join()) return undefined;
    const value = slots.length === 0 ? null : Buffer.from(slots.join());
    return this.#commit([
      { space: Space.system, key: PREFIX + Buffer.from(group).toString('latin1'), value, lease: 0n },
    ]);
  }

  #learn(key: string, value: Uint8Array | null): void {
    if (!key.startsWith(PREFIX)) return;
    const group = Buffer.from(key.slice(PREFIX.length), 'latin1').toString();
    if (value === null) this.#byGroup.delete(group);
    else this.#byGroup.set(group, Buffer.from(value).toString().split(',').map(Number));
  }
}
