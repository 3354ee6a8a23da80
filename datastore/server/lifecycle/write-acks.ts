/**
 * `--write-acks=K`: a write is acknowledged once K replicas, this one included, durably hold it. If too few
 * report it in time, the client gets etcd's `request timed out`. As with etcd, that error leaves the outcome
 * open: the write stays in this replica and reaches the others once they are connected.
 */
import { errTimeout } from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';
import type { Clock, Timer } from '../../host/host.ts';

interface Waiter {
  readonly clock: number;
  readonly deadlineMs: number;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

export class WriteAcks {
  readonly #clock: Clock;
  readonly #peersNeeded: number;
  /** In the order of their log clocks, and so of their deadlines. */
  #waiters: Waiter[] = [];
  #timer: Timer | null = null;
  /** How many peers durably hold this replica's log up to a clock. */
  holders: (clock: number) => number = () => 0;

  /** @param acks how many replicas must hold a write, this one included */
  constructor(clock: Clock, acks: number) {
    this.#clock = clock;
    this.#peersNeeded = acks - 1;
  }

  /** Resolves when enough replicas hold this replica's log up to `clock`. @throws errTimeout */
  wait(clock: number): Promise<void> {
    if (this.#peersNeeded <= 0 || this.holders(clock) >= this.#peersNeeded) return Promise.resolve();
    return new Promise((resolve, reject) => {
      this.#waiters.push({
        clock,
        deadlineMs: this.#clock.monotonicMs() + limits.write_acks_ms,
        resolve,
        reject,
      });
      this.#arm();
    });
  }

  /** Called after each report of a peer. */
  reported(): void {
    let held = 0;
    while (held < this.#waiters.length && this.holders(this.#waiters[held]!.clock) >= this.#peersNeeded)
      held++;
    for (const waiter of this.#waiters.splice(0, held)) waiter.resolve();
  }

  /** Fails all writes that still wait, as if their time were up. */
  stop(): void {
    this.#timer?.cancel();
    for (const waiter of this.#waiters.splice(0)) waiter.reject(errTimeout());
  }

  #arm(): void {
    const first = this.#waiters[0];
    if (first === undefined || this.#timer !== null) return;
    this.#timer = this.#clock.after(Math.max(0, first.deadlineMs - this.#clock.monotonicMs()), () => {
      this.#timer = null;
      const now = this.#clock.monotonicMs();
      let expired = 0;
      while (expired < this.#waiters.length && this.#waiters[expired]!.deadlineMs <= now) expired++;
      for (const waiter of this.#waiters.splice(0, expired)) waiter.reject(errTimeout());
      this.#arm();
    });
  }
}
