import { limits } from '../base/limits.ts';
import { voters } from '../membership/configuration.ts';
import type { Store } from '../store/store.ts';
import type { Replication } from './replication.ts';

/**
 * Removes members, by force where that is needed. If a member is still running and a majority is connected,
 * the majority is asked first: the peers of that member would reject a forced removal (protocol rule 25).
 */
export async function forceRemove(
  { membership, cluster, self }: Store,
  replication: Pick<Replication, 'reachable' | 'awayMs'>,
  ids: readonly bigint[],
): Promise<void> {
  const removeByVote = async (id: bigint): Promise<boolean> => {
    const all = voters(membership.configuration);
    const connected = all.filter(({ slot }) => slot === self.slot || replication.reachable(slot));
    const isRunning = all.some((m) => m.id === id && replication.awayMs(m.slot) < limits.silence_ms);
    if (ids.includes(self.id) || !isRunning || connected.length * 2 <= all.length) return false;
    // After a timeout, the removal may still have been decided.
    await cluster.remove(id).catch(() => {});
    return !membership.configuration.members.some((member) => member.id === id);
  };
  const left: bigint[] = [];
  for (const id of ids) if (!(await removeByVote(id))) left.push(id);
  if (left.length > 0) await cluster.forceRemove(left);
}
