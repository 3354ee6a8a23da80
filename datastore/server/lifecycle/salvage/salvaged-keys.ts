/** Compares the keys of a quarantined data directory with those of this replica (protocol rule 16). */
import { isFactKey } from '../../../kv/auth/facts.ts';
import type { Pause } from '../../../host/time-slices.ts';
import type { KeyEntry } from '../../../disk/tables/key-entry.ts';
import { KeyMap } from '../../../kv/keyspace/key-map.ts';
import { creationOfWrite, Siblings, supersedes, type Sibling } from '../../../kv/keyspace/siblings.ts';
import { decodeRecord, recordKey } from '../../../replication/log/lease-record.ts';
import { isObjectMetadata } from '../../../merge/merge-metadata.ts';
import type { Merger } from '../../../merge/merger.ts';
import {
  compareStamps,
  inContext,
  Space,
  type Context,
  type Key,
  type LogRecord,
  type RecordWrite,
  type Stamp,
  type Write,
} from '../../../replication/types.ts';
import type { StateMachine } from '../../../store/state-machine.ts';
import type { Store } from '../../../store/store.ts';

/** A write that is a head of its key in the directory. */
export interface OldWrite {
  readonly key: Key;
  /** null: a deletion. */
  readonly value: Uint8Array | null;
  readonly lease: bigint;
  readonly stamp: Stamp;
}

export interface UnseenWrite extends OldWrite {
  /**
   * The value with which to create the key again: what its heads in the directory come to. It has none if
   * this replica knows the creation of the key, or has a deletion that is newer.
   */
  readonly creation: LeasedValue;
}

interface Comparison {
  /**
   * Keys that the directory has changed, but that do not exist here although their creation is known here. So
   * they were deleted, and the deletion may have been forgotten.
   */
  readonly deleted: Key[];
  /** The same for system keys, as long as the deletion is still here. */
  readonly deletedSystem: Key[];
  /**
   * Keys with another object here than the one that the directory has changed, which was deleted. The object
   * here came from another returning replica, and knows nothing of that one.
   */
  readonly replaced: Key[];
  /**
   * Keys that are gone here because their lease expired, while clients went on renewing it at the replica
   * that was away.
   */
  readonly expired: OldWrite[];
  /** The expired keys, and the writes that are unknown here and will not take effect, or only in part. */
  readonly lost: OldWrite[];
}

interface Remainder {
  /** Their keys differ between this replica and the directory, so a person has to decide. */
  readonly unmerged: OldWrite[];
  /**
   * Their keys are the same here as in the directory. They are worth listing all the same: a head may have
   * lost there, and another directory may create a deleted key again.
   */
  readonly settled: OldWrite[];
}

const isDeletion = ({ valueLength }: RecordWrite): boolean => valueLength < 0;
const hasStamp = ({ record }: RecordWrite, stamp: Stamp): boolean => compareStamps(record, stamp) === 0;

const oldWrite = (write: RecordWrite): OldWrite => ({
  key: write.key,
  value: write.valueLength < 0 ? null : write.value,
  lease: write.lease,
  stamp: { lamport: write.record.lamport, log: write.record.log },
});

export class OldKeys {
  readonly #old: StateMachine;
  readonly #store: Store;
  /** The highest Lamport counter that this replica holds of each log. */
  readonly #held: Context;

  constructor(old: StateMachine, store: Store) {
    this.#old = old;
    this.#store = store;
    this.#held = store.replica.durable.lamports();
  }

  async compare(pause: Pause): Promise<Comparison> {
    const comparison: Comparison = { deleted: [], deletedSystem: [], replaced: [], expired: [], lost: [] };
    await this.#compareHeads(comparison, pause);
    await this.#compareOtherPuts(comparison, pause);
    return comparison;
  }

