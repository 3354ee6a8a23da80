/**
 * What the elections of both kinds of group share. A term is a counter × 256 + the slot of the member that began
 * it, so no two members stand in the same term. Generations are numbered in the same way.
 */
import { limits } from '../base/limits.ts';

export const termCounter = (term: number): number => Math.floor(term / limits.slots);

export const slotOfTerm = (term: number): number => term % limits.slots;

/** The lowest term of this slot whose counter is above those of all the others. */
export const termAbove = (others: readonly number[], slot: number): number =>
  (termCounter(Math.max(...others)) + 1) * limits.slots + slot;

export const isMajority = (count: number, members: number): boolean => 2 * count > members;

/** The state of an election, as the rest of the group sees it. */
export interface Elector {
  readonly term: number;
  /** The highest term that is durable here. */
  readonly vote: number;
  /** The slot of the primary, which may be this replica. */
  readonly primary: number | null;
  /** The member to which this replica has handed over, until there is a primary again. */
  readonly successor: number | null;
  readonly isCandidate: boolean;
  /** A term that the election has taken is durable. */
  voted(term: number): void;
  /** @param successor null if the replica stops, or does not care */
  resign(successor: number | null): void;
}
