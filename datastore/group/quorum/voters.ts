/** Who votes in a quorum group, and which change of the voters is due (quorum rule 8). Pure functions. */
import type { Voter } from '../../store/group-port.ts';
import { isMajority } from '../terms.ts';

export const isVoter = (voters: readonly Voter[], { slot, disk }: Voter): boolean =>
  voters.some((voter) => voter.slot === slot && voter.disk === disk);

/** Whether these members, each named once, include a majority of the voters. */
export const isQuorum = (voters: readonly Voter[], members: readonly Voter[]): boolean =>
  isMajority(members.filter((member) => isVoter(voters, member)).length, voters.length);

/** A member of the group, as its primary sees it. */
export interface Seat {
  readonly slot: number;
  /** null if the primary has not heard it. */
  readonly disk: number | null;
  readonly isDraining: boolean;
  /** It has lately confirmed an entry. That is true of the primary. */
  readonly isCaughtUp: boolean;
  /** It was added as a learner, and nobody has promoted it. */
  readonly awaitsPromotion?: boolean;
}

/** Whether the store has gone on without a voter's disk. */
export const isGone = ({ slot, disk }: Voter, seats: readonly Pick<Seat, 'slot' | 'disk'>[]): boolean =>
  !seats.some((seat) => seat.slot === slot && (seat.disk ?? disk) === disk);

export interface VoterSituation {
  readonly voters: readonly Voter[];
  readonly votersMax: number;
  readonly seats: readonly Seat[];
  /** The primary's slot. It never demotes itself, but hands over first. */
  readonly primary: number;
}

/**
 * The voters after one promotion or demotion. Silence changes nothing, and neither does a step after which the
 * members that have caught up would be no quorum.
 * @returns null if nothing is due
 */
export function nextVoters({ voters, votersMax, seats, primary }: VoterSituation): Voter[] | null {
  const caughtUp = seats.flatMap(({ slot, disk, isCaughtUp }) =>
    isCaughtUp && disk !== null ? { slot, disk } : [],
  );
  const isDraining = ({ slot }: Voter): boolean =>
    seats.some((seat) => seat.slot === slot && seat.isDraining);
  const without = (leaver: Voter): Voter[] => voters.filter((voter) => voter !== leaver);
  const others = voters.filter(({ slot }) => slot !== primary).sort((a, b) => b.slot - a.slot);
  const staying = voters.filter((voter) => !isDraining(voter)).length;
  const candidates = caughtUp
    .filter((member) => !isDraining(member) && !voters.some(({ slot }) => slot === member.slot))
    .filter(({ slot }) => !seats.some((seat) => seat.slot === slot && seat.awaitsPromotion === true))
    .sort((a, b) => a.slot - b.slot);
  const steps = [
    ...voters.filter((voter) => isGone(voter, seats)).map(without),
    ...(staying < votersMax ? candidates.map((candidate) => [...voters, candidate]) : []),
    ...others.filter(isDraining).map(without),
    ...(staying > votersMax ? others.map(without) : []),
  ];
  return steps.find((next) => isQuorum(next, caughtUp))?.sort((a, b) => a.slot - b.slot) ?? null;
}
