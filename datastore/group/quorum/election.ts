/**
 * Raft's election, with pre-vote and check-quorum (quorum rules 4 and 5). It has no clock, disk or network:
 * `step` takes what the replica knows, and returns what the replica must do.
 *
 * Members repeat their whole state instead of sending requests and replies. A member that has durably taken a
 * candidate's term takes no entry of an earlier term. So its state is a vote, if its last entry is not newer
 * than the candidate's.
 */
import { assert } from '../../base/assert.ts';
import { compareEntries, type Voter } from '../../store/group-port.ts';
import type { Standing } from '../messages.ts';
import { termAbove, type Elector } from '../terms.ts';
import { isQuorum, isVoter } from './voters.ts';

export type Member = Pick<
  Standing,
  'role' | 'term' | 'vote' | 'entry' | 'disk' | 'mayStand' | 'isReluctant' | 'successor'
> & { readonly slot: number };

export interface QuorumSituation {
  readonly nowMs: number;
  readonly own: Member;
  /** What the members of this generation that are in reach have last said. */
  readonly others: readonly Member[];
  /** As this replica's last entry names them, committed or not. */
  readonly voters: readonly Voter[];
}

export interface QuorumEffects {
  /** Write this term to the disk, and then call `voted`. */
  readonly term: number | null;
  /** This replica may not stand, but a quorum would elect it, and nobody else who may stand. */
  readonly isNeeded: boolean;
}

const lacksPrimary = ({ role }: Member): boolean =>
  role === 'electing' || role === 'candidate' || role === 'forming';

export class QuorumElection implements Elector {
  term: number;
  vote: number;
  primary: number | null = null;
  successor: number | null = null;
  isCandidate = false;
  readonly #slot: number;
  readonly #timeoutMs: number;
  /** Since when this replica could have stood. */
  #eligibleMs: number | null = null;
  /** When a quorum last followed this replica. */
  #followedMs = 0;

  /** @param term the one on the disk */
  constructor(slot: number, timeoutMs: number, term: number) {
    this.#slot = slot;
    this.#timeoutMs = timeoutMs;
    this.term = this.vote = term;
  }

  step(situation: QuorumSituation): QuorumEffects {
    const before = this.term;
    let isNeeded = false;
    if (this.primary === this.#slot) {
      if (!this.#staysPrimary(situation)) this.primary = null;
    } else if (!this.#follow(situation)) {
      this.#grantVote(situation);
      isNeeded = this.#stand(situation);
    }
    assert(this.term >= before, 'a term never goes back');
    return { term: this.term === before ? null : this.term, isNeeded };
  }

  voted(term: number): void {
    assert(this.vote <= term && term <= this.term, 'terms become durable in their order');
    this.vote = term;
  }

  resign(successor: number | null): void {
    this.primary = null;
    this.isCandidate = false;
    this.successor = successor;
  }

  /** Check-quorum. A voter that copies for long counts, or the group would never get over a long catch-up. */
  #staysPrimary({ nowMs, own, others, voters }: QuorumSituation): boolean {
    if (others.some(({ term }) => term > this.term)) return false;
    const followers = others.filter(({ term, role }) => term === this.term && role !== 'electing');
    if (isQuorum(voters, [own, ...followers])) this.#followedMs = nowMs;
    return nowMs - this.#followedMs < this.#timeoutMs / 2;
  }

  /** @returns false if this replica has had no primary since the last step, and so may vote */
  #follow({ others }: QuorumSituation): boolean {
    const primaries = others.filter(({ role, term }) => role === 'primary' && term >= this.term);
    const [chosen] = primaries.sort((a, b) => b.term - a.term);
    const hadPrimary = this.primary !== null;
    this.primary = chosen?.slot ?? null;
    if (chosen === undefined) return hadPrimary;
    this.term = chosen.term;
    this.isCandidate = false;
    this.successor = this.#eligibleMs = null;
    return true;
  }

  #grantVote({ own, others }: QuorumSituation): void {
    for (const { role, term, entry } of others) {
      if (role !== 'candidate' || term <= this.term || compareEntries(entry, own.entry) < 0) continue;
      this.term = term;
      this.isCandidate = false;
      this.#eligibleMs = null;
    }
  }

  /** @returns see `QuorumEffects.isNeeded` */
  #stand({ nowMs, own, others, voters }: QuorumSituation): boolean {
    const free = others.filter(lacksPrimary);
    const supporters = free.filter(({ entry }) => compareEntries(entry, own.entry) <= 0);
    // The pre-vote: a member that could not win must not depose a primary with its term.
    const couldWin = isQuorum(voters, [own, ...supporters]);
    if (!couldWin || !own.mayStand) {
      this.isCandidate = false;
      this.#eligibleMs = null;
      return (
        couldWin && !free.some(({ mayStand, entry }) => mayStand && compareEntries(entry, own.entry) >= 0)
      );
    }
    this.#eligibleMs ??= nowMs;
    const isOutbid = others.some(({ term }) => term > this.term);
    if (this.isCandidate && !isOutbid) {
      const votes = supporters.filter(({ term, vote }) => term === this.term && vote === this.term);
      if (this.vote !== this.term || !isQuorum(voters, [own, ...votes])) return false;
      this.primary = this.#slot;
      this.isCandidate = false;
      this.successor = this.#eligibleMs = null;
      this.#followedMs = nowMs + this.#timeoutMs / 2;
    } else if (nowMs - this.#eligibleMs >= this.#rivalsAhead(own, others, voters) * this.#timeoutMs) {
      this.isCandidate = true;
      this.term = termAbove([this.term, ...others.map(({ term }) => term)], this.#slot);
    }
    return false;
  }

  /**
   * Instead of Raft's random timeouts, members take turns by rank. So the first stands at once, and a better one
   * that cannot reach a quorum holds up the others for only one election timeout.
   */
  #rivalsAhead(own: Member, others: readonly Member[], voters: readonly Voter[]): number {
    const free = others.filter(lacksPrimary);
    const successor = [own, ...free].find((member) => member.successor !== null)?.successor;
    const willingness = (member: Member): number =>
      member.isReluctant || !isVoter(voters, member) ? 0 : member.slot === successor ? 2 : 1;
    const hasOwnVote = ({ role, term }: Member): boolean => role === 'candidate' && term === this.term;
    const isAhead = (other: Member): boolean =>
      (compareEntries(other.entry, own.entry) ||
        willingness(other) - willingness(own) ||
        own.slot - other.slot) > 0;
    // The news that the successor stands can come after the news that its primary has resigned.
    const isAboutToStand = (other: Member): boolean => other.slot === successor && !lacksPrimary(other);
    const rivals = free.filter((other) => other.mayStand && (hasOwnVote(other) || isAhead(other)));
    return rivals.length + others.filter(isAboutToStand).length;
  }
}
