/** Makes the keys of one store equal to those of another, and keeps them so. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { KeyValue } from '../../api/generated/mvccpb/kv.ts';
import { WatchRequest, type WatchResponse } from '../../api/generated/etcdserverpb/rpc.ts';
import { errCompacted, errLeaseNotFound } from '../../base/errors.ts';
import { ConfigError } from '../../config/errors.ts';
import { IMPORT_ADVICE, compare, type Verification } from './comparison.ts';
import { ConcurrentWrites } from './concurrent-writes.ts';
import { checkBounds, isLocalKey, keysOf, pairs, type KeyBounds } from './keys.ts';
import { MirroredLeases } from './leases.ts';
import { StoreError, type StoreClient } from './store-client.ts';

/** Writes in progress. Each is a request of its own, as if clients had made it. */
const WRITES_MAX = 64;
const PROGRESS_INTERVAL_MS = 250;

export class Mirror {
  readonly leases: MirroredLeases;
  readonly #source: StoreClient;
  readonly #target: StoreClient;
  readonly #bounds: KeyBounds;
  readonly #onKeys: (compared: number, written: number) => void;
  readonly #writes = new ConcurrentWrites(WRITES_MAX);
  #written = 0;
  /** The target has all changes up to this revision of the source; null: not known. */
  applied: bigint | null = null;

  /** @param onKeys called with the numbers of keys that have been compared and written */
  constructor(
    source: StoreClient,
    target: StoreClient,
    bounds: KeyBounds,
    onKeys: (compared: number, written: number) => void = () => {},
  ) {
    this.#source = source;
    this.#target = target;
    this.#bounds = bounds;
    this.#onKeys = onKeys;
    this.leases = new MirroredLeases(source, target);
  }

