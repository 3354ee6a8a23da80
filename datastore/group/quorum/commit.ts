/** Raft's rule for commits, for followers that may skip entries (quorum rule 3). A pure function. */
import type { Voter } from '../../store/group-port.ts';
import { isQuorum } from './voters.ts';

/** A member that durably holds each of these rounds as a point to which its journal can be cut back. */
export interface Holder extends Voter {
  readonly first: number;
  readonly last: number;
}

/**
 * The last round that a quorum holds; 0 if there is none. A later round does not count for an earlier one:
 *
 * 1. A is the primary of B, C, D and E. B has entry 5. C has lagged, and takes 4 to 7 as one sync batch.
 * 2. If A counted C for entry 5, it would answer now.
 * 3. A fails, and B is elected. B lacks entry 7, so C discards the batch, which it cannot cut.
 * 4. B fails, too. C, D and E elect a primary that lacks entry 5.
 */
export function committedRound(voters: readonly Voter[], holders: readonly Holder[]): number {
  let committed = 0;
  for (const { last: round } of holders) {
    if (round <= committed) continue;
    const holding = holders.filter(({ first, last }) => first <= round && round <= last);
    if (isQuorum(voters, holding)) committed = round;
  }
  return committed;
}
