/** Compares the keys of a quarantined data directory with those of this replica (protocol rule 16). */
import type { KeyEntry } from '../keyspace/key-entry.ts';
import { Siblings, supersedes } from '../keyspace/siblings.ts';
import { valueOf } from '../keyspace/version.ts';
import { decodeRecord, recordKey } from '../lease/record.ts';
import { decodeCreation } from '../merge/foreign-metadata.ts';
import { isObjectMetadata } from '../merge/merge-metadata.ts';
import type { Merger } from '../merge/merger.ts';
import { mergeMetadataOf } from '../replica/log/record.ts';
import { compareStamps } from '../replica/types.ts';
import type { Context, Key, LogRecord, RecordWrite, Stamp } from '../replica/types.ts';
import type { StateMachine } from '../store/state-machine.ts';
import type { Store } from '../store/store.ts';

interface Head {
  readonly record: LogRecord;
  readonly write: RecordWrite;
}

/** A write that is a head of its key in the directory. */
export interface OldWrite {
  readonly key: Key;
  /** null: a deletion. */
  readonly value: Uint8Array | null;
  readonly lease: bigint;
  readonly stamp: Stamp;
  /** Whether this replica does not know the creation of the key either. */
  readonly isCreation: boolean;
}

interface Comparison {
  /**
   * Keys that the directory has changed, but that do not exist here although their creation is known here. So
   * they were deleted, and the deletion may have been forgotten.
   */
  readonly deleted: Key[];
  /**
   * Keys that are gone here because their lease expired, while clients went on renewing it at the replica
   * that was away.
   */
  readonly expired: OldWrite[];
  /** The expired keys, and the writes that are unknown here and will not take effect, or only in part. */
  readonly lost: OldWrite[];
}

/** Called between keys. Returns a promise when other work should have its turn. */
type Pause = () => Promise<void> | undefined;

const isDeletion = ({ write }: Head): boolean => write.valueLength < 0;
const hasStamp = ({ record }: Head, stamp: Stamp): boolean => compareStamps(record, stamp) === 0;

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
    const { deleted, expired, lost }: Comparison = { deleted: [], expired: [], lost: [] };
    for (const entry of this.#old.keyspace.state.keys.values()) {
      const heads = headsOf(this.#old, entry);
      const unseen = heads.filter((head) => !this.#knows(head.record));
      const puts = unseen.filter((head) => !isDeletion(head));
      const isDeleted = puts.some((head) => this.#wasDeleted(entry, head));
      if (isDeleted) deleted.push(entry.key);
      const losers = isDeleted ? puts : this.#losers(entry.key, unseen);
      for (const head of unseen)
        if (losers.includes(head) || this.#hasEnded(head.write.lease)) lost.push(this.#oldWrite(entry, head));
      if (puts.length === 0 && this.#hasExpired(entry)) {
        const write = this.#oldWrite(entry, heads[0]!);
        expired.push(write);
        lost.push(write);
      }
      await pause();
    }
    return { deleted, expired, lost };
  }

  /** The writes that are heads in the directory, but unknown here. */
  async unseen(pause: Pause): Promise<OldWrite[]> {
    const writes: OldWrite[] = [];
    for (const entry of this.#old.keyspace.state.keys.values()) {
      for (const head of headsOf(this.#old, entry))
        if (!this.#knows(head.record)) writes.push(this.#oldWrite(entry, head));
      await pause();
    }
    return writes;
  }

  #oldWrite(entry: KeyEntry, head: Head): OldWrite {
    const { record, write } = head;
    return {
      key: entry.key,
      value: isDeletion(head) ? null : valueOf(record, write),
      lease: write.lease,
      stamp: { lamport: record.lamport, log: record.log },
      isCreation: this.#isCreation(entry, head),
    };
  }

  #knows({ log, lamport }: Stamp): boolean {
    return (this.#held.get(log) ?? 0) >= lamport;
  }

  #headsHere(key: Key): readonly Head[] {
    const entry = this.#store.keyspace.state.keys.get(key);
    return entry === undefined ? [] : headsOf(this.#store, entry);
  }

  /** The unseen heads of a key that lose, as a whole or in a field, when they meet the heads here. */
  #losers(key: Key, unseen: readonly Head[]): Head[] {
    if (unseen.length === 0) return [];
    const siblings = this.#siblingsWith(key, unseen);
    const { heads, highest } = siblings;
    if (heads.length < 2 || heads.every(isDeletion)) return [];
    const merger = this.#mergerOf(key);
    const losers: readonly Stamp[] =
      merger === null
        ? heads.filter((head) => head !== highest).map(({ record }) => record)
        : siblings.merged(merger).decisions.map(({ loser }) => loser);
    return unseen.filter((head) => losers.some((loser) => hasStamp(head, loser)));
  }

  /** The heads that a key will have here when the unseen ones have arrived. */
  #siblingsWith(key: Key, unseen: readonly Head[]): Siblings {
    const here = this.#headsHere(key);
    // A peer may have sent some of them since the comparison began.
    const all = [...here, ...unseen.filter((head) => !here.some(({ record }) => hasStamp(head, record)))];
    const heads = all.filter((head) => !all.some(({ record }) => supersedes(record, head.record)));
    return new Siblings(
      key,
      heads.map(({ record, write }) => ({ record, write, decoded: null })),
    );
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

  #wasDeleted(entry: KeyEntry, head: Head): boolean {
    const heads = this.#headsHere(entry.key);
    if (!heads.every(isDeletion)) return false;
    if (heads.length === 0 || this.#mergesByField(entry.key, head)) return !this.#isCreation(entry, head);
    // The deletion is still here. If it wins, it must be repeated, because it may be about to be forgotten.
    const siblings = this.#siblingsWith(entry.key, [head]);
    const merger = this.#mergerOf(entry.key);
    return merger === null ? isDeletion(siblings.highest) : siblings.merged(merger).value === null;
  }

  #mergesByField(key: Key, { record, write }: Head): boolean {
    return this.#mergerOf(key)?.lastWriterWins === false && isObjectMetadata(mergeMetadataOf(record, write));
  }

  /**
   * Whether the key was created by a write that is unknown here. Earlier versions of the program did not name
   * the creation of opaque values; then only the first version of a key counts as created there.
   */
  #isCreation({ live }: KeyEntry, { record, write }: Head): boolean {
    const metadata = mergeMetadataOf(record, write);
    const created = metadata === null ? null : decodeCreation(metadata, record);
    if (created === null) return live?.version === 1;
    return created.lamport > 0 && !this.#knows(created);
  }

  #hasExpired({ key, live }: KeyEntry): boolean {
    const { keyspace, leases, self } = this.#store;
    if (live === null || live.lease === 0n || leases.exists(live.lease)) return false;
    if (keyspace.get(key, keyspace.appliedRevision) !== null) return false;
    const lease = this.#old.keyspace.system.get(recordKey(live.lease));
    return lease !== null && decodeRecord(lease).keeper === self.slot;
  }
}

/** The heads of a key; none if it is written locally only, or its deletion has been collected. */
function headsOf(
  { keyspace }: Pick<StateMachine, 'keyspace'>,
  { key, record, write }: KeyEntry,
): readonly Head[] {
  return keyspace.siblings?.get(key)?.heads ?? (record === null || write === null ? [] : [{ record, write }]);
}
