/** Begins a generation of a group: after a change of its kind, or an override (quorum rules 10 and 11). */
import { rethrowBug } from '../base/assert.ts';
import { NO_LINEAGE, type Voter } from './lineage.ts';
import type { Store } from './store.ts';

export interface Generation {
  /** A counter × 256 + the slot of the member that has begun it. */
  readonly number: number;
  readonly isQuorum: boolean;
  /** Empty for a merging group, and for a member that learns them from its primary. */
  readonly voters: readonly Voter[];
  readonly votersMax: number;
}

/** A generation that a primary wants to begin. */
export interface Proposal extends Generation {
  /** Random: a primary may propose the same generation again. */
  readonly id: number;
}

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
 * The same for a member that goes on without its quorum. The others may have given its next revisions to other
 * writes. So if the group counts by 1, it takes strides, and all clients list again.
 */
export function overrideQuorum(store: Store, generation: Generation): Promise<void> {
  const { replica, history } = store;
  if (!replica.revisions.striding) {
    history.stride();
    const floor = replica.revisions.of(
      Math.max(replica.highestCounter, replica.counterLimit.incarnationStart),
    );
    history.update({ ancestry: { ...history.state!.ancestry, floor } });
  }
  return enterGeneration(store, generation);
}
