/**
 * The link keys that a carrier has to look at, oldest objects first, so that owners cross before their
 * dependents. It lives in memory, and is made again for each connection.
 */
import type { Clock, Timer } from '../../host/host.ts';
import { fleetLimits } from '../limits.ts';
import { pathOfLinkKey, SHARED } from '../objects/scope.ts';
import type { KeyRefusal } from '../protocol/messages.ts';

/** In place of a revision at the hub: the key must be pulled. */
export const UNKNOWN = -1;

export class Backlog {
  /** Revisions at the hub. They are only hints: a round reads the key again. */
  readonly news = new Map<string, number>();
  /** Keys that may differ from their base at the site. */
  readonly changed = new Set<string>();
  readonly #clock: Clock;
  readonly #wake: () => void;
  /** Keys of which only the status has changed, and those among them that have waited long enough. */
  readonly #later = new Set<string>();
  readonly #due = new Set<string>();
  #laterTimer: Timer | null = null;
  #delayMs: number = fleetLimits.status_first_ms;
  #dueAtMs = -Infinity;
  readonly #refused = new Map<string, string>();
  #refusedTimer: Timer | null = null;
  /** Keys that are pulled again when the site's object changes. */
  readonly #held = new Set<string>();

  constructor(clock: Clock, wake: () => void) {
    this.#clock = clock;
    this.#wake = wake;
  }

  get pending(): number {
    return this.news.size + this.changed.size + this.#later.size;
  }

  get refused(): KeyRefusal[] {
    return [...this.#refused].map(([key, reason]) => ({ key, reason }));
  }

  changedAtSite(key: string): void {
    this.#refused.delete(key);
    this.changed.add(key);
    this.release(key);
    this.#wake();
  }

  changedAtHub(key: string, revision: number): void {
    this.#refused.delete(key);
    this.news.set(key, revision);
    this.#wake();
  }

  /** For a pull that has not been completed. */
  pullAgain(key: string): void {
    this.news.set(key, UNKNOWN);
  }

  /** The same for keys that did not fit into a round. They keep their place before their dependents. */
  pullFirst(keys: readonly string[]): void {
    if (keys.length === 0) return;
    const rest = [...this.news];
    this.news.clear();
    for (const key of keys) this.pullAgain(key);
    for (const [key, revision] of rest) if (!this.news.has(key)) this.news.set(key, revision);
  }

  /** The site's object is in the way of a pull. */
  hold(key: string): void {
    this.#held.add(key);
  }

  unhold(key: string): void {
    this.#held.delete(key);
  }

  /** @returns whether a pull has waited for the object of this key */
  release(key: string): boolean {
    const held = [key, SHARED + pathOfLinkKey(key)].filter((one) => this.#held.delete(one));
    for (const one of held) this.changedAtHub(one, UNKNOWN);
    return held.length > 0;
  }

  /** Somebody has edited something, and will want to see what becomes of it. */
  hurry(): void {
    if (this.#delayMs === fleetLimits.status_first_ms) return;
    this.#delayMs = fleetLimits.status_first_ms;
    this.#laterTimer?.cancel();
    this.#laterTimer = null;
    if (this.#later.size > 0) this.#startDelay();
  }

  /** @returns false if the key has waited already */
  postpone(key: string): boolean {
    if (this.#due.delete(key)) return false;
    this.#later.add(key);
    if (this.#clock.monotonicMs() - this.#dueAtMs > fleetLimits.status_max_ms && this.#laterTimer === null)
      this.#delayMs = fleetLimits.status_first_ms;
    this.#startDelay();
    return true;
  }

  /** The key is being pushed, or needs no push. */
  settle(key: string): void {
    this.#later.delete(key);
    this.#due.delete(key);
  }

  isRefused(key: string): boolean {
    return this.#refused.has(key);
  }

  refuse({ key, reason }: KeyRefusal): void {
    this.#refused.set(key, reason);
    this.#refusedTimer ??= this.#clock.after(fleetLimits.refused_retry_ms, () => {
      this.#refusedTimer = null;
      for (const refused of [...this.#refused.keys()]) this.changedAtSite(refused);
    });
  }

  stop(): void {
    this.#laterTimer?.cancel();
    this.#refusedTimer?.cancel();
  }

  #startDelay(): void {
    this.#laterTimer ??= this.#clock.after(this.#delayMs, () => {
      this.#laterTimer = null;
      this.#dueAtMs = this.#clock.monotonicMs();
      this.#delayMs = Math.min(fleetLimits.status_max_ms, this.#delayMs * 2);
      for (const key of this.#later) {
        this.#due.add(key);
        this.changed.add(key);
      }
      this.#later.clear();
      this.#wake();
    });
  }
}
