/** Begins a generation of a group: after a change of its kind, or an override (quorum rules 10 and 11). */
import { rethrowBug } from '../base/assert.ts';
import { runAtOnce } from '../host/time-slices.ts';
import { NO_LINEAGE, type Generation } from './lineage.ts';
import { listLocalWrites } from './local-writes.ts';
import type { Store } from './store.ts';

/** All that the journal has counts as settled from now on. Resolves when that is durable. */
export async function enterGeneration(store: Store, generation: Generation): Promise<void> {
  const { replica, history, entries } = store;
  const { number, isQuorum, voters, votersMax } = generation;
  const wasQuorum = entries.isUsed;
  replica.writeQueue.finishNow();
  history.update({ generation: number, promise: null, isFounding: false });
  if (wasQuorum || isQuorum) entries.reset(isQuorum ? { ...NO_LINEAGE, voters, votersMax } : null);
  await replica.flushed();
  // After it, releases without quorum groups can open the directory again.
  if (wasQuorum && !isQuorum) store.checkpoint().catch(rethrowBug);
}

/**
 * The same for a member that goes on without its quorum. If the group counts by 1, the others may have given the
 * revisions after the settled one to other writes. So the member drops those versions, which its takeover shows
 * again with strides, and all clients list again.
 */
export async function overrideQuorum(store: Store, generation: Generation): Promise<void> {
  const { replica, history, keyspace, entries, conflicts } = store;
  const { writeQueue } = replica;
  if (!replica.revisions.striding) {
    const settled = Math.max(entries.settledRevision, keyspace.compactedRevision);
    if (settled < history.end && keyspace.state.localPrefixes.length > 0) {
      await writeQueue.enqueue(() => writeQueue.apply(listLocalWrites(store, settled)));
      await conflicts.file?.flush();
    }
    // From here on in one group commit: without the new generation, the entries would lack their versions.
    writeQueue.finishNow();
    if (settled < history.end) runAtOnce(history.rewind(settled));
    history.stride();
    const floor = replica.revisions.of(
      Math.max(replica.highestCounter, replica.counterLimit.incarnationStart),
    );
    history.update({ ancestry: { ...history.state!.ancestry, floor } });
  }
  return enterGeneration(store, generation);
}
