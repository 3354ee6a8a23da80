/**
 * Makes proposers take turns (protocol rule 10). A higher ballot cancels a lower one, so if many members
 * propose at once and only retry, none of them gets through. That happens when a whole cluster restarts, and
 * when many replicas join.
 *
 * A member that hears of another one's ballot lets it finish, and then waits for a random time that grows
 * with the number of voters. Agreement is safe without this; it only makes progress sooner.
 */
import { limits } from '../../base/limits.ts';
import type { Clock, Random } from '../../host/host.ts';

export class BallotPacer {
  readonly #clock: Clock;
  readonly #random: Random;
  /**
   * The phases of other members' ballots that have had their turn since this member's last ballot. They get
   * no second one, or a member that cannot finish its ballots would keep this one waiting for ever.
   */
  readonly #served = new Set<string>();
  /** This member begins no ballot before that time; monotonic. */
  #notBeforeMs = 0;
  /** The members that have begun a ballot about the next configuration. */
  readonly #proposers = new Set<bigint>();
  /** This member confirms no configuration before that time; monotonic. */
  #quietFromMs = 0;
  /** The members whose ballots have postponed this member's next confirmation. Each may do that only once. */
  readonly #postponedBy = new Set<bigint>();
  /** The member whose ballots this voter protects, and until when; monotonic. */
  #protected: { readonly proposer: bigint; readonly untilMs: number } | null = null;
  #wake: () => void = () => {};

  constructor(clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  /** Another member has begun a phase of a ballot about the next configuration. */
  heard(proposer: bigint, phase: 'prepare' | 'accept', voters: number): void {
    const key = `${proposer} ${phase}`;
    if (this.#served.has(key)) return;
    this.#served.add(key);
    this.#notBeforeMs = this.#afterRandomPause(voters) + limits.agreement_round_ms;
  }

  /**
   * Records that a member begins a ballot. A faulty member does not wait for its turn, so only the first
   * ballot of each member may interrupt the turn of another one.
   * @returns whether this voter should take part
   */
  admitBallot(proposer: bigint): boolean {
    const nowMs = this.#clock.monotonicMs();
    this.#postponeConfirmation(proposer);
    const isFirst = !this.#proposers.has(proposer);
    this.#proposers.add(proposer);
    if (this.#protected?.proposer === proposer) return true;
    if (this.#protected !== null && nowMs < this.#protected.untilMs) return isFirst;
    this.#protected = { proposer, untilMs: nowMs + limits.agreement_round_ms };
    return true;
  }

  /** Like `takeTurn`, for a ballot that only confirms a configuration. It leaves time for a whole change. */
  takeTurnToConfirm(): boolean {
    if (this.#clock.monotonicMs() < this.#quietFromMs) return false;
    this.#postponedBy.clear();
    return true;
  }

  /** The next configuration has been decided, so no ballot is under way any more. */
  decided(voters: number): void {
    if (this.#served.size > 0) this.#notBeforeMs = this.#afterRandomPause(voters);
    this.#served.clear();
    this.#proposers.clear();
    this.#postponedBy.clear();
    this.#protected = null;
    this.#quietFromMs = 0;
    this.#wake();
  }

  /** Whether this member may begin a ballot now. If so, its turn counts as used. */
  takeTurn(): boolean {
    if (this.#clock.monotonicMs() < this.#notBeforeMs) return false;
    this.#served.clear();
    return true;
  }

  /** Resolves when it is worth trying `takeTurn` again, or at the deadline. There is one caller at a time. */
  wait(deadlineMs: number): Promise<void> {
    return new Promise((resolve) => {
      const waitMs = Math.min(this.#notBeforeMs, deadlineMs) - this.#clock.monotonicMs();
      const timer = this.#clock.after(Math.max(1, waitMs), resolve);
      this.#wake = () => {
        timer.cancel();
        resolve();
      };
    });
  }

  stop(): void {
    this.#wake();
  }

  #postponeConfirmation(proposer: bigint): void {
    if (this.#postponedBy.has(proposer)) return;
    this.#postponedBy.add(proposer);
    this.#quietFromMs = this.#clock.monotonicMs() + limits.membership_change_ms;
  }

  #afterRandomPause(voters: number): number {
    return this.#clock.monotonicMs() + this.#random.float() * voters * limits.agreement_spread_ms;
  }
}
