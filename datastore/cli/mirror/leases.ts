/**
 * Gives the target the leases of the keys that are copied, with the same ids. Clients renew them at the
 * source, so until they change to the target, this renews them there.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { errLeaseExist } from '../../base/errors.ts';
import { StoreError, type StoreClient } from './store-client.ts';

const INTERVAL_MS = 1_000;
/** Leases that are renewed at the same time. */
const RENEWALS = 64;

interface MirroredLease {
  readonly ttlMs: number;
  /** When it was renewed at the target. */
  renewedMs: number;
}

export class MirroredLeases {
  readonly #source: Pick<StoreClient, 'leaseTtl'>;
  readonly #target: StoreClient;
  /** By id. A lease that has ended at the source resolves to null. */
  readonly #leases = new Map<bigint, Promise<MirroredLease | null>>();
  #stopped = false;
  #lost = false;

  constructor(source: Pick<StoreClient, 'leaseTtl'>, target: StoreClient) {
    this.#source = source;
    this.#target = target;
  }

  /** The lease that a key has at the target. 0n if it has ended at the source: the key will be deleted. */
  async leaseFor(id: bigint): Promise<bigint> {
    if (id === 0n) return 0n;
    let lease = this.#leases.get(id);
    if (lease === undefined) {
      lease = this.#mirror(id);
      this.#leases.set(id, lease);
      lease.catch(() => this.#leases.delete(id));
    }
    return (await lease) === null ? 0n : id;
  }

  /** Renews leases until `stop`. An error is left to the copying of keys, which will have it, too. */
  async run(): Promise<void> {
    while (!this.#stopped) {
      await this.renew((lease) => performance.now() - lease.renewedMs > lease.ttlMs / 3).catch(() => {});
      await sleep(INTERVAL_MS);
    }
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Renews the leases that still exist at the source. */
  async renew(due: (lease: MirroredLease) => boolean = () => true): Promise<void> {
    const leases = [...this.#leases];
    for (let at = 0; at < leases.length; at += RENEWALS)
      await Promise.all(leases.slice(at, at + RENEWALS).map((lease) => this.#renew(...lease, due)));
  }

  /** The target says that it has no such lease. The next `leaseFor` grants it again, if it still exists. */
  noteLost(id: bigint): void {
    this.#leases.delete(id);
    this.#lost = true;
  }

  /**
   * Whether a lease has ended only at the target since the last call, because it could not be renewed. The
   * target has deleted its keys, so all keys must be compared again.
   */
  takeLost(): boolean {
    const lost = this.#lost;
    this.#lost = false;
    return lost;
  }

  async #renew(
    id: bigint,
    mirrored: Promise<MirroredLease | null>,
    due: (lease: MirroredLease) => boolean,
  ): Promise<void> {
    const lease = await mirrored.catch(() => null);
    if (lease !== null && !due(lease)) return;
    if (lease === null || (await this.#source.leaseTtl(id)) === 0n) this.#leases.delete(id);
    else if (await this.#target.renewLease(id)) lease.renewedMs = performance.now();
    else this.noteLost(id);
  }

  async #mirror(id: bigint): Promise<MirroredLease | null> {
    const ttl = await this.#source.leaseTtl(id);
    if (ttl === 0n) return null;
    await this.#target.grantLease(id, ttl).catch(async (error: unknown) => {
      if (!(error instanceof StoreError) || error.reason !== errLeaseExist().message) throw error;
      // An earlier import has granted it, and it may be about to end.
      if (!(await this.#target.renewLease(id))) await this.#target.grantLease(id, ttl);
    });
    return { ttlMs: Number(ttl) * 1_000, renewedMs: performance.now() };
  }
}