  /** Writes what differs, and deletes what the source does not have. */
  async copy(): Promise<void> {
    const revision = await this.#source.revision();
    const source = keysOf(this.#source, this.#bounds, revision);
    const target = keysOf(this.#target, this.#bounds, 0n);
    let compared = 0;
    for await (const [ours, theirs] of pairs(source, target)) {
      this.#onKeys(++compared, this.#written);
      if (ours === null) await this.#write(() => this.#target.delete(theirs!.key));
      else if (theirs === null || theirs.lease !== ours.lease || !theirs.value.equals(ours.value))
        await this.#write(() => this.#put(ours));
    }
    await this.#writes.flush();
    this.applied = revision;
  }

  /**
   * Applies the changes since `applied`: those until now, or, with a signal, until it is aborted.
   * @returns false if the source has compacted some of them, or the target has lost keys with their leases:
   *   `copy` must be repeated
   */
  async follow(stop: AbortSignal | null): Promise<boolean> {
    let goal = stop === null ? await this.#source.revision() : null;
    const stream = this.#source.watch();
    const send = (request: Parameters<typeof WatchRequest.fromPartial>[0]): void =>
      void stream.write(WatchRequest.fromPartial(request));
    const watchFrom = (start_revision: bigint): void =>
      send({ request_union: { $case: 'create_request', value: { ...this.#bounds, start_revision } } });
    // The source answers no progress request before it has reached this revision, so it must not be a later
    // one. Applying the changes of `applied` again changes nothing.
    watchFrom(this.applied!);
    const timer = setInterval(
      () => send({ request_union: { $case: 'progress_request', value: {} } }),
      PROGRESS_INTERVAL_MS,
    );
    try {
      for await (const response of stream as AsyncIterable<WatchResponse>) {
        const { header, events, created, canceled, cancel_reason, compact_revision, watch_id } = response;
        // Unlike a compaction, this has a reason: the events of `applied` are too large to be sent. They are
        // not needed, and another copy would end at the same revision.
        if (canceled && cancel_reason !== '' && compact_revision === this.applied! + 1n) {
          for (;;) {
            // Read before the revision, which must include all that was written before the signal.
            const isLast = stop === null || stop.aborted;
            if ((await this.#source.revision()) > this.applied!) break;
            if (this.leases.takeLost()) return false;
            if (isLast) return true;
            await sleep(PROGRESS_INTERVAL_MS);
          }
          watchFrom(compact_revision);
          continue;
        }
        if (canceled) {
          if (compact_revision > 0n || cancel_reason === errCompacted().message) return false;
          throw new ConfigError(`${this.#source.endpoint.address}: watch canceled: ${cancel_reason}`);
        }
        if (created) continue;
        const last = events.at(-1)?.kv?.mod_revision;
        await this.#apply(response);
        // Only the answer to a progress request says that there is no earlier change left.
        if (last !== undefined) this.applied = last;
        else if (watch_id < 0n)
          this.applied = header!.revision > this.applied! ? header!.revision : this.applied;
        if (this.leases.takeLost()) return false;
        if (stop?.aborted === true) goal ??= await this.#source.revision();
        if (goal !== null && this.applied! >= goal) return true;
      }
      throw new ConfigError(`${this.#source.endpoint.address}: the watch has ended`);
    } catch (error) {
      throw error instanceof ConfigError ? error : new StoreError(this.#source.endpoint, error);
    } finally {
      clearInterval(timer);
      stream.cancel();
    }
  }

  /**
   * Compares all keys, values and leases at revision `applied` of the source.
   * @throws ConfigError if they differ
   */
  verify(): Promise<Verification> {
    return compare(
      { name: this.#source.endpoint.address, keys: keysOf(this.#source, this.#bounds, this.applied!) },
      { name: this.#target.endpoint.address, keys: keysOf(this.#target, this.#bounds, 0n) },
      {
        isCopied: (ours, theirs) => this.#isCopied(ours, theirs),
        onKeys: (compared) => this.#onKeys(compared, this.#written),
        advice: IMPORT_ADVICE,
      },
    );
  }

  /**
   * Leases also end after revision `applied`. Such a key may have expired at the target, too. Or its lease
   * ended before it could be copied, so that the key has none at the target: then it is deleted here.
   */
  async #isCopied(ours: KeyValue, theirs: KeyValue | null): Promise<boolean> {
    if (theirs !== null) {
      if (!theirs.value.equals(ours.value)) return false;
      if (theirs.lease === ours.lease) return true;
      if (theirs.lease !== 0n) return false;
    }
    if (ours.lease === 0n || (await this.#source.leaseTtl(ours.lease)) !== 0n) return false;
    // A damaged etcd keeps keys whose lease does not exist.
    const [present] = (await this.#source.range({ key: ours.key })).kvs;
    if (present?.lease === ours.lease) return theirs !== null;
    if (theirs !== null) await this.#target.delete(ours.key);
    return true;
  }

  async #apply({ events }: WatchResponse): Promise<void> {
    // Of several changes of a key only the last one counts.
    const latest = new Map(events.map((event) => [event.kv!.key.toString('latin1'), event]));
    for (const { type, kv } of latest.values()) {
      checkBounds(this.#source, this.#bounds, kv!.key);
      if (isLocalKey(kv!.key)) continue;
      // 1: DELETE
      await this.#write(() => (Number(type) === 1 ? this.#target.delete(kv!.key) : this.#put(kv!)));
    }
    await this.#writes.flush();
  }

  async #put({ key, value, lease }: KeyValue): Promise<void> {
    const put = async (): Promise<void> => this.#target.put(key, value, await this.leases.leaseFor(lease));
    await put().catch((error: unknown) => {
      if (!(error instanceof StoreError) || error.reason !== errLeaseNotFound().message) throw error;
      this.leases.noteLost(lease);
      return put();
    });
  }

  #write(write: () => Promise<void>): Promise<void> {
    return this.#writes.start(() => write().then(() => this.#written++));
  }
}
