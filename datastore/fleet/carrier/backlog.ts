/**
 * The link keys that a carrier has to look at, oldest objects first, so that owners cross before their
 * dependents. It lives in memory, and is made again for each connection.
 */
import type { Clock, Timer } from '../../host/host.ts';
import { fleetLimits } from '../limits.ts';
import { OWN, SHARED } from '../objects/scope.ts';
import { REASON_MAX, type KeyRefusal } from '../protocol/messages.ts';
import { RefusedPulls, type RefusedPull, type Refuser } from './refused-pulls.ts';
import { StatusDelay } from './status-delay.ts';

/** In place of a revision at the hub: the key must be pulled. */
export const UNKNOWN = -1;

export class Backlog {
  /** Revisions at the hub. They are only hints: a round reads the key again. */
  readonly news = new Map<string, number>();
  /** Keys that may differ from their base at the site. */
  readonly changed = new Set<string>();
  /** Shared keys whose next pull drops what was changed at the site. */
  readonly resets = new Set<string>();
  /** Keys of which only the status has changed. */
  readonly delay: StatusDelay;
  readonly refusedPulls: RefusedPulls;
  readonly #clock: Clock;
  readonly #wake: () => void;
  readonly #refusedPushes = new Map<string, string>();
  #refusedTimer: Timer | null = null;
  /** Keys that are pulled again when the site's object changes. */
  readonly #held = new Set<string>();

  constructor(clock: Clock, wake: () => void) {
    this.#clock = clock;
    this.#wake = wake;
    this.refusedPulls = new RefusedPulls(clock, (key) => this.changedAtHub(key, UNKNOWN));
    this.delay = new StatusDelay(clock, (key) => {
      this.changed.add(key);
      wake();
    });
  }

  get pending(): number {
    return this.news.size + this.changed.size + this.delay.waiting;
  }

  get refused(): KeyRefusal[] {
    return [
      ...this.refusedPulls.all.map(({ key, reason }) => ({ key, reason })),
      ...[...this.#refusedPushes].map(([key, reason]) => ({ key, reason })),
    ];
  }

  changedAtSite(key: string): void {
    this.#refusedPushes.delete(key);
    this.changed.add(key);
    this.#wake();
  }

  changedAtHub(key: string, revision: number): void {
    this.#refusedPushes.delete(key);
    // Only a pull ends a refusal or makes a reset, also if the hub is at the revision of the base.
    const mustPull = this.refusedPulls.get(key) !== undefined || this.resets.has(key);
    this.news.set(key, mustPull ? UNKNOWN : revision);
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

  /** The object at this path has changed. Deleting it is how a person ends the refusal of an update. */
  release(path: string, isDeleted: boolean): void {
    for (const key of [OWN + path, SHARED + path])
      if (this.#held.delete(key) || (isDeleted && this.refusedPulls.get(key) !== undefined))
        this.changedAtHub(key, UNKNOWN);
  }

  isRefused(key: string): boolean {
    return this.#refusedPushes.has(key) || this.refusedPulls.get(key) !== undefined;
  }

  refusePush({ key, reason }: KeyRefusal): void {
    this.#refusedPushes.set(key, reason.slice(0, REASON_MAX));
    this.#refusedTimer ??= this.#clock.after(fleetLimits.refused_retry_ms, () => {
      this.#refusedTimer = null;
      this.retryPushes();
    });
  }

  retryPushes(): void {
    for (const key of [...this.#refusedPushes.keys()]) this.changedAtSite(key);
  }

  refusePull(refusal: RefusedPull, by: Refuser): void {
    // A reset that the site never takes would keep out all later versions.
    this.resets.delete(refusal.key);
    this.refusedPulls.add({ ...refusal, reason: refusal.reason.slice(0, REASON_MAX) }, by);
    if (this.news.has(refusal.key)) this.pullAgain(refusal.key);
  }

  acceptPull(key: string): void {
    // If the key is to be pulled again, the reset may have come after its merge.
    if (!this.news.has(key)) this.resets.delete(key);
    this.refusedPulls.delete(key);
  }

  stop(): void {
    this.delay.stop();
    this.refusedPulls.stop();
    this.#refusedTimer?.cancel();
  }
}
