/** The generations, terms and voters of a group, as a member's entries name them (docs/quorum-protocol.md). */

/** Names an entry. Both numbers are 0 before the first entry of a generation. */
export interface EntryId {
  readonly term: number;
  readonly index: number;
}

export interface Voter {
  readonly slot: number;
  /** Random, so that a member with another disk has no vote. */
  readonly disk: number;
}

export interface TermStart {
  readonly term: number;
  /** The index of its fence. */
  readonly first: number;
}

export interface Lineage {
  /** The oldest first. Old terms are left out once a later one is committed. */
  readonly terms: readonly TermStart[];
  /** Empty at a member that has not got an entry yet, unless it has agreed to the generation. */
  readonly voters: readonly Voter[];
  /** `--group-voters`, as it is in force. */
  readonly votersMax: number;
  /** The id that a witness's key must have to count (quorum rule 17). Absent or 0: there is no witness. */
  readonly witness?: number;
  /** The index of the entry that has last changed this. */
  readonly changedAt: number;
}

export const NO_ENTRY: EntryId = { term: 0, index: 0 };
export const NO_LINEAGE: Lineage = { terms: [], voters: [], votersMax: 0, changedAt: 0 };

/** Positive if `a` is the newer entry, as in Raft. */
export const compareEntries = (a: EntryId, b: EntryId): number => a.term - b.term || a.index - b.index;

/** The last entry of each term, for a member whose entries end at `last`. */
export const termEnds = (terms: readonly TermStart[], last: number): EntryId[] =>
  terms.map(({ term }, i) => ({ term, index: (terms[i + 1]?.first ?? last + 1) - 1 }));

/** The index up to which two members have the same entries, given their `termEnds`; 0 if no term shows one. */
export function lastCommonIndex(ours: readonly EntryId[], theirs: readonly EntryId[]): number {
  const ends = new Map(theirs.map(({ term, index }) => [term, index]));
  const common = ours.findLast(({ term }) => ends.has(term));
  return common === undefined ? 0 : Math.min(common.index, ends.get(common.term)!);
}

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
