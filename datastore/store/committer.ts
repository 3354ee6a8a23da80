/** Adapters from the ports of clients and of the system space to the door for writes. */
import { errLeaderChanged } from '../base/errors.ts';
import type { Replica } from '../replication/replica.ts';
import type { Write } from '../replication/types.ts';
import type { Committer } from '../kv/txn/types.ts';
import type { CommitSystem } from './system.ts';
import type { StoreOptions } from './types.ts';
import { commitAs, refusalOf } from './write-door.ts';
import type { WrittenBytes } from './written-bytes.ts';

/** Up to which clock the replica's own log is durable. */
export const durableClock = ({ durable, log }: Replica): number => durable.vector.get(log)?.clock ?? 0;

/** Commits the transactions of clients. */
export function committer(
  replica: Replica,
  acknowledged: StoreOptions['acknowledged'],
  written: WrittenBytes,
): Committer {
  return {
    nextRevision: () => replica.nextRevision,
    write(writes, local) {
      const { durable } = commitAs('client', replica, writes, local);
      written.add(writes);
      if (acknowledged === undefined || writes.length === 0) return durable;
      return durable.then(() => acknowledged(durableClock(replica)));
    },
    queue: replica.writeQueue,
    flushed: () => replica.flushed(),
    settled: () => whenSettled(replica),
    replicated: () => acknowledged?.(durableClock(replica)),
    compact(revision) {
      const refusal = refusalOf('client', replica);
      if (refusal !== null) throw refusal;
      return replica.compact(revision);
    },
    advanceAbove(revision) {
      // If the counter is above the revision already, that may be by a move that is not visible yet.
      const advance = () => replica.revisionAdvancer.advanceAbove(revision)?.durable ?? replica.flushed();
      return replica.writeQueue.enqueue(advance);
    },
  };
}

/** Rejects if the replica is no primary, or ceases to be one, because what it has written may never settle. */
function whenSettled({ settlement, mode }: Replica): Promise<void> | undefined {
  const settled = settlement.whenSettled();
  if (settled === undefined) return undefined;
  if (mode.isFollowing) return Promise.reject(errLeaderChanged());
  return new Promise((resolve, reject) => {
    const unsubscribe = mode.onChange(() => {
      if (!mode.isFollowing) return;
      unsubscribe();
      reject(errLeaderChanged());
    });
    void settled.then(unsubscribe).then(resolve);
  });
}

/** For a caller that has had its turn in the `WriteQueue`. */
export function commitSystemNow(replica: Replica, writes: readonly Write[]): Promise<void> {
  const refusal = refusalOf('system', replica);
  return refusal === null ? commitAs('system', replica, writes).durable : Promise.reject(refusal);
}

/** Commits writes to the system space. */
export const systemCommitter =
  (replica: Replica): CommitSystem =>
  (writes) =>
    replica.writeQueue.enqueue(() => commitSystemNow(replica, writes));
