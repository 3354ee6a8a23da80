/**
 * After an update of a peer has failed, the replica loads its data directory again, and would then get the
 * same update. To keep serving clients, it does without that peer for a while (protocol rule 25).
 */
import { limits } from '../../base/limits.ts';
import type { Clock } from '../../host/host.ts';

export class BlockedPeers {
  readonly #clock: Clock;
  readonly #bySlot = new Map<number, { readonly forMs: number; readonly untilMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @returns how long the member in this slot is blocked; each failure doubles the time */
  block(slot: number): number {
    const before = this.#bySlot.get(slot)?.forMs;
    const forMs =
      before === undefined ? limits.blocked_peer_ms : Math.min(before * 2, limits.blocked_peer_max_ms);
    this.#bySlot.set(slot, { forMs, untilMs: this.#clock.monotonicMs() + forMs });
    return forMs;
  }

  has(slot: number): boolean {
    return (this.#bySlot.get(slot)?.untilMs ?? -Infinity) > this.#clock.monotonicMs();
  }
}
