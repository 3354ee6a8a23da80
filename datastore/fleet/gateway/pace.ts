/** The rate at which a site makes a gateway work. It outlasts connections, or a new one would reset it. */
import type { Clock } from '../../host/host.ts';

const MINUTE_MS = 60_000;

export class Pace {
  readonly #clock: Clock;
  /** When the work so far would have been done at the permitted rate. */
  #paidUntilMs = -Infinity;
  #countedAtMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Above its rate a site's pushes wait, while all else goes on at four times the rate.
   * @returns how long pushes must wait
   */
  async spend(perMinute: number): Promise<number> {
    const nowMs = this.#clock.monotonicMs();
    const costMs = MINUTE_MS / perMinute;
    const owedMs = Math.max(0, this.#paidUntilMs - nowMs);
    if (owedMs < MINUTE_MS) {
      this.#paidUntilMs = nowMs + owedMs + costMs;
      return 0;
    }
    await new Promise<void>((resolve) => this.#clock.after(costMs / 4, resolve));
    return Math.ceil(Math.max(costMs, 1_000));
  }

  /** Whether all objects of the site may be read now, to count them. */
  mayCount(): boolean {
    if (this.#clock.monotonicMs() - this.#countedAtMs < MINUTE_MS) return false;
    this.#countedAtMs = this.#clock.monotonicMs();
    return true;
  }
}
