/**
 * Decides who is the primary of a merging group (group rules 2, 3 and 10). It has no clock, disk or network:
 * `step` takes what the replica knows, and returns what the replica must do.
 */
import { assert } from '../../base/assert.ts';
import { limits } from '../../base/limits.ts';
import type { Vector } from '../../replication/log/vector.ts';
import type { Standing } from '../messages.ts';
import { isMajority, termAbove, type Elector } from '../terms.ts';

export type Voter = Standing & { readonly slot: number };

export interface ElectionSettings {
  readonly slot: number;
  readonly timeoutMs: number;
  /** `--write-acks` is above 1: a member that has lost all others must not stand. */
  readonly needsSecond: boolean;
}

/** What a replica knows at one moment. */
export interface Situation {
  readonly nowMs: number;
  readonly own: Standing;
  /** What the members in reach have last said. */
  readonly others: readonly Voter[];
  /** The size of the group, with this replica and with the members that are out of reach. */
  readonly members: number;
  /** False while a member that may be the primary has not spoken, or one with newer writes may return. */
  readonly mayStand: boolean;
  /** At a primary: when the newest round began that a majority has confirmed. */
  readonly majorityMs: number;
  readonly isDiskWritable: boolean;
  /** Whether these records are durable here. */
  holds(vector: Vector): boolean;
}

/** What the replica must do after a step. */
export interface Effects {
  /** Write this term to the disk, and then call `voted`. */
  readonly term: number | null;
  /** Fetch the records of the members in these slots. */
  readonly pull: readonly number[];
  /** Let the followers confirm a new round. */
  readonly needsRound: boolean;
}

/** Positive if `a` has the newer history. */
const compareHistories = (a: Standing, b: Standing): number =>
  a.historyTerm - b.historyTerm || a.revision - b.revision;

interface Candidacy {
  readonly sinceMs: number;
  /** What each voter held when it voted. */
  readonly votes: Map<number, Vector>;
}

export class Election implements Elector {
  readonly #settings: ElectionSettings;
  #term: number;
  #vote: number;
  #primary: number | null = null;
  #successor: number | null = null;
  #candidacy: Candidacy | null = null;
  /** Since when this replica, as the primary, has known of a higher term. */
  #challengedMs: number | null = null;
  /** When this replica, as the primary, lost a member whose own term it has not exceeded yet. */
  #lostMs: number | null = null;

  /** @param term the one on the disk */
  constructor(settings: ElectionSettings, term: number) {
    this.#settings = settings;
    this.#term = this.#vote = term;
  }

  get term(): number {
    return this.#term;
  }

  get vote(): number {
    return this.#vote;
  }

  get primary(): number | null {
    return this.#primary;
  }

  get successor(): number | null {
    return this.#successor;
  }

  get isCandidate(): boolean {
    return this.#candidacy !== null;
  }

