/**
 * A withdrawn replica fails /readyz, but goes on serving. So Services and load balancers stop sending it new
 * connections before a drain refuses them. A restart ends the withdrawal.
 */
import type { Clock } from '../host/host.ts';

export class Withdrawal {
  readonly #clock: Clock;
  #sinceMs: number | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** For how long the replica has been withdrawn; null if it is not. */
  get seconds(): number | null {
    return this.#sinceMs === null ? null : (this.#clock.monotonicMs() - this.#sinceMs) / 1_000;
  }

  begin(): void {
    this.#sinceMs ??= this.#clock.monotonicMs();
  }

  end(): void {
    this.#sinceMs = null;
  }
}
