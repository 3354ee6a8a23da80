import type { Key, LogRecord, RecordWrite } from '../replica/types.ts';
import { Space } from '../replica/types.ts';
import { ChangeHistory } from './history.ts';
import { entriesOfLongKeys, KeyEntry } from './key-entry.ts';
import { KeyIndex } from './key-index.ts';
import { isLongKey, KeyMap } from './key-map.ts';
import { LeaseIndex } from './lease-index.ts';
import { computedRecord } from './version.ts';
import type { KeyVersion } from './version.ts';

/**
 * The data of a keyspace, shared by the classes of this folder. A version belongs to its key's entry, to the
 * history, and to the index of its lease; the methods below keep the three consistent.
 */
export class KeyspaceState {
  readonly keys = new KeyMap<KeyEntry>();
  /** The entries of `keys` in key order. */
  readonly index = new KeyIndex<KeyEntry>();
  readonly history = new ChangeHistory();
  readonly leases = new LeaseIndex();
  /** The revision of the last change that was applied, durable or not. */
  appliedRevision: number;
  /** The revision that readers and watchers see: everything up to it is on stable storage. */
  visibleRevision: number;
  /** Reads below this revision are refused, reads at it succeed. -1: never compacted. */
  compactedRevision: number;
  /** `compactedRevision` before the last compaction since the start of the process. */
  earlierCompactedRevision: number;
  /** Size of all versions that are not compacted, as `KeyVersion.bytes` counts them. */
  bytes = 0;
  /** Under these prefixes, records do not replace local writes. Must be the same at every replay. */
  localPrefixes: readonly string[] = [];

  constructor(revision: number, compactedRevision: number) {
    this.appliedRevision = this.visibleRevision = revision;
    this.compactedRevision = this.earlierCompactedRevision = compactedRevision;
  }

  /** The entry of a key. Adds it if there is none. */
  entryOf(key: Key): KeyEntry {
    let entry = this.keys.get(key);
    if (entry === undefined) {
      entry = new KeyEntry(key);
      this.keys.set(key, entry);
      this.index.add(entry);
    }
    return entry;
  }

  /** The entry of a version that has not been freed. It takes no longer to find if the key is long. */
  entryWith(version: KeyVersion): KeyEntry | undefined {
    return isLongKey(version.key) ? entriesOfLongKeys.get(version) : this.keys.get(version.key);
  }

  removeEntry(entry: KeyEntry): void {
    this.keys.delete(entry.key);
    this.index.delete(entry);
  }

  /**
   * Adds the version that a write makes of its key.
   * @param versionBase added to the version number if the write creates the key
   * @returns false if nothing changes: the write deletes a key that does not exist
   */
  addVersion(
    entry: KeyEntry,
    record: LogRecord,
    write: RecordWrite,
    revision: number,
    versionBase: number,
  ): boolean {
    const before = entry.live;
    const version = entry.apply(record, write, revision, versionBase);
    if (version === null) return false;
    this.bytes += version.bytes;
    this.history.append(version);
    this.leases.move(entry, before, write.lease);
    return true;
  }

  /**
   * Adds a version whose bytes are in no log: what siblings merge to, or the deletion of a replaced object.
   */
  addComputedVersion(entry: KeyEntry, value: Uint8Array | null, lease: bigint, revision: number): void {
    const { key } = entry;
    const record = computedRecord(revision, { space: Space.client, key, value, lease });
    this.addVersion(entry, record, record.writes[0]!, revision, 0);
  }

  /** Applies a write to its key without a revision of its own: it becomes part of the applied revision. */
  amendAppliedRevision(entry: KeyEntry, record: LogRecord, write: RecordWrite): void {
    const { latest } = entry;
    if (latest?.modRevision !== this.appliedRevision) {
      this.addVersion(entry, record, write, this.appliedRevision, 0);
      return;
    }
    const version = entry.replaceLatest(record, write);
    this.bytes += (version?.bytes ?? 0) - latest.bytes;
    this.history.replaceLast(latest, version);
    this.leases.move(entry, latest, entry.live?.lease ?? 0n);
  }

  /** For the loader of snapshots: everything in a snapshot was durable. */
  restoreRevisions(appliedRevision: number, compactedRevision: number): void {
    this.appliedRevision = this.visibleRevision = appliedRevision;
    this.compactedRevision = this.earlierCompactedRevision = compactedRevision;
  }
}
