/** The pings on one link. They measure the round-trip time, and how far the peer's clock is from this one. */
import type { Clock } from '../../host/host.ts';
import type { PeerStats } from './types.ts';
import type { Message } from './message.ts';

export class Pings {
  /** When the newest ping was sent; monotonic. */
  sentMs = -Infinity;
  /** When the newest ping that the peer has answered was sent; monotonic. */
  answeredMs = -Infinity;
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The nonce is the time of sending, so nothing needs to be kept until the answer comes. */
  ping(): Message {
    this.sentMs = this.#clock.monotonicMs();
    return { type: 'ping', nonce: Math.ceil(this.#clock.monotonicMs() * 1_000), wallMs: this.#wallMs() };
  }

  pong(nonce: number): Message {
    return { type: 'pong', nonce, wallMs: this.#wallMs() };
  }

  /** @param stats null before the peer is accepted */
  receivePong(nonce: number, wallMs: number, stats: PeerStats | null): void {
    const sentMs = nonce / 1_000;
    const rtt = this.#clock.monotonicMs() - sentMs;
    if (stats === null || rtt < -0.001) return;
    this.answeredMs = Math.max(this.answeredMs, sentMs);
    stats.rttMs = Math.max(0, rtt);
    stats.clockSkewMs = wallMs + rtt / 2 - this.#clock.wallMs();
  }

  #wallMs(): number {
    return Math.max(0, Math.floor(this.#clock.wallMs()));
  }
}
