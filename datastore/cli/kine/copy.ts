/** Makes the keys of a replica equal to those of kine. */
import type { KeyValue } from '../../api/generated/mvccpb/kv.ts';
import { errCompacted, errLeaseNotFound, errRequestTooLarge } from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';
import { printableKey } from '../../base/printable.ts';
import { ConfigError } from '../../config/errors.ts';
import { IMPORT_ADVICE, compare, type Verification } from '../mirror/comparison.ts';
import { ConcurrentWrites } from '../mirror/concurrent-writes.ts';
import { firstKey, keysOf, pairs, withPrefix } from '../mirror/keys.ts';
import { MirroredLeases } from '../mirror/leases.ts';
import { StoreError, type StoreClient } from '../mirror/store-client.ts';
import { ProgressLine, percent, type Print } from '../progress.ts';
import { isCopiedKey, type KineSource, type KineState } from './source.ts';

/**
 * An empty store gets many keys in each transaction, which is several times faster. A store with keys may
 * have watchers, and Kubernetes expects a revision of its own for each change.
 */
const PACE = {
  empty: { batchKeys: limits.txn_ops, writes: 4 },
  used: { batchKeys: 1, writes: 64 },
};
const BATCH_BYTES = 512 * 1_024;
/** A copy starts again if kine compacts its revision, or if a lease ends at the target. */
const ATTEMPTS = 5;

export interface KineCopyOptions {
  readonly source: KineSource;
  readonly target: StoreClient;
  readonly prefix: string;
  /** Raises the revisions of all replicas, so that clients list again. */
  readonly raiseRevision: () => Promise<unknown>;
  readonly print: Print;
}

const hasReason = (error: unknown, { message }: Error): boolean =>
  error instanceof StoreError && error.reason === message;

const isEqual = (original: KeyValue, copy: KeyValue | null): boolean =>
  copy !== null && copy.lease === original.lease && copy.value.equals(original.value);

/**
 * Deletes the keys that kine does not have. As in kine, keys with the same time to live share a lease, whose
 * id is that time. It begins anew, as it does whenever kine starts.
 * @returns the revision of kine at which the keys are equal
 * @throws ConfigError
 */
export async function copyFromKine(options: KineCopyOptions): Promise<bigint> {
  const copy = new KineCopy(options);
  void copy.leases.run();
  try {
    for (let attempt = 1; ; attempt++) {
      try {
        return await copy.attempt();
      } catch (error) {
        const isPassing =
          copy.leases.takeLost() || [errCompacted(), errLeaseNotFound()].some((one) => hasReason(error, one));
        if (!isPassing || attempt === ATTEMPTS) throw error;
        // Finds out which leases must be granted again.
        await copy.leases.renew();
        copy.leases.takeLost();
      }
    }
  } finally {
    copy.line.clear();
    copy.leases.stop();
  }
}

class KineCopy {
  readonly leases: MirroredLeases;
  readonly line = new ProgressLine();
  readonly #options: KineCopyOptions;

  constructor(options: KineCopyOptions) {
    this.#options = options;
    const longest = BigInt(limits.lease_ttl_max_s);
    const leaseTtl = (id: bigint): Promise<bigint> => Promise.resolve(id < longest ? id : longest);
    this.leases = new MirroredLeases({ leaseTtl }, options.target);
  }

  async attempt(): Promise<bigint> {
    const { source, target, prefix } = this.#options;
    const state = await source.state();
    const isEmpty = (await firstKey(target, withPrefix(prefix))) === null;
    if (prefix !== '' || !isEmpty) await this.#checkHasKeys(state);
    await this.#continueAbove(state.revision);
    this.#print(`${source.name} has ${state.count} keys at revision ${state.revision}; copying`);
    await this.#copy(state, isEmpty ? PACE.empty : PACE.used);
    this.#print('comparing all keys, values and leases');
    const { keys, hash } = await this.#verify(state);
    await this.leases.renew();
    if (this.leases.takeLost()) throw new StoreError(target.endpoint, errLeaseNotFound());
    // A write that timed out in an earlier attempt has made its key equal, but may be on one disk only.
    await target.waitForCopies(withPrefix(prefix).key);
    this.#print(`${keys} keys are equal at revision ${state.revision} of ${source.name}. SHA-256: ${hash}`);
    return state.revision;
  }

