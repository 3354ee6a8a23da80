/** Lets changes of status wait: briefly after an edit, and ever longer while nothing but status changes. */
import type { Clock, Timer } from '../../host/host.ts';
import { fleetLimits } from '../limits.ts';

export class StatusDelay {
  readonly #clock: Clock;
  readonly #onDue: (key: string) => void;
  /** The keys that wait, and those that have waited long enough. */
  readonly #later = new Set<string>();
  readonly #due = new Set<string>();
  #timer: Timer | null = null;
  #delayMs: number = fleetLimits.status_first_ms;
  #dueAtMs = -Infinity;

  constructor(clock: Clock, onDue: (key: string) => void) {
    this.#clock = clock;
    this.#onDue = onDue;
  }

  get waiting(): number {
    return this.#later.size;
  }

  /** Somebody has edited something, and will want to see what becomes of it. */
  hurry(): void {
    if (this.#delayMs === fleetLimits.status_first_ms) return;
    this.#delayMs = fleetLimits.status_first_ms;
    this.stop();
    if (this.#later.size > 0) this.#start();
  }

  /** @returns false if the key has waited already */
  postpone(key: string): boolean {
    if (this.#due.delete(key)) return false;
    this.#later.add(key);
    if (this.#clock.monotonicMs() - this.#dueAtMs > fleetLimits.status_max_ms && this.#timer === null)
      this.#delayMs = fleetLimits.status_first_ms;
    this.#start();
    return true;
  }

  /** The key is being sent, or need not be. */
  settle(key: string): void {
    this.#later.delete(key);
    this.#due.delete(key);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  #start(): void {
    this.#timer ??= this.#clock.after(this.#delayMs, () => {
      this.#timer = null;
      this.#dueAtMs = this.#clock.monotonicMs();
      this.#delayMs = Math.min(fleetLimits.status_max_ms, this.#delayMs * 2);
      for (const key of this.#later) {
        this.#due.add(key);
        this.#onDue(key);
      }
      this.#later.clear();
    });
  }
}
