/** How the other parts of the store commit writes through the replica. */
import { errUnavailable } from '../base/errors.ts';
import type { EtcdError } from '../base/errors.ts';
import { whenComplete } from '../base/when-complete.ts';
import type { Replica } from '../replica/replica.ts';
import type { Write } from '../replica/types.ts';
import type { Committer } from '../txn/types.ts';
import type { CommitSystem } from './system.ts';
import type { StoreOptions } from './types.ts';
import type { WrittenBytes } from './written-bytes.ts';

/** For writes while `Replica.writesSuspended`: if the disk is an old copy, peers hold more of its log. */
export const errUnverifiedDisk = (): EtcdError =>
  errUnavailable('waiting for the other members to verify the disk of this replica');

/** Commits the transactions of clients. */
export function committer(
  replica: Replica,
  acknowledged: StoreOptions['acknowledged'],
  written: WrittenBytes,
): Committer {
  return {
    nextRevision: () => replica.nextRevision,
    write(writes, local) {
      // Both go into one group commit, so they become durable and visible together. The local writes have the
      // higher revision.
      let durable: Promise<void>;
      if (replica.isLarge(writes) || replica.isLarge(local)) {
        durable = replica.commitLarge(writes, local).durable;
      } else {
        durable = writes.length > 0 ? replica.commit(writes).durable : replica.flushed();
        if (local.length > 0) durable = replica.commitLocal(local).durable;
      }
      written.add(writes);
      if (acknowledged === undefined || writes.length === 0) return durable;
      return durable.then(() => acknowledged(replica.durable.vector.get(replica.log)?.clock ?? 0));
    },
    prepare: (writes) => replica.writer.prepare(writes),
    syncInProgress: () => replica.sync.pendingBatch(),
    runExclusively: (steps, completed) => replica.change.prepare(steps, completed),
    flushed: () => replica.flushed(),
    compact: (revision) => replica.compact(revision),
    advanceAbove(revision) {
      // If the counter is above the revision already, that may be by a move that is not visible yet.
      const advance = () => replica.revisionAdvancer.advanceAbove(revision)?.durable ?? replica.flushed();
      return replica.sync.pendingBatch() === null
        ? advance()
        : whenComplete(() => replica.sync.pendingBatch(), advance);
    },
  };
}

/** Commits writes to the system space. */
export const systemCommitter = (replica: Replica): CommitSystem => {
  const commit = (writes: readonly Write[]): Promise<void> =>
    replica.writesSuspended ? Promise.reject(errUnverifiedDisk()) : replica.commit(writes).durable;
  return (writes) =>
    whenComplete(
      () => replica.sync.pendingBatch(),
      () => commit(writes),
    );
};
