import { commitSystemNow } from '../../../store/committer.ts';
import type { Store } from '../../../store/store.ts';
import type { Auth } from '../auth.ts';
import { memoryAuth } from './memory-auth.ts';

/** The users and roles of a real store that has no gossip. */
export function authOf({ replica, keyspace: { system }, self }: Store): Auth {
  return memoryAuth({
    ports: {
      space: {
        entries: () => system.entries(),
        onChange: (listener) => system.onChange(listener),
        stampOf: (key) => system.heads.get(key)?.record ?? null,
        isKnownToAll: (stamp) => replica.isKnownToAll(stamp),
      },
      commit: (writes) => commitSystemNow(replica, writes),
      enqueue: replica.writeQueue.enqueue,
      partlyApplied: () => replica.writeQueue.partlyApplied,
      slot: () => self.slot,
    },
  }).auth;
}
