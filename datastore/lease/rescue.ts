import { limits } from '../base/limits.ts';
import { sortInSteps } from '../base/sort.ts';
import type { Clock } from '../host/host.ts';
import type { KeyValue } from '../keyspace/types.ts';
import type { Write } from '../replica/types.ts';
import { Space } from '../replica/types.ts';
import type { Lease } from './lease-table.ts';
import type { LeasePorts } from './ports.ts';
import { putRecord } from './record.ts';

type RescuePorts = Pick<
  LeasePorts,
  'commit' | 'changeInProgress' | 'runExclusively' | 'recordLeaving' | 'get' | 'slot'
>;

/**
 * Undoes the expiry of a lease that was renewed at this replica at the same time: the renewal wins.
 *
 * An expiry is one record of deletions: first the marker `lease-expired/<id>` (see `record.ts`), then the
 * lease and its keys. When it arrives at a replica whose clients have renewed the lease, that replica writes
 * the lease and its keys again, with the values that they had before the deletions. The new record has seen
 * the expiry, so it supersedes the expiry at all replicas. Watchers see the keys deleted and created again.
 *
 * A revocation has no marker and is never undone. After a restart a replica does not know which leases its
 * clients have renewed, so it undoes no expiry of them.
 */
export class Rescue {
  readonly #ports: RescuePorts;
  readonly #clock: Clock;
  /** Called if the lease could not be written again. */
  readonly #failed: (lease: Lease) => void;
  /** For each expiry of a lease, the function that returns the keys which have left the lease since. */
  readonly #rescued = new Map<bigint, readonly (() => KeyValue[])[]>();
  count = 0;

  constructor(ports: RescuePorts, clock: Clock, failed: (lease: Lease) => void) {
    this.#ports = ports;
    this.#clock = clock;
    this.#failed = failed;
  }

  /**
   * Whether the lease is about to be written again. It then stays in the table, though its record is deleted.
   */
  pending(id: bigint): boolean {
    return this.#rescued.has(id);
  }

  /** For a lease that is revoked or ends in the meantime. */
  cancel(id: bigint): void {
    for (const end of this.#rescued.get(id) ?? []) end();
    this.#rescued.delete(id);
  }

  /** Called for the marker of an expiry, when the lease's keys are not deleted yet. */
  begin(lease: Lease): void {
    const earlier = this.#rescued.get(lease.id) ?? [];
    this.#rescued.set(lease.id, [...earlier, this.#ports.recordLeaving(lease.id)]);
    // The record of the expiry is still being applied: write after it.
    if (earlier.length === 0) this.#clock.soon(() => this.#finish(lease));
  }

  #finish(lease: Lease): void {
    // The rest of a sync batch may delete more of the lease's keys, or contain newer values of them.
    const change = this.#ports.changeInProgress?.() ?? null;
    if (change !== null) {
      change.then(
        () => this.#finish(lease),
        () => {},
      );
      return;
    }
    const recordings = this.#rescued.get(lease.id);
    if (recordings === undefined) return;
    const kvs = ([] as KeyValue[]).concat(...recordings.map((end) => end()));
    const writes: Write[] = [];
    const steps = this.#collectWrites(kvs, writes);
    if (steps.next().done === true) this.#commit(lease, writes);
    else this.#ports.runExclusively(steps, () => this.#commit(lease, writes));
  }

  /** Adds the last version of each key to `writes`, in the order of the keys. */
  *#collectWrites(kvs: KeyValue[], writes: Write[]): Generator<undefined, void> {
    const byKey = (a: KeyValue, b: KeyValue): number => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0);
    const sorted = kvs.length < limits.step_keys ? kvs.sort(byKey) : yield* sortInSteps(kvs, byKey);
    for (const [i, kv] of sorted.entries()) {
      // Keep keys that were put in the meantime.
      if (sorted[i + 1]?.key !== kv.key && this.#ports.get(kv.key) === null)
        writes.push({ space: Space.client, key: kv.key, value: kv.value, lease: kv.lease });
      if ((i + 1) % limits.step_keys === 0) yield;
    }
  }

  #commit(lease: Lease, writes: readonly Write[]): void {
    try {
      this.count++;
      const { durable } = this.#ports.commit([
        putRecord(lease.id, { keeper: this.#ports.slot(), epoch: lease.epoch + 1, ttl: lease.ttl }),
        ...writes,
      ]);
      durable.catch(() => {});
      this.#rescued.delete(lease.id);
    } catch {
      this.#rescued.delete(lease.id);
      this.#failed(lease);
    }
  }
}
