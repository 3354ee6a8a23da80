/** Which replicas are still fetching data. The end of a lease depends on it (protocol rule 21). */
import { limits } from '../../base/limits.ts';
import type { Clock } from '../../host/host.ts';
import { slotOf } from '../types.ts';
import type { Liveness } from './liveness.ts';
import type { Peers } from './peers.ts';
import type { ReplicaPort } from './types.ts';

export class CatchUps {
  readonly #clock: Clock;
  readonly #replica: ReplicaPort;
  readonly #peers: Peers;
  readonly #liveness: Liveness;

  constructor(clock: Clock, replica: ReplicaPort, peers: Peers, liveness: Liveness) {
    this.#clock = clock;
    this.#replica = replica;
    this.#peers = peers;
    this.#liveness = liveness;
  }

  /** How long this replica has been fetching what a peer had when their link came up; 0: it is not. */
  ownMs(): number {
    // A replica with a full disk fetches nothing.
    if (!this.#replica.writable) return 0;
    const now = this.#clock.monotonicMs();
    let longestMs = 0;
    for (const { catchUpSinceMs, link, linkEndedMs, log, stats } of this.#peers.values()) {
      if (catchUpSinceMs === null || log === null || stats.state !== 'ready') continue;
      // The link may be gone for a moment, as when this replica begins a new log.
      if (link === null && now - linkEndedMs >= limits.silence_ms) continue;
      const isAlive = this.#liveness.awayMs(slotOf(log)) < limits.silence_ms;
      if (isAlive && this.#replica.lacksReported(log, new Set()))
        longestMs = Math.max(longestMs, now - catchUpSinceMs);
    }
    return longestMs;
  }

  /**
   * How long the peer in a slot has been linked without having the cluster's data; 0: it has them, or there
   * is no link to tell.
   */
  joiningMs(slot: number): number {
    for (const { link, stats } of this.#peers.values())
      if (stats.state !== 'ready' && link?.session.hello!.slot === slot)
        return this.#clock.monotonicMs() - link.session.openedMs;
    return 0;
  }
}
