import type { Clock } from '../../host/host.ts';

/**
 * The total time in milliseconds that this replica has been running. After a restart it continues from the
 * last checkpoint: the time during which clients could not renew their leases does not count, and changes of
 * the wall clock have no effect.
 */
export class LeaseClock {
  readonly #clock: Clock;
  #base = 0;
  /** Null during a pause. */
  #start: number | null;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#start = clock.monotonicMs();
  }

  continueFrom(ms: number): void {
    this.#base = ms;
    this.#start = this.#clock.monotonicMs();
  }

  pause(): void {
    this.#base = this.nowMs();
    this.#start = null;
  }

  resume(): void {
    this.#start ??= this.#clock.monotonicMs();
  }

  nowMs(): number {
    return this.#start === null ? this.#base : this.#base + this.#clock.monotonicMs() - this.#start;
  }
}
