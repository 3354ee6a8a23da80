/** Lists local writes that are about to be dropped. They are in no log, so nothing brings them back (group rule 12). */
import { limits } from '../base/limits.ts';
import { unlessDamaged } from '../disk/journal/errors.ts';
import { eachEntry } from '../kv/keyspace/copied-versions.ts';
import { COMPACT_KEY } from './compact-key.ts';
import type { Store } from './store.ts';

/** The steps are for `WriteQueue.apply`. @param after the last revision that stays */
export function listLocalWrites(
  { keyspace, conflicts, replica }: Store,
  after: number,
): Generator<void, void> {
  return eachEntry(keyspace.state, ({ latest }) => {
    if (latest === null || latest.modRevision <= after || !latest.isLocal || latest.key === COMPACT_KEY)
      return;
    const stamp = { log: replica.log, lamport: Math.floor(latest.modRevision / (2 * limits.slots)) };
    conflicts.addUnsalvaged(
      latest.key,
      latest.deleted ? null : unlessDamaged(() => latest.value, null),
      stamp,
    );
  });
}
