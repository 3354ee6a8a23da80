/** Finds out whether the quorum group of a quarantined data directory was away as a whole, or has gone on. */
import type { StateMachine } from '../../../store/state-machine.ts';
import type { Store } from '../../../store/store.ts';

/**
 * @returns the slots of the other members of that group; none if the directory was in no quorum group. null if
 *   half of the voters have kept their disks: then the group has not been away, and the directory is only behind
 */
export function fellowsThatWereAway(
  old: StateMachine,
  { self, membership, groupSettings }: Store,
): number[] | null {
  if (!old.entries.isUsed) return [];
  const { voters } = old.entries.lineage;
  const hasKeptDisk = (slot: number): boolean => {
    const log = membership.configuration.members.find((member) => member.slot === slot)?.log ?? null;
    return slot !== self.slot && log !== null && old.replica.logs.docs.has(log);
  };
  if (2 * voters.filter(({ slot }) => hasKeptDisk(slot)).length >= voters.length) return null;
  // The directory has forgotten the members of whose eviction it has heard.
  const slots = membership.configuration.members.map(({ slot }) => slot);
  return slots.filter(
    (slot) => slot !== self.slot && groupSettings.groupOf(slot) === old.history.state!.name,
  );
}