  async #compareHeads({ deleted, replaced, expired, lost }: Comparison, pause: Pause): Promise<void> {
    for (const entry of this.#old.keyspace.state.keys.values()) {
      const heads = headsOf(this.#old, entry);
      const unseen = heads.filter((head) => !this.#knows(head.record));
      const puts = unseen.filter((head) => !isDeletion(head));
      let isDeleted = false;
      for (const head of puts) isDeleted ||= this.#wasDeleted(entry.key, head);
      if (isDeleted) deleted.push(entry.key);
      const gone = isDeleted ? puts : puts.filter((head) => this.#wasReplaced(entry.key, head));
      if (!isDeleted && gone.length > 0) replaced.push(entry.key);
      const losers = isDeleted ? puts : [...gone, ...this.#losers(entry.key, unseen)];
      for (const head of unseen)
        if (losers.includes(head) || this.#hasEnded(head.lease)) lost.push(oldWrite(head));
      if (puts.length === 0 && this.#hasExpired(entry.key)) {
        const write = { ...oldWrite(heads[0]!), ...replicatedValue(this.#old, entry.key) };
        expired.push(write);
        lost.push(write);
      }
      await pause();
    }
  }

  /**
   * Unseen puts of system keys, and those that have lost in the directory, but are still in its logs. They
   * would take effect where the winner has been deleted and the deletion forgotten.
   */
  async #compareOtherPuts({ deleted, deletedSystem, lost }: Comparison, pause: Pause): Promise<void> {
    const [clientKeys, systemKeys] = [new KeyMap<RecordWrite>(), new KeyMap<RecordWrite>()];
    for (const doc of this.#old.replica.logs.docs.values())
      for (const { records } of doc.segments.values()) {
        for (const put of this.#unseenPuts(records)) {
          const { space, key } = put;
          const keys = space === Space.client ? clientKeys : systemKeys;
          if (compareStamps(put.record, keys.get(key)?.record ?? put.record) >= 0) keys.set(key, put);
        }
        await pause();
      }
    for (const put of clientKeys.values()) {
      const { key } = put;
      const heads = headsOf(this.#old, this.#old.keyspace.state.keys.get(key));
      const hasLost = heads.length > 0 && heads.every(({ record }) => this.#knows(record));
      if (hasLost && this.#headsHere(key).every(isDeletion)) {
        deleted.push(key);
        lost.push(oldWrite(put));
      }
      await pause();
    }
    for (const { record, key } of systemKeys.values()) {
      const here = this.#store.keyspace.system.heads.get(key)?.write ?? null;
      if (here !== null && isDeletion(here) && compareStamps(here.record, record) > 0)
        deletedSystem.push(key);
      await pause();
    }
  }

  #unseenPuts(records: readonly LogRecord[]): RecordWrite[] {
    return records
      .filter((record) => !this.#knows(record) && !this.#old.storage.isDamaged(record))
      .flatMap((record) => record.writes)
      .filter((head) => !isDeletion(head));
  }

  /** The writes that are heads in the directory, but unknown here. */
  async unseen(pause: Pause): Promise<UnseenWrite[]> {
    const writes: UnseenWrite[] = [];
    for (const entry of this.#old.keyspace.state.keys.values()) {
      for (const head of headsOf(this.#old, entry)) {
        if (this.#knows(head.record)) continue;
        // Another returning replica may have created the key again, and a client deleted it.
        const isUndisputed = this.#headsHere(entry.key).every(({ record }) =>
          supersedes(head.record, record),
        );
        writes.push({
          ...oldWrite(head),
          creation: isUndisputed ? this.#valueToCreate(entry, head) : NO_VALUE,
        });
      }
      await pause();
    }
    return writes;
  }

  #valueToCreate(entry: KeyEntry, head: RecordWrite): LeasedValue {
    if (isDeletion(head) || !this.#isCreation(head)) return NO_VALUE;
    const shown = replicatedValue(this.#old, entry.key);
    // Otherwise the head may have lost to an object that the cluster has deleted since.
    const areAllNew = headsOf(this.#old, entry).every(
      (other) => isDeletion(other) || this.#isCreation(other),
    );
    return areAllNew || isSameValue(oldWrite(head), shown) ? shown : NO_VALUE;
  }

  /** The unseen writes whose value is not here. Must be called after all keys have been created again. */
  async remaining(writes: readonly OldWrite[], pause: Pause): Promise<Remainder> {
    const { unmerged, settled }: Remainder = { unmerged: [], settled: [] };
    for (const write of writes) {
      const here = replicatedValue(this.#store, write.key);
      if (write.value === null || !isSameValue(write, here))
        (isSameValue(here, replicatedValue(this.#old, write.key)) ? settled : unmerged).push(write);
      await pause();
    }
    return { unmerged, settled };
  }

  /** The keys of the changes of users and roles that are unknown here. */
  async unseenFacts(pause: Pause): Promise<Key[]> {
    const keys: Key[] = [];
    for (const { key, record, write } of this.#old.keyspace.system.heads.values()) {
      if (isFactKey(key) && record !== null && write!.valueLength >= 0 && !this.#knows(record))
        keys.push(key);
      await pause();
    }
    return keys;
  }

  #knows({ log, lamport }: Stamp): boolean {
    return (this.#held.get(log) ?? 0) >= lamport;
  }

  #headsHere(key: Key): readonly RecordWrite[] {
    return headsOf(this.#store, this.#store.keyspace.state.keys.get(key));
  }

  /** The unseen heads of a key that lose, as a whole or in a field, when they meet the heads here. */
  #losers(key: Key, unseen: readonly RecordWrite[]): RecordWrite[] {
    if (unseen.length === 0) return [];
    const siblings = this.#siblingsWith(key, unseen);
    const { heads, highest } = siblings;
    if (heads.length < 2 || heads.every(({ write }) => isDeletion(write))) return [];
    const merger = this.#mergerOf(key);
    const losers: readonly Stamp[] =
      merger === null
        ? heads.filter((head) => head !== highest).map(({ stamp }) => stamp)
        : siblings.merged(merger).decisions.map(({ loser }) => loser);
    return unseen.filter((head) => losers.some((loser) => hasStamp(head, loser)));
  }

  /** The heads that a key will have here when the unseen ones have arrived. */
  #siblingsWith(key: Key, unseen: readonly RecordWrite[]): Siblings {
    const here = this.#headsHere(key);
    // A peer may have sent some of them since the comparison began.
    const all = [...here, ...unseen.filter((head) => !here.some(({ record }) => hasStamp(head, record)))];
    const heads = all.filter((head) => !all.some(({ record }) => supersedes(record, head.record)));
    return new Siblings(key, heads);
  }

  /** null if the write with the highest stamp wins. */
  #mergerOf(key: Key): Merger | null {
    const merger = this.#store.keyspace.siblings?.merger;
    return merger?.appliesTo(key) === true ? merger : null;
  }

  /** Whether a lease has ended here, and the directory does not bring it back. Its keys will be deleted. */
  #hasEnded(lease: bigint): boolean {
    if (lease === 0n || this.#store.leases.exists(lease)) return false;
    const [there, here] = [this.#old, this.#store].map(
      ({ keyspace }) => keyspace.system.heads.get(recordKey(lease))?.record ?? null,
    );
    return !there || this.#knows(there) || (!!here && compareStamps(here, there) > 0);
  }

  #wasDeleted(key: Key, head: RecordWrite): boolean {
    const heads = this.#headsHere(key);
    if (!heads.every(isDeletion)) return false;
    if (heads.length === 0 || this.#mergesByField(key, head)) return !this.#isCreation(head);
    // The deletion is still here. If it wins, it must be repeated, because it may be about to be forgotten.
    // It must win over a merge record, which has only values that all members knew. The merger cannot tell
    // that if the record is of an earlier release, or while merge tables differ.
    if (head.merged === true) return true;
    const siblings = this.#siblingsWith(key, [head]);
    const merger = this.#mergerOf(key);
    return merger === null ? isDeletion(siblings.highest.write) : siblings.merged(merger).value === null;
  }

  /** Whether the creation of an object is known here, but not to the author of any value that the key has. */
  #wasReplaced(key: Key, head: RecordWrite): boolean {
    if (!this.#mergesByField(key, head) || this.#isCreation(head)) return false;
    const created = creationOfWrite(head);
    const values = this.#headsHere(key).filter((here) => !isDeletion(here));
    return (
      values.length > 0 &&
      values.every((here) => !hasStamp(here, created) && !inContext(here.record.context(), created))
    );
  }

  #mergesByField(key: Key, write: RecordWrite): boolean {
    return this.#mergerOf(key)?.lastWriterWins === false && isObjectMetadata(write.mergeMetadata);
  }

  /** Whether the key was created by a write that is unknown here. */
  #isCreation(write: RecordWrite): boolean {
    if (write.merged === true) return false;
    // Release 0.1.0, whose journals have no note of the clock, did not name the creation of opaque values.
    if (this.#old.notes.get('clock') === undefined && write.mergeMetadata === null)
      return this.#old.keyspace.state.keys.get(write.key)?.live?.version === 1;
    return !this.#knows(creationOfWrite(write));
  }

  #hasExpired(key: Key): boolean {
    const { leases, self } = this.#store;
    const { value, lease } = replicatedValue(this.#old, key);
    if (value === null || lease === 0n || leases.exists(lease)) return false;
    if (replicatedValue(this.#store, key).value !== null) return false;
    const record = this.#old.keyspace.system.get(recordKey(lease));
    return record !== null && decodeRecord(record).keeper === self.slot;
  }
}

type LeasedValue = Pick<Write, 'value' | 'lease'>;

export const NO_VALUE: LeasedValue = { value: null, lease: 0n };

export function isSameValue(a: LeasedValue, b: LeasedValue): boolean {
  if (a.value === null || b.value === null) return a.value === b.value;
  return a.lease === b.lease && Buffer.compare(a.value, b.value) === 0;
}

/** What the heads of a key say. Clients may see a local write instead, which must not reach the peers. */
export function replicatedValue(store: Pick<StateMachine, 'keyspace'>, key: Key): LeasedValue {
  const { state, siblings: index } = store.keyspace;
  const siblings = index?.get(key);
  const isIntact = ({ write }: Sibling): boolean => !state.storage.isDamaged(write.record);
  if (index !== null && siblings?.heads.every(isIntact) === true) {
    const result = siblings.merged(index.merger);
    return { value: result.value, lease: siblings.leaseOf(result) };
  }
  const [head] = headsOf(store, state.keys.get(key));
  return head === undefined ? NO_VALUE : oldWrite(head);
}

/** The intact heads of a key; none if it is written locally only, or its deletion has been collected. */
export function headsOf(
  { keyspace }: Pick<StateMachine, 'keyspace'>,
  entry: KeyEntry | undefined,
): readonly RecordWrite[] {
  if (entry === undefined) return [];
  const { key, write } = entry;
  const heads =
    keyspace.siblings?.get(key)?.heads.map((head) => head.write) ?? (write === null ? [] : [write]);
  return heads.filter(({ record }) => !keyspace.state.storage.isDamaged(record));
}
