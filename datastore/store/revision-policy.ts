/**
 * What a client's revision means on this replica, which may not have issued it (protocol rules 15 and 19).
 */
import { EtcdError } from '../base/errors.ts';
import type { Keyspace } from '../kv/keyspace/keyspace.ts';
import type { Replica } from '../replication/replica.ts';
import type { RevisionPolicy } from '../kv/txn/types.ts';
import type { CheckRevision } from '../kv/watch/source.ts';

export const revisionPolicy = (replica: Replica): RevisionPolicy => ({
  get striding() {
    const { striding, shared, strideFrom } = replica.revisions;
    // After an override, two records can claim the same revision of the time when the group counted by 1.
    const wasOverridden = replica.settlement.isUsed && strideFrom > 1 && shared!.floor > strideFrom;
    return striding && !wasOverridden;
  },
  classify(revision) {
    const { revisions } = replica;
    // Clients of etcd read at `mod_revision - 1` for the previous value. That number has the slot of another
    // member, but is odd, so nobody has issued it.
    const precedesOwn =
      revisions.shared !== null && revision % 2 === 1 && revisions.classify(revision + 1) === 'own';
    const kind = revisions.classify(revision);
    return kind === 'foreign' && precedesOwn ? 'own' : kind;
  },
});

/**
 * Checks the start revision of a watch. If this replica did not issue it, the watch is canceled as compacted,
 * and the client lists again. The revision in that response must be higher than any that the client knows,
 * and visible. So the counter first moves above a higher foreign revision. A revision of an earlier
 * incarnation is below the first revision of this one, but that may not be visible yet either.
 *
 * A watch may wait for a future revision only while the store counts by 1, as etcd does. Otherwise the
 * revision belongs to a member that this replica has not heard of yet, and the client would miss changes.
 */
export const watchRevisionCheck =
  (replica: Replica, keyspace: Keyspace): CheckRevision =>
  (revision) => {
    const kind = replica.revisions.classify(revision);
    if (kind === 'own' || (kind === 'future' && !replica.revisions.striding)) return 'ok';
    if (revision <= keyspace.visibleRevision) return { compacted: keyspace.visibleRevision };
    const batch = replica.writeQueue.closed;
    if (batch !== null) return { checkAfter: batch };
    try {
      const moved = replica.revisionAdvancer.advanceAbove(revision);
      // If the counter did not move, it is above the revision already, visible or not.
      return {
        compacted: moved?.revision ?? replica.currentRevision,
        answerAfter: moved?.durable ?? replica.flushed(),
      };
    } catch (error) {
      if (error instanceof EtcdError) return { refused: error.message };
      throw error;
    }
  };
