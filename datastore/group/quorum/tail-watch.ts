/** Decides when a member discards its tail, and whether it can keep its log then (quorum rule 7). */
import type { Discard } from '../../store/group-port.ts';
import type { Follower } from '../follower.ts';
import type { Standing } from '../messages.ts';
import type { GroupParts } from '../parts.ts';
import { slotOfTerm } from '../terms.ts';
import { QuorumFollower } from './follower.ts';

export class TailWatch {
  readonly #parts: GroupParts;
  /** Since when this replica has known that it has a tail. */
  #sinceMs: number | null = null;

  constructor(parts: GroupParts) {
    this.#parts = parts;
  }

  /**
   * @param isNeeded the group can elect only this replica, which an incomplete entry keeps from standing
   * @returns null if nothing is to be discarded now
   */
  look(follower: Follower | null, term: number, isNeeded: boolean): Discard | null {
    const { store, roster, clock, timeoutMs } = this.#parts;
    const { entries, history, members } = store;
    const diverged = follower instanceof QuorumFollower ? follower.divergesAfter : null;
    const after = diverged ?? (isNeeded && entries.openTerm !== null ? entries.last.index : null);
    if (after === null) return (this.#sinceMs = null);
    this.#sinceMs ??= clock.monotonicMs();
    const hasLed = entries.termEnds.some(
      (end) => end.index > after && slotOfTerm(end.term) === members.self.slot,
    );
    const hasPassed = (standing: Standing | null): boolean =>
      standing !== null &&
      standing.generation === history.state!.generation &&
      Math.min(standing.vote, standing.entry.term) >= term;
    const behind = hasLed ? roster.fellows.filter(({ standing }) => !hasPassed(standing)) : [];
    // A new log is expensive, and members in reach pass the fence within moments.
    const isWorthWaiting = behind.length > 0 && behind.every(({ isInReach }) => isInReach);
    if (isWorthWaiting && clock.monotonicMs() - this.#sinceMs < timeoutMs) return null;
    return { after, startsNewLog: behind.length > 0 };
  }
}
