/**
 * How long a peer's write takes until it is durable, and so visible, here, whichever way it came. The peer
 * says at which wall-clock time its log reached a clock; the difference between the two wall clocks, as
 * measured by pings, is subtracted.
 *
 * These are samples: the first transaction of a batch, at most ten per second, and on a new link the oldest
 * transaction that this replica lacks.
 */
import type { LogId } from '../types.ts';

/** Writes that have not arrived; later ones are dropped, because the oldest tell the most. */
const PENDING_MAX = 64;

interface CommitTime {
  readonly clock: number;
  readonly wallMs: number;
}

export class ReplicationDelay {
  #log: LogId | null = null;
  #pending: CommitTime[] = [];

  /** The peer writes this log now. Clocks of an earlier one cannot be compared with it. */
  follow(log: LogId): void {
    if (log !== this.#log) this.#pending = [];
    this.#log = log;
  }

  /** The peer's log reached `sample.clock` at `sample.wallMs`. `held`: the clock of that log here. */
  expect(log: LogId, sample: CommitTime, held: number): void {
    this.follow(log);
    // It has arrived before, at an unknown time.
    if (sample.clock <= held || this.#pending.length >= PENDING_MAX) return;
    this.#pending.push(sample);
  }

  /** How long ago the peer made its oldest known write above `held`. */
  behindMs(held: number, peerWallMs: number): number {
    const oldest = this.#pending.find(({ clock }) => clock > held);
    return oldest === undefined ? 0 : Math.max(0, peerWallMs - oldest.wallMs);
  }

  /**
   * The peer's log is durable here up to `held` now. @returns the delay in seconds of each sample that has
   * arrived
   */
  arrived(held: number, peerWallMs: number): number[] {
    if (this.#pending.length === 0) return [];
    const here = this.#pending.filter(({ clock }) => clock <= held);
    this.#pending = this.#pending.filter(({ clock }) => clock > held);
    return here.map(({ wallMs }) => Math.max(0, peerWallMs - wallMs) / 1_000);
  }
}
