import { IdMap } from '../../base/id-map.ts';
import type { LeaseRecord } from '../../replication/log/lease-record.ts';

/** One lease as this replica knows it. Times are in milliseconds of the lease clock. */
export interface Lease {
  readonly id: bigint;
  /** The granted TTL in seconds. */
  ttl: number;
  /** Slot of the keeper. */
  keeper: number;
  epoch: number;
  /**
   * When the lease ends, if this replica is the keeper. Otherwise only an estimate, the arrival of the last
   * record plus the TTL: renewals at the keeper are not replicated.
   */
  deadline: number;
  /**
   * Until when the clients of this process rely on the lease: their last grant or renewal plus the TTL; 0 if
   * there was none. Records of other keepers do not change it, because they may be older than that renewal.
   * A record with another TTL, a revocation and a drain set it to 0.
   */
  promisedUntil: number;
  /** Resolves when the record that makes this replica the keeper is durable; null: it is. */
  pending: Promise<void> | null;
  /** When the lease is checked next, or was checked last; Infinity: it has never been scheduled. */
  scheduledAt: number;
  /** Its position in `Deadlines`; -1: it is not there. */
  heapIndex: number;
}

/** All leases of the applied state, and how many each replica keeps. */
export class LeaseTable {
  readonly #leases = new IdMap<Lease>();
  /** Number of leases by the slot of their keeper. */
  readonly #kept = new Map<number, number>();

  get(id: bigint): Lease | undefined {
    return this.#leases.get(id);
  }
  has(id: bigint): boolean {
    return this.#leases.has(id);
  }
  get size(): number {
    return this.#leases.size;
  }
  all(): Iterable<Lease> {
    return this.#leases.values();
  }
  keptBy(slot: number): number {
    return this.#kept.get(slot) ?? 0;
  }

  /** Adds or updates the lease of a record. */
  applyRecord(id: bigint, record: LeaseRecord, deadline: number): Lease {
    let lease = this.#leases.get(id);
    if (lease === undefined) {
      lease = {
        id,
        ttl: record.ttl,
        keeper: record.keeper,
        epoch: record.epoch,
        deadline,
        promisedUntil: 0,
        pending: null,
        scheduledAt: Infinity,
        heapIndex: -1,
      };
      this.#leases.set(id, lease);
      this.#count(record.keeper, 1);
      return lease;
    }
    this.#count(lease.keeper, -1);
    this.#count(record.keeper, 1);
    // With another TTL it is another lease that has got the same id.
    if (lease.ttl !== record.ttl) lease.promisedUntil = 0;
    lease.ttl = record.ttl;
    lease.keeper = record.keeper;
    lease.epoch = record.epoch;
    lease.deadline = deadline;
    return lease;
  }

  /** @returns the lease; undefined if there was none */
  remove(id: bigint): Lease | undefined {
    const lease = this.#leases.get(id);
    if (lease === undefined) return undefined;
    this.#leases.delete(id);
    this.#count(lease.keeper, -1);
    return lease;
  }

  #count(keeper: number, by: number): void {
    const count = this.keptBy(keeper) + by;
    if (count === 0) this.#kept.delete(keeper);
    else this.#kept.set(keeper, count);
  }
}
