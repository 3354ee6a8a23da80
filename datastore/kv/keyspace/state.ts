import { errLeaderChanged } from '../../base/errors.ts';
import type { Key, RecordWrite, Write } from '../../replication/types.ts';
import type { Changes } from '../../disk/tables/changes.ts';
import type { KeyEntry } from '../../disk/tables/key-entry.ts';
import { NO_LOG, Unlogged } from '../../disk/tables/key-version.ts';
import type { Keys } from '../../disk/tables/keys.ts';
import type { Storage } from '../../disk/tables/storage.ts';
import type { ReplicaMode } from '../../replication/mode.ts';
import { LeaseIndex } from './lease-index.ts';

/**
 * The data of a keyspace, shared by the classes of this folder. The storage engine has the keys and their
 * versions; the methods below keep the index of leases consistent with them.
 */
export class KeyspaceState {
  readonly storage: Storage;
  readonly keys: Keys;
  readonly history: Changes;
  readonly leases: LeaseIndex;
  /** The revision of the last change that was applied, durable or not. */
  appliedRevision: number;
  /** The revision that readers and watchers see: everything up to it is on stable storage. */
  visibleRevision: number;
  /** Reads below this revision are refused, reads at it succeed. -1: never compacted. */
  compactedRevision: number;
  /** `compactedRevision` before the last compaction since the start of the process. */
  earlierCompactedRevision: number;
  /** Under these prefixes, records do not replace local writes. Must be the same at every replay. */
  localPrefixes: readonly string[] = [];
  /** After a follower has dropped versions, clients must not read until this revision is visible. */
  readableFrom = 0;
  /** How often that has happened. */
  rewinds = 0;
  readonly #mode: Pick<ReplicaMode, 'isFollowing'>;

  constructor(
    storage: Storage,
    revision: number,
    compactedRevision: number,
    mode: Pick<ReplicaMode, 'isFollowing'>,
  ) {
    this.#mode = mode;
    this.storage = storage;
    this.keys = storage.keys;
    this.history = storage.history;
    this.leases = new LeaseIndex(storage.keys);
    this.appliedRevision = this.visibleRevision = revision;
    this.compactedRevision = this.earlierCompactedRevision = compactedRevision;
  }

  /** Records change only heads: the versions are copies of a primary's (store/shared-history.ts). */
  get isFollowing(): boolean {
    return this.#mode.isFollowing;
  }

  get isReadable(): boolean {
    return this.visibleRevision >= this.readableFrom;
  }

  /** For a read that takes several turns. @returns a function that throws if versions were dropped since */
  guardRead(): () => void {
    const { rewinds, isReadable } = this;
    return () => {
      if (!isReadable || rewinds !== this.rewinds) throw errLeaderChanged();
    };
  }

  /** Size of all versions that are not compacted, as `KeyVersion.bytes` counts them. */
  get bytes(): number {
    return this.storage.versionBytes;
  }

  /**
   * Adds the version that a write makes of its key.
   * @param versionBase added to the version number if the write creates the key
   * @returns false if nothing changes: the write deletes a key that does not exist
   */
  addVersion(entry: KeyEntry, write: RecordWrite, revision: number, versionBase = 0): boolean {
    const before = entry.lease;
    if (!entry.apply(write, revision, versionBase)) return false;
    this.leases.move(entry, before, entry.lease);
    return true;
  }

  /** As `addVersion`, for a write that is never sent to other replicas. */
  addLocalVersion(write: Write, revision: number, versionBase: number): boolean {
    const stored = this.storage.addUnlogged({ log: NO_LOG, lamport: Unlogged.local }, revision, write);
    return this.addVersion(this.keys.of(stored), stored, revision, versionBase);
  }

  /**
   * Adds a version whose bytes are in no log: what siblings merge to, or the deletion of a replaced object.
   */
  addComputedVersion(entry: KeyEntry, value: Uint8Array | null, lease: bigint, revision: number): void {
    const stamp = { log: NO_LOG, lamport: Unlogged.computed };
    this.addVersion(
      entry,
      this.storage.addUnlogged(stamp, revision, { key: entry.key, value, lease }),
      revision,
    );
  }

  /** Stores the bytes for such a version in advance. The caller must release the record. */
  holdComputed(key: Key, value: Uint8Array | null, lease: bigint): RecordWrite {
    const write = this.storage.addUnlogged({ log: NO_LOG, lamport: Unlogged.computed }, 0, {
      key,
      value,
      lease,
    });
    write.record.retain();
    return write;
  }

  /** Applies a write to its key without a revision of its own: it becomes part of the applied revision. */
  amendAppliedRevision(entry: KeyEntry, write: RecordWrite): void {
    if (entry.latest?.modRevision !== this.appliedRevision)
      return void this.addVersion(entry, write, this.appliedRevision);
    const before = entry.lease;
    entry.replaceLatest(write);
    this.leases.move(entry, before, entry.lease);
  }

  /** For loaders: everything in a checkpoint was durable. */
  restoreRevisions(appliedRevision: number, compactedRevision: number): void {
    this.appliedRevision = this.visibleRevision = appliedRevision;
    this.compactedRevision = this.earlierCompactedRevision = compactedRevision;
  }
}
