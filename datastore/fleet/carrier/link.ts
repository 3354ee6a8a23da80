/** Keeps a site linked to its hub. Each replica runs one; the gateway admits one of them at a time. */
import { Backoff } from '../../base/backoff.ts';
import type { Timer } from '../../host/host.ts';
import { fleetLimits } from '../limits.ts';
import { LINK_IS_HELD, type Channel } from '../protocol/messages.ts';
import type { RoundId } from '../protocol/record.ts';
import { Carrier, type LinkStatus } from './carrier.ts';
import type { Site } from './site.ts';

export interface LinkState extends LinkStatus {
  /** `standby`: another replica carries the link. `waiting`: this one lacks the last round of another. */
  readonly state: 'disconnected' | 'standby' | 'waiting' | 'carrying';
  /** Why it is not carrying. */
  readonly reason: string;
}

const NO_STATUS: LinkStatus = { pending: 0, refusedCount: 0, refused: [] };

export class Link {
  state: LinkState = { state: 'disconnected', reason: 'not connected yet', ...NO_STATUS };
  readonly #site: Site;
  readonly #connect: () => Promise<Channel>;
  readonly #backoff: Backoff;
  #carrier: Carrier | null = null;
  #timer: Timer | null = null;
  #running: Promise<void> = Promise.resolve();
  #isStopped = false;
  /** The round whose mark this replica lacks, for how long it has found the link free, and when last. */
  #awaited: (RoundId & { readonly waitedMs: number; readonly atMs: number }) | null = null;

  constructor(site: Site, connect: () => Promise<Channel>) {
    this.#site = site;
    this.#connect = connect;
    const { connect_first_ms: firstMs, connect_max_ms: maxMs } = fleetLimits;
    this.#backoff = new Backoff(site.random, { firstMs, maxMs });
  }

  run(): void {
    this.#running = this.#attempt();
  }

  /** The site's apiserver is back. */
  retryRefused(): void {
    this.#carrier?.retryRefused();
  }

  /** Ends the present connection. Another attempt follows. */
  disconnect(reason: string): void {
    this.#carrier?.stop(reason);
  }

  /** Resolves when the carrier has ended. The next one would have to wait for a round that stays open. */
  async closed(): Promise<void> {
    if (this.#carrier !== null) await this.#running;
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.disconnect('the replica is stopping');
  }

  async #attempt(): Promise<void> {
    const { clock } = this.#site;
    const startMs = clock.monotonicMs();
    try {
      const channel = await this.#connect();
      if (this.#isStopped) return channel.close('the replica is stopping');
      this.#carrier = new Carrier(this.#site, channel, {
        hasGivenUp: (round) => this.#waitedMs(round) >= fleetLimits.takeover_ms,
        onCarrying: () => this.#become('carrying', ''),
        onStatus: (status) => (this.state = { ...this.state, ...status }),
      });
      const missing = await this.#carrier.run();
      this.#awaited = { ...missing, waitedMs: this.#waitedMs(missing), atMs: clock.monotonicMs() };
      this.#become('waiting', `the last round of replica ${missing.by} has not arrived here`);
    } catch (error) {
      const { message } = error as Error;
      // A link that ends at once, again and again, must not be tried ever faster.
      const hasLasted = clock.monotonicMs() - startMs > 10 * fleetLimits.connect_first_ms;
      if (this.state.state === 'carrying' && hasLasted) this.#backoff.reset();
      this.#become(message === LINK_IS_HELD ? 'standby' : 'disconnected', message);
    }
    this.#carrier = null;
    if (!this.#isStopped) this.#timer = clock.after(this.#backoff.next(), () => this.run());
  }

  /** While the hub is out of reach, or another replica has the link, nothing says that one is missing. */
  #waitedMs({ by, number }: RoundId): number {
    const awaited = this.#awaited;
    if (awaited?.by !== by || awaited.number !== number) return 0;
    const sinceMs = this.#site.clock.monotonicMs() - awaited.atMs;
    return awaited.waitedMs + Math.min(sinceMs, 2 * fleetLimits.connect_max_ms);
  }

  #become(state: LinkState['state'], reason: string): void {
    const { log } = this.#site;
    if (this.#isStopped || (state === this.state.state && reason === this.state.reason)) return;
    this.state = { ...NO_STATUS, state, reason };
    if (state === 'carrying') log.info('linked to the hub');
    else if (state !== 'standby') log.warn('not linked to the hub', { reason });
  }
}
