/** An alarm about peers. It ends by itself when none of them has caused it for a while. */
import { limits } from '../../base/limits.ts';
import type { Clock } from '../../host/host.ts';

export class PeerAlarm {
  readonly #clock: Clock;
  readonly #describe: (peers: string) => string;
  /** By name, when a peer last caused the alarm; monotonic. */
  readonly #seenMs = new Map<string, number>();

  constructor(clock: Clock, describe: (peers: string) => string) {
    this.#clock = clock;
    this.#describe = describe;
  }

  /** @returns whether the alarm is new for this peer */
  raise(peer: string): boolean {
    const isNew = !this.#peers().includes(peer);
    this.#seenMs.set(peer, this.#clock.monotonicMs());
    return isNew;
  }

  /** What has happened, and how to mend it; null: the alarm is not raised. */
  get problem(): string | null {
    const peers = this.#peers();
    return peers.length === 0 ? null : this.#describe(peers.join(', '));
  }

  #peers(): string[] {
    const sinceMs = this.#clock.monotonicMs() - limits.peer_alarm_ms;
    return [...this.#seenMs].filter(([, ms]) => ms >= sinceMs).map(([name]) => name);
  }
}

/** Protocol rule 18. */
export const describeCounterAhead = (peers: string): string =>
  `writes of ${peers} are not accepted, because the revision counter there is too far ` +
  'ahead. Correct the clocks of all replicas. If that does not help, evict the member: it joins again';

/** Protocol rule 25. */
export const describeUnprovenReport = (peers: string): string =>
  `reports from ${peers} say that this replica has written records that it does not have, but no such ` +
  'record has arrived. A member is faulty, or a copy of this data directory is in use elsewhere';
