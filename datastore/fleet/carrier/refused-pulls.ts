/** The versions of the hub that the site could not take. Each stays listed, and is pulled again, until it can. */
import type { Clock, Timer } from '../../host/host.ts';
import { fleetLimits } from '../limits.ts';
import type { KeyRefusal } from '../protocol/messages.ts';

/** A namespace, a definition or a webhook is often only seconds behind. */
const FIRST_RETRY_MS = 1_000;
const GROWTH = 1.5;

export interface RefusedPull extends KeyRefusal {
  readonly revision: number;
}

/** The hub announces when it has something else. What the site refuses may pass at any time. */
export type Refuser = 'site' | 'hub';

interface Waiting {
  readonly refusal: RefusedPull;
  readonly by: Refuser;
  readonly waitMs: number;
  readonly timer: Timer;
}

export class RefusedPulls {
  readonly #clock: Clock;
  readonly #retry: (key: string) => void;
  readonly #waiting = new Map<string, Waiting>();

  constructor(clock: Clock, retry: (key: string) => void) {
    this.#clock = clock;
    this.#retry = retry;
  }

  get all(): RefusedPull[] {
    return [...this.#waiting.values()].map(({ refusal }) => refusal);
  }

  get(key: string): RefusedPull | undefined {
    return this.#waiting.get(key)?.refusal;
  }

  add(refusal: RefusedPull, by: Refuser): void {
    const before = this.#waiting.get(refusal.key);
    const waitMs = before?.refusal.revision === refusal.revision ? before.waitMs * GROWTH : FIRST_RETRY_MS;
    this.#wait(refusal, by, Math.min(by === 'hub' ? Infinity : waitMs, fleetLimits.refused_retry_ms));
  }

  delete(key: string): void {
    this.#waiting.get(key)?.timer.cancel();
    this.#waiting.delete(key);
  }

  /** Something has happened at the site for which they may have waited. */
  retrySoon(): void {
    for (const { refusal, by, waitMs } of this.#waiting.values())
      if (by === 'site' && waitMs > FIRST_RETRY_MS) this.#wait(refusal, by, FIRST_RETRY_MS);
  }

  stop(): void {
    for (const { timer } of this.#waiting.values()) timer.cancel();
  }

  #wait(refusal: RefusedPull, by: Refuser, waitMs: number): void {
    this.#waiting.get(refusal.key)?.timer.cancel();
    const timer = this.#clock.after(waitMs, () => this.#retry(refusal.key));
    this.#waiting.set(refusal.key, { refusal, by, waitMs, timer });
  }
}
