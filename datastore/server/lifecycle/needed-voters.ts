/**
 * An evicted voter returns with an empty disk, which has no vote. So a group that has lost its quorum would not get
 * it back if its absent voters were evicted. A group that is away as a whole may be, because it is founded again.
 */
import { isMajority } from '../../group/terms.ts';
import type { Store } from '../../store/store.ts';

/** Whether the member in this slot must not be evicted for its absence. */
export function isNeededVoter(store: Store, slot: number, isAway: (slot: number) => boolean): boolean {
  const { entries, history, groupSettings, publishedVoters, membership, self } = store;
  const group = groupSettings.groupOf(slot);
  const isOwn = entries.isUsed && history.isInGroup(slot);
  const voters = isOwn ? entries.lineage.voters.map((voter) => voter.slot) : publishedVoters.of(group ?? '');
  if (!voters.includes(slot)) return false;
  const present = membership.configuration.members
    .filter((member) => member.standing === 'voting' && (member.slot === self.slot || !isAway(member.slot)))
    .map((member) => member.slot);
  const isGroupHere = isOwn || present.some((one) => groupSettings.groupOf(one) === group);
  return isGroupHere && !isMajority(voters.filter((voter) => present.includes(voter)).length, voters.length);
}
