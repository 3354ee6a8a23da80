import type { Key, LogRecord, RecordWrite } from '../replica/types.ts';
import type { KeyHead } from './head.ts';
import { adjustCount } from './key-index.ts';
import type { Indexed, IndexLeaf } from './key-index.ts';
import { isLongKey } from './key-map.ts';
import { KeyVersion } from './version.ts';

/** The entries of versions with long keys. A field in each version would cost memory for all other keys. */
export const entriesOfLongKeys = new WeakMap<KeyVersion, KeyEntry>();

/**
 * All that is known of a key: its head, and its versions in this replica's history.
 *
 * Nearly all keys have one version, so the latest has a field of its own, and the list exists only for keys
 * with older ones.
 */
export class KeyEntry implements KeyHead, Indexed {
  readonly key: Key;
  record: LogRecord | null = null;
  write: RecordWrite | null = null;
  storedWrites = 0;
  latest: KeyVersion | null = null;
  /** All versions before `latest`, ascending. */
  older: KeyVersion[] | null = null;
  leaf: IndexLeaf<Indexed> | null = null;

  constructor(key: Key) {
    this.key = key;
  }

  /** The version at a revision; null if the key does not exist there. */
  at(revision: number): KeyVersion | null {
    let version = this.latest;
    if (version === null) return null;
    if (version.modRevision > revision) {
      version = this.#olderAt(revision);
      if (version === null) return null;
    }
    return version.deleted ? null : version;
  }

  /** The version in the applied state; null if the key does not exist there. */
  get live(): KeyVersion | null {
    const version = this.latest;
    return version === null || version.deleted ? null : version;
  }

  get counted(): boolean {
    return this.live !== null;
  }

  /**
   * Adds the version that a write makes of the key, numbered as in etcd: a creation has version 1 and sets
   * the create revision.
   * @param versionBase added to the version number of a creation
   * @returns null if nothing changes: the write deletes a key that does not exist
   */
  apply(record: LogRecord, write: RecordWrite, revision: number, versionBase: number): KeyVersion | null {
    const before = this.live;
    let version: KeyVersion;
    if (write.valueLength < 0) {
      if (before === null) return null;
      version = new KeyVersion(record, write, revision, 0, 0);
    } else if (before === null) {
      version = new KeyVersion(record, write, revision, revision, versionBase + 1);
    } else {
      version = new KeyVersion(record, write, revision, before.createRevision, before.version + 1);
    }
    this.push(version);
    return version;
  }

  push(version: KeyVersion): void {
    if (isLongKey(this.key)) entriesOfLongKeys.set(version, this);
    const wasCounted = this.counted;
    if (this.latest !== null) {
      if (this.older === null) this.older = [this.latest];
      else this.older.push(this.latest);
    }
    this.latest = version;
    this.#updateCount(wasCounted);
  }

  /**
   * Replaces the latest version by the one that a write makes of the key at the same revision.
   * @returns null if none is left there: the write deletes a key that did not exist before
   */
  replaceLatest(record: LogRecord, write: RecordWrite): KeyVersion | null {
    const { modRevision } = this.latest!;
    const wasCounted = this.counted;
    this.latest = this.older?.pop() ?? null;
    if (this.older?.length === 0) this.older = null;
    this.#updateCount(wasCounted);
    return this.apply(record, write, modRevision, 0);
  }

  /** The version before this one; null if the key did not exist. */
  before(version: KeyVersion): KeyVersion | null {
    const older = this.older;
    if (older === null) return null;
    const index = version === this.latest ? older.length : this.#lowerBound(version.modRevision);
    const before = index > 0 ? older[index - 1]! : null;
    return before === null || before.deleted ? null : before;
  }

  /**
   * Removes the versions that a compaction at `revision` makes unreachable: all up to it but the last, and
   * the last, too, if it is a deletion.
   * @returns the size of the removed versions, as `KeyVersion.bytes` counts it
   */
  compact(revision: number): number {
    const { latest, older } = this;
    if (latest === null) return 0;
    let freed = 0;
    if (latest.modRevision <= revision) {
      for (const version of older ?? []) freed += version.bytes;
      this.older = null;
      if (latest.deleted) {
        freed += latest.bytes;
        this.latest = null;
      }
      return freed;
    }
    if (older === null) return 0;
    let kept = this.#lowerBound(revision + 1);
    if (kept > 0 && !older[kept - 1]!.deleted) kept--;
    for (let i = 0; i < kept; i++) freed += older[i]!.bytes;
    if (kept === older.length) this.older = null;
    else if (kept > 0) this.older = older.slice(kept);
    return freed;
  }

  /** True if the entry can be removed: no version is left, and no log stores a write of the key. */
  get empty(): boolean {
    return this.latest === null && this.record === null && this.storedWrites === 0;
  }

  #updateCount(wasCounted: boolean): void {
    if (this.counted !== wasCounted) adjustCount(this.leaf, wasCounted ? -1 : 1);
  }

  #olderAt(revision: number): KeyVersion | null {
    const index = this.#lowerBound(revision + 1);
    return index > 0 ? this.older![index - 1]! : null;
  }

  /** The first index in `older` whose revision is at least `revision`. */
  #lowerBound(revision: number): number {
    const older = this.older;
    if (older === null) return 0;
    let low = 0;
    let high = older.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (older[middle]!.modRevision < revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