  /** With a mistyped prefix or the wrong database, the copy would succeed, and only delete keys. */
  async #checkHasKeys(state: KineState): Promise<void> {
    const { source, prefix } = this.#options;
    const keys = this.#keys(state, 'searching');
    const { done } = await keys.next();
    await keys.return();
    if (done !== true) return;
    const which = prefix === '' ? '' : ` with the prefix "${printableKey(Buffer.from(prefix))}"`;
    throw new ConfigError(`${source.name} has no keys${which}; nothing was changed`);
  }

  /** Also if the target's revision is higher already: kine's watchers must not resume in another history. */
  async #continueAbove(revision: bigint): Promise<void> {
    const { source, target, raiseRevision } = this.#options;
    await raiseRevision();
    const raised = await target.revision();
    if (raised <= revision)
      throw new ConfigError(
        `${target.endpoint.address} cannot continue above revision ${revision} of ${source.name}: its clock ` +
          `allows only ${raised}. Set the clock of its machine, and try again`,
      );
  }

  /** kine's ranges are not reliable, so the prefix is applied here. */
  async *#keys(state: KineState, activity: string): AsyncGenerator<KeyValue, void> {
    const prefix = Buffer.from(this.#options.prefix);
    let read = 0;
    for await (const kv of state.keys()) {
      read++;
      this.line.show(() => `${activity}: ${percent(read, state.count)} of ${state.count} keys`);
      if (isCopiedKey(kv.key) && kv.key.subarray(0, prefix.length).equals(prefix)) yield kv;
    }
  }

  async #copy(state: KineState, pace: (typeof PACE)[keyof typeof PACE]): Promise<void> {
    const { target, prefix } = this.#options;
    const writes = new ConcurrentWrites(pace.writes);
    let batch: KeyValue[] = [];
    let bytes = 0;
    const send = (): Promise<void> => {
      const kvs = batch;
      [batch, bytes] = [[], 0];
      return writes.start(() => this.#put(kvs));
    };
    try {
      const present = keysOf(target, withPrefix(prefix), 0n);
      for await (const [ours, theirs] of pairs(this.#keys(state, 'copying'), present)) {
        if (ours === null) await writes.start(() => target.delete(theirs!.key));
        else if (!isEqual(ours, theirs)) {
          await this.leases.leaseFor(ours.lease);
          bytes += ours.key.length + ours.value.length;
          if (batch.push(ours) === pace.batchKeys || bytes >= BATCH_BYTES) await send();
        }
      }
      await send();
    } finally {
      await writes.flush();
    }
  }

  /** The replica may have lower limits than a batch needs, and an error should name its key. */
  async #put(kvs: readonly KeyValue[]): Promise<void> {
    const { target } = this.#options;
    if (kvs.length > 1) {
      try {
        return await target.putAll(kvs);
      } catch (error) {
        if (!(error instanceof StoreError) || !error.isInvalid) throw error;
      }
    }
    for (const { key, value, lease } of kvs)
      await target.put(key, value, lease).catch((error: unknown) => {
        const isTooLarge =
          hasReason(error, errRequestTooLarge()) || /larger than max/.test((error as Error).message);
        if (!isTooLarge) throw error;
        throw new ConfigError(
          `the value of "${printableKey(key)}" has ${value.length} bytes, which is too large for ` +
            `${target.endpoint.address}. Raise its --max-request-bytes, and repeat the import with --resume`,
        );
      });
  }

  #verify(state: KineState): Promise<Verification> {
    const { source, target, prefix } = this.#options;
    return compare(
      { name: source.name, keys: this.#keys(state, 'comparing') },
      { name: target.endpoint.address, keys: keysOf(target, withPrefix(prefix), 0n) },
      { isCopied: isEqual, advice: IMPORT_ADVICE },
    );
  }

  #print(text: string): void {
    this.line.clear();
    this.#options.print(text);
  }
}