  step(situation: Situation): Effects {
    const [termBefore, challengedBefore] = [this.#term, this.#challengedMs];
    const pull: number[] = [];
    if (this.#primary !== this.#settings.slot || !this.#staysPrimary(situation)) {
      this.#challengedMs = this.#lostMs = null;
      this.#choose(situation, pull);
    }
    assert(this.#term >= termBefore, 'a term never goes back');
    const needsRound = challengedBefore === null && this.#challengedMs !== null;
    return { term: this.#term === termBefore ? null : this.#term, pull, needsRound };
  }

  voted(term: number): void {
    assert(this.#vote <= term && term <= this.#term, 'terms become durable in their order');
    this.#vote = term;
  }

  /**
   * A member is out of reach. If it still runs, it elects itself in the next term, and its history would count
   * as the newest. So the primary raises its term by 2, as soon as a majority has confirmed a new round. That
   * decides if the two meet while the primary has no majority at hand, as after a restart of all members.
   */
  lostMember(nowMs: number): void {
    this.#lostMs = nowMs;
  }

  resign(successor: number | null): void {
    this.#primary = this.#challengedMs = this.#candidacy = null;
    this.#successor = successor;
  }

  /**
   * Group rule 3. A primary that hears of a higher term stays if a majority still follows it. What the
   * followers have last said does not prove that:
   *
   * 1. A is the primary of B and C, and its process is paused.
   * 2. B and C elect B, and acknowledge writes.
   * 3. A goes on, and first reads a message of B. The last that A has heard of C is that C follows A.
   *
   * If A took a higher term now, B would drop acknowledged revisions. So only a round counts that began after
   * A heard of the higher term, and C will never confirm that round.
   */
  #staysPrimary({ nowMs, others, members, majorityMs }: Situation): boolean {
    if (others.every(({ term }) => term <= this.#term)) {
      this.#challengedMs = null;
      // After a pause, the confirmation may be older than an election among the others.
      const freshMs = nowMs - this.#settings.timeoutMs / 2;
      if (this.#lostMs !== null && majorityMs >= Math.max(this.#lostMs, freshMs)) {
        this.#lostMs = null;
        this.#term = this.#nextTerm(others) + limits.slots;
      }
      return true;
    }
    const loyal = others.filter(
      ({ role, term }) => (role === 'follower' || role === 'copying') && term <= this.#term,
    );
    if (!isMajority(loyal.length + 1, members)) return false;
    this.#challengedMs ??= nowMs;
    if (majorityMs < this.#challengedMs) return nowMs - this.#challengedMs < this.#settings.timeoutMs;
    this.#challengedMs = null;
    this.#term = this.#nextTerm(others);
    return true;
  }

  #choose(situation: Situation, pull: number[]): void {
    const { own, others, mayStand } = situation;
    const primaries = others.filter(({ role, term }) => role === 'primary' && term >= this.#term);
    // A follower stays with its primary, because the primaries settle among themselves which of them yields.
    const chosen =
      primaries.find(({ slot }) => slot === this.#primary) ?? primaries.sort((a, b) => b.term - a.term)[0];
    const hadPrimary = this.#primary !== null;
    this.#primary = chosen?.slot ?? null;
    if (chosen !== undefined) {
      this.#candidacy = this.#successor = null;
      this.#term = chosen.term;
      return;
    }
    // The history of this replica may grow until it has given up its role, so it votes only in the next step.
    if (hadPrimary) return;

    for (const other of others)
      if (other.role === 'candidate' && other.term > this.#term && compareHistories(other, own) >= 0) {
        this.#candidacy = null;
        this.#term = other.term;
      }
    if (own.role === 'forming' || !mayStand) return;
    if (!this.#isFavourite(situation)) this.#candidacy = null;
    else if (this.#candidacy === null || others.some(({ term }) => term > this.#term)) {
      this.#candidacy = { sinceMs: situation.nowMs, votes: new Map() };
      this.#term = this.#nextTerm(others);
    } else if (this.#hasWon(this.#candidacy, situation, pull)) {
      this.#primary = this.#settings.slot;
      this.#candidacy = this.#successor = null;
    }
  }

  /** Whether nobody in reach has a primary, or a better claim than this replica. */
  #isFavourite({ own: standing, others, members }: Situation): boolean {
    if (this.#settings.needsSecond && others.length === 0 && members > 1) return false;
    const own = { ...standing, slot: this.#settings.slot };
    const successor = [own, ...others].find((voter) => voter.successor !== null)?.successor;
    const willingness = ({ role, isReluctant, slot }: Voter): number =>
      role === 'forming' || isReluctant ? 0 : slot === successor ? 2 : 1;
    return others.every(
      (other) =>
        (other.role === 'forming' ||
          other.role === 'electing' ||
          (other.role === 'candidate' && other.term !== this.#term)) &&
        (compareHistories(own, other) || willingness(own) - willingness(other) || other.slot - own.slot) > 0,
    );
  }

  /** @param pull gets the slots of the voters whose records are missing here */
  #hasWon({ sinceMs, votes }: Candidacy, situation: Situation, pull: number[]): boolean {
    const waitedMs = situation.nowMs - sinceMs;
    let hasWon = this.#vote === this.#term;
    for (const { slot, role, term, vote, vector, revision } of situation.others) {
      // This member has never been in the group, so it has confirmed nothing.
      if (role === 'forming' && revision === 0) continue;
      if (vote === this.#term && !votes.has(slot)) votes.set(slot, vector);
      const held = votes.get(slot);
      if (held !== undefined && situation.holds(held)) continue;
      // A voter may have confirmed a record without a revision, such as the grant of a lease.
      if (held !== undefined) pull.push(slot);
      // A full disk, there or here, must not leave the group without a primary.
      const isStuck = held === undefined ? term === this.#term : !situation.isDiskWritable;
      if (waitedMs < (isStuck ? 2 : 10) * this.#settings.timeoutMs) hasWon = false;
    }
    return hasWon;
  }

  #nextTerm(others: readonly Voter[]): number {
    return termAbove([this.#term, ...others.map(({ term }) => term)], this.#settings.slot);
  }
}
