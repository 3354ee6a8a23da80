import type { Key } from '../../replication/types.ts';

export interface Granted {
  readonly id: bigint;
  readonly ttl: number;
  /** From which on the lease exists. */
  readonly revision: number;
}

/**
 * The Lease service of one replica. Times are in whole seconds, as in etcd. All methods fail with
 * `EtcdError`.
 */
export interface Leases {
  /** @param id 0n: the replica chooses one */
  grant(id: bigint, ttl: number): Promise<Granted>;
  /** Resolves to the revision at which the lease has ended: that of its deletions, if it had keys. */
  revoke(id: bigint): Promise<number>;
  /** Renews a lease. The TTL is 0 if there is no such lease. */
  keepAlive(id: bigint): Promise<{ id: bigint; ttl: number }>;
  /**
   * The TTL is -1 if there is no such lease.
   * @param keys return the lease's keys, too, in order
   */
  timeToLive(id: bigint, keys: boolean): { id: bigint; ttl: number; grantedTTL: number; keys: Key[] };
  /** The ids of all leases, in the order in which they end, as in etcd. */
  list(): bigint[];
  exists(id: bigint): boolean;
}
