/** Connects the lessor to the rest of the store. */
import { rethrowBug } from '../base/assert.ts';
import type { Keyspace } from '../kv/keyspace/keyspace.ts';
import type { LeasePorts } from '../kv/lease/ports.ts';
import type { Replica } from '../replication/replica.ts';
import type { Key } from '../replication/types.ts';
import type { KeptDeletions } from './kept-deletions.ts';
import type { Notes } from './notes.ts';
import type { Quota } from './quota.ts';
import type { StoreOptions } from './types.ts';
import { commitAs, mayWrite } from './write-door.ts';

export interface LeaseNeighbours {
  readonly replica: Replica;
  readonly keyspace: Keyspace;
  readonly notes: Notes;
  readonly quota: Quota;
  readonly deletions: KeptDeletions;
  /** Whether a key is never sent to other replicas. */
  readonly isLocal: (key: Key) => boolean;
}

/** By default, all other members count as lost. */
export function leasePorts(
  { replica, keyspace, notes, quota, deletions, isLocal }: LeaseNeighbours,
  { awayMs = () => Infinity, catchUpMs = () => 0 }: Pick<StoreOptions, 'awayMs' | 'catchUpMs'> = {},
): LeasePorts {
  return {
    slot: () => replica.revisions.slot,
    commit(writes, local) {
      const commit = commitAs('lease', replica, writes, local);
      if (!replica.settlement.isUsed) return commit;
      const durable = commit.durable.then(() => replica.settlement.whenSettled());
      durable.catch(rethrowBug);
      return { revision: commit.revision, durable };
    },
    mayExpire: () => mayWrite('lease', replica),
    isLocal,
    queue: replica.writeQueue,
    checkQuota(bytes) {
      quota.check(bytes);
      const refusal = deletions.refusal();
      if (refusal !== null) throw refusal;
    },
    saveCheckpoint: (body) => notes.put('lease', body),
    keysOfLease: (id) => keyspace.leases.keysOf(id),
    leasesWithKeys: () => keyspace.leases.leases(),
    get: (key) => keyspace.get(key, keyspace.appliedRevision),
    stampOf: (key) => keyspace.state.keys.get(key)?.record ?? null,
    beforeRecord: (listener) => keyspace.sink.beforeRecord(listener),
    systemEntries: () => keyspace.system.entries(),
    onSystem: (listener) => keyspace.system.onChange(listener),
    onVisible: (listener) => keyspace.onVisible(listener),
    awayMs,
    catchUpMs,
  };
}
