import { limits } from '../../base/limits.ts';
import type { Clock, Timer } from '../../host/host.ts';
import { Deadlines } from './deadlines.ts';
import type { LeaseClock } from './lease-clock.ts';
import type { Lease, LeaseTable } from './lease-table.ts';

/** The longest delay that the timers of all hosts support. */
const LONGEST_DELAY_MS = 3_600_000;

export interface ExpiryOptions {
  readonly clock: Clock;
  readonly leaseClock: LeaseClock;
  readonly leases: LeaseTable;
  readonly slot: () => number;
  readonly awayMs: (slot: number) => number;
  readonly catchUpMs: () => number;
  /**
   * Ends a lease. @returns false if the replica cannot write now
   * @param takenOver another replica is the keeper
   */
  readonly expire: (lease: Lease, takenOver: boolean) => boolean;
}

/** A client that has used the lease here during the catch-up has not left for another replica before it. */
function mayHaveMoved({ promisedUntil, ttl }: Lease, nowMs: number, catchUpMs: number): boolean {
  return catchUpMs > 0 && (promisedUntil === 0 || promisedUntil - ttl * 1000 < nowMs - catchUpMs);
}

/**
 * Decides when leases end. A lease that this replica keeps ends at its deadline. A lease of another keeper
 * ends here only when that keeper has been away, and the lease's record unchanged, for the TTL and a grace
 * period (protocol rule 21); the period differs between replicas, so that usually one of them ends the lease.
 * Both wait for a catch-up, which may bring a change of the keeper.
 *
 * At most `limits.lease_expire_batch` leases end in a tenth of a second (etcd: 1,000 in a second), and a turn
 * takes at most `limits.slice_ms`.
 */
export class Expiry {
  readonly #options: ExpiryOptions;
  readonly #deadlines = new Deadlines();
  #timer: Timer | null = null;
  /** The time that the timer is set for. */
  #timerAt = Infinity;
  #stopped = true;

  constructor(options: ExpiryOptions) {
    this.#options = options;
  }

  run(): void {
    this.#stopped = false;
    this.#setTimer();
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
  }

  /** Must be called for new leases, and when the keeper or the deadline of a lease has changed. */
  track(lease: Lease): void {
    const at = this.#endOf(lease);
    if (at >= lease.scheduledAt) return;
    this.#deadlines.schedule(lease, at);
    this.#setTimer();
  }

  /** Must be called for a lease that has ended. */
  forget(lease: Lease): void {
    this.#deadlines.remove(lease);
  }

  /** The remaining time in milliseconds, as far as this replica knows. */
  remainingMs(lease: Lease): number {
    const now = this.#options.leaseClock.nowMs();
    if (lease.keeper === this.#options.slot()) return lease.deadline - now;
    const ttlMs = lease.ttl * 1000;
    const awayMs = this.#options.awayMs(lease.keeper);
    if (awayMs < limits.lease_takeover_grace_ms) return ttlMs;
    return ttlMs - Math.max(0, Math.min(awayMs, now - (lease.deadline - ttlMs)));
  }

  /** The earliest time at which this replica may end the lease. */
  #endOf(lease: Lease): number {
    if (lease.keeper === this.#options.slot()) return lease.deadline;
    const ttlMs = lease.ttl * 1000;
    const graceMs =
      limits.lease_takeover_grace_ms + (this.#options.slot() & 7) * limits.lease_takeover_step_ms;
    const since = this.#options.leaseClock.nowMs() - this.#options.awayMs(lease.keeper);
    return Math.max(since, lease.deadline - ttlMs) + ttlMs + graceMs;
  }

  /** Sets the timer for the earliest deadline, unless it is set for an earlier time. */
  #setTimer(): void {
    if (this.#stopped) return;
    const { earliest } = this.#deadlines;
    if (earliest >= this.#timerAt || earliest === Infinity) return;
    this.#setTimerIn(Math.max(0, earliest - this.#options.leaseClock.nowMs()), earliest);
  }

  #setTimerIn(delayMs: number, at: number): void {
    this.#timer?.cancel();
    this.#timerAt = at;
    this.#timer = this.#options.clock.after(Math.min(delayMs, LONGEST_DELAY_MS), () => {
      this.#timer = null;
      this.#timerAt = Infinity;
      this.#expireDue();
    });
  }

  #expireDue(): void {
    const { clock, leaseClock, leases, slot } = this.#options;
    const sliceEnd = clock.monotonicMs() + limits.slice_ms;
    const now = leaseClock.nowMs();
    // Finding it visits all peers, and most turns only see that leases have been renewed.
    let catchUpMs: number | undefined;
    for (let ended = 0; this.#deadlines.earliest <= now;) {
      if (ended >= limits.lease_expire_batch || clock.monotonicMs() > sliceEnd)
        return this.#setTimerIn(limits.lease_expire_pause_ms, now);
      const lease = this.#deadlines.pop();
      if (leases.get(lease.id) !== lease) continue;
      const end = this.#endOf(lease);
      if (end > now) {
        this.#deadlines.schedule(lease, end);
        continue;
      }
      catchUpMs ??= this.#options.catchUpMs();
      const waits = now < end + limits.lease_catch_up_ms && mayHaveMoved(lease, now, catchUpMs);
      if (!waits && this.#options.expire(lease, lease.keeper !== slot())) ended++;
      else this.#deadlines.schedule(lease, now + limits.lease_retry_ms);
    }
    this.#setTimer();
  }
}
