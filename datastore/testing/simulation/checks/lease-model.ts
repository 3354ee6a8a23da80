/** The leases as their clients know them. A lease must not expire before its time. */
import { parseKey } from '../../../replication/log/lease-record.ts';
import type { Counters } from '../counters.ts';
import type { KnownRecord } from './registry.ts';
import { check } from './violation.ts';

export interface ClientLease {
  readonly id: bigint;
  /** In seconds, from the last response. Two replicas may have granted the same ID with different TTLs. */
  ttl: number;
  /** The process that answered the last renewal. */
  renewedBy: object;
  /** When the last renewal was requested. */
  renewedAtMs: number;
}

/** Two machines that have been in touch for this long know that the other is alive. */
const TOUCH_MS = 10_000;
/** For rounding errors. */
const TOLERANCE_MS = 0.001;

export class LeaseModel {
  readonly leases = new Map<bigint, ClientLease>();
  /** A lease that only one client knows (lease-holder.ts). */
  held: ClientLease | null = null;
  readonly #counters: Counters;

  constructor(counters: Counters) {
    this.#counters = counters;
  }

  /**
   * Checks the expiries in a record that a process has just committed. A lease must not expire before its
   * time at the process that has renewed it last, nor at another one that is in touch with it and knows that
   * it is the keeper.
   * @param renewer what the process that commits the record knows of the one that has renewed a lease last
   */
  checkExpiry(
    { writes }: KnownRecord,
    process: object,
    nodeName: string,
    nowMs: number,
    renewer: (lease: ClientLease) => { readonly isKeeper: boolean; readonly touchMs: number },
  ): void {
    for (const { name } of writes) {
      if (!name.startsWith('1')) continue;
      const key = parseKey(name.slice(1));
      if (key === null || !key.expired) continue;
      this.#counters.add('event lease expired');
      const lease = this.held?.id === key.id ? this.held : this.leases.get(key.id);
      if (lease === undefined) continue;
      if (lease.renewedBy !== process) {
        const { isKeeper, touchMs } = renewer(lease);
        if (!isKeeper || touchMs < TOUCH_MS) continue;
        this.#counters.add('check expiry elsewhere');
      }
      const passedMs = nowMs - lease.renewedAtMs;
      check(
        passedMs >= lease.ttl * 1000 - TOLERANCE_MS,
        () => `${nodeName} let lease ${key.id} expire ${passedMs} ms after its renewal, TTL ${lease.ttl} s`,
      );
      this.#counters.add('check expiry');
    }
  }
}
