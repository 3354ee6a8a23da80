/**
 * Checks that the members of a group agree on the settings that only hold if all have them. A member without
 * the others' `--write-acks`, for example, acknowledges writes alone.
 */
import type { Logger } from '../host/log.ts';
import type { SystemSpace } from '../kv/keyspace/system.ts';
import type { Write } from '../replication/types.ts';
import { SharedSetting } from './shared-setting.ts';

/** A value is the name of the group, and the flags on the next line. */
const partsOf = (value: string): { group: string; flags: string } => {
  const at = value.lastIndexOf('\n');
  return { group: value.slice(0, Math.max(0, at)), flags: value.slice(at + 1) };
};

export class GroupSettings extends SharedSetting {
  readonly #group: string;
  readonly #nameOf: (slot: number) => string | undefined;

  /**
   * @param group '' if the replica is in none
   * @param flags as on a command line
   */
  constructor(
    space: SystemSpace,
    { group, flags }: { readonly group: string; readonly flags: string },
    nameOf: (slot: number) => string | undefined,
    log: Logger,
  ) {
    super(space, 'group-settings', `${group}\n${flags}`);
    this.#group = group;
    this.#nameOf = nameOf;
    const report = (): void => {
      const { problem } = this;
      if (problem !== null) log.warn('the members of the group have different settings', { problem });
    };
    report();
    this.onDiffering(report);
  }

  /** The group that the member in a slot has published; null if it has published none. */
  groupOf(slot: number): string | null {
    const value = this.valueOf(slot);
    return value === undefined ? null : partsOf(value).group;
  }

  /** What differs, and how to mend it; null if nothing does. */
  get problem(): string | null {
    const others = this.differing.flatMap((slot) => {
      const { group, flags } = partsOf(this.valueOf(slot)!);
      const name = this.#nameOf(slot);
      return group === this.#group && name !== undefined ? `${name} has ${flags}` : [];
    });
    if (others.length === 0) return null;
    return (
      `the members of group "${this.#group}" differ: this one has ${partsOf(this.value).flags}, but ` +
      `${others.join(', and ')}. Start all with the same values`
    );
  }

  override publication(slot: number): Write[] {
    return this.#group === '' ? this.removal(slot) : super.publication(slot);
  }
}
