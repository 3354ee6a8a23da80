import type { KeyTable } from './key-table.ts';
import { KeyVersion } from './key-version.ts';
import type { LogRecord, RecordWrite } from './records.ts';
import type { Key } from './types.ts';
import type { VersionNumbers, VersionTable } from './version-table.ts';

/**
 * All that is known of a key: its head, and its versions in this replica's history. It is a view of a row,
 * so look the key up again after waiting for anything.
 */
export class KeyEntry {
  /** Tells it from all other keys of its space that are stored now. */
  readonly id: number;
  readonly #keys: KeyTable;
  readonly #versions: VersionTable;
  #key: Key | null;
  /** The last head that was asked for or set. It may have read its record. */
  #write: RecordWrite | null = null;

  constructor(keys: KeyTable, versions: VersionTable, id: number, key: Key | null) {
    this.id = id;
    this.#keys = keys;
    this.#versions = versions;
    this.#key = key;
  }

  get key(): Key {
    return (this.#key ??= this.#keys.texts.get(this.id));
  }

  /**
   * The head: the current write, which may be a tombstone. Of siblings it is the one with the highest stamp.
   * null: no log holds a current write of the key.
   */
  get write(): RecordWrite | null {
    const row = this.#keys.rows.head.get(this.id);
    if (row === 0) return null;
    return this.#write?.id === row
      ? this.#write
      : (this.#write = this.#versions.records.writeAt(row, this.#key));
  }

  /** The caller keeps `LogRecord.currentWrites`. */
  set write(write: RecordWrite | null) {
    this.#keys.set(this.#keys.rows.head, this.id, write?.id ?? 0);
    this.#write = write;
  }

  /** The record of the head. */
  get record(): LogRecord | null {
    return this.write?.record ?? null;
  }

  /** Writes of this key that are still stored in some log, superseded ones and copies included. */
  get storedWrites(): number {
    return this.#keys.rows.storedWrites.get(this.id);
  }

  set storedWrites(count: number) {
    this.#keys.set(this.#keys.rows.storedWrites, this.id, count);
  }

  /** Whether the key has a version, or a log stores a write of it. */
  get isKnown(): boolean {
    return this.#keys.isKnown(this.id);
  }

  /** Whether the key exists in the applied state. */
  get exists(): boolean {
    return this.#keys.rows.exists.get(this.id) === 1;
  }

  /** The version in the applied state; null if the key does not exist there. */
  get live(): KeyVersion | null {
    return this.exists ? this.latest : null;
  }

  /** The newest version, which may be a deletion. */
  get latest(): KeyVersion | null {
    return this.#versionAt(this.#latest);
  }

  /** As `latest?.record ?? null`, without making the version. */
  get latestRecord(): LogRecord | null {
    const { rows, records } = this.#versions;
    return this.#latest === 0 ? null : records.writeAt(rows.write.get(this.#latest)).record;
  }

  /** Whether the latest version is the head's very write, or both say that the key does not exist. */
  get showsHead(): boolean {
    const { rows, records } = this.#versions;
    const head = this.#keys.rows.head.get(this.id);
    if (this.exists) return rows.write.get(this.#latest) === head;
    return head === 0 || records.writes.valueLength.get(head) < 0;
  }

  /** As `live?.lease ?? 0n`, without making the version. */
  get lease(): bigint {
    const { rows, records } = this.#versions;
    return this.exists ? records.writes.lease.get(rows.write.get(this.#latest)) : 0n;
  }

  /** All versions before `latest`, ascending; null if there are none. For checks: there may be very many. */
  get older(): KeyVersion[] | null {
    const { previous } = this.#versions.rows;
    const older: KeyVersion[] = [];
    for (let row = this.#latest; row !== 0 && (row = previous.get(row)) !== 0;)
      older.push(this.#versionAt(row)!);
    return older.length === 0 ? null : older.reverse();
  }

  /** The version at a revision; null if the key does not exist there. */
  at(revision: number): KeyVersion | null {
    return this.#versionAt(this.#rowAt(revision));
  }

  existsAt(revision: number): boolean {
    return this.#rowAt(revision) !== 0;
  }

  /**
   * Adds the version that a write makes of the key, numbered as in etcd: a creation has version 1 and sets
   * the create revision.
   * @param versionBase added to the version number of a creation
   * @returns false if nothing changes: the write deletes a key that does not exist
   */
  apply(write: RecordWrite, revision: number, versionBase: number): boolean {
    const row = this.#addVersion(write, revision, versionBase);
    if (row !== 0) this.#versions.addToHistory(row);
    return row !== 0;
  }

  /** Replaces the latest version by the one, if any, that a write makes of the key at the same revision. */
  replaceLatest(write: RecordWrite): void {
    const old = this.#latest;
    const revision = this.#versions.rows.modRevision.get(old);
    this.#versions.unlink(old);
    this.#versions.replaceInHistory(old, this.#addVersion(write, revision, 0));
  }

  /** The latest version has its value in this write from now on. */
  moveLatest(write: RecordWrite): void {
    this.#versions.setWrite(this.#latest, write.id);
  }

  /** Adds a version with given numbers, from a backup or an old snapshot. It is not in the history yet. */
  restore(write: RecordWrite, numbers: VersionNumbers): void {
    this.#versions.link(this.#versions.add(write.id, numbers), this.key);
  }

  /** None of them may be in the history. */
  dropVersions(): void {
    while (this.#latest !== 0) this.#versions.unlink(this.#latest);
  }

  addLatestToHistory(): void {
    this.#versions.addToHistory(this.#latest);
  }

  get #latest(): number {
    return this.#keys.rows.latest.get(this.id);
  }

  #rowAt(revision: number): number {
    const row = this.#versions.upTo(this.id, revision);
    return row === 0 || this.#versions.isDeletion(row) ? 0 : row;
  }

  #versionAt(row: number): KeyVersion | null {
    return row === 0 ? null : new KeyVersion(this.#versions, row, this.key);
  }

  /** @returns its row; 0 if there is none */
  #addVersion(write: RecordWrite, modRevision: number, versionBase: number): number {
    const versions = this.#versions;
    const { exists } = this;
    const numbers = { modRevision, createRevision: 0, version: 0 };
    if (write.valueLength >= 0) {
      numbers.createRevision = exists ? versions.rows.createRevision.get(this.#latest) : modRevision;
      numbers.version = (exists ? versions.rows.version.get(this.#latest) : versionBase) + 1;
    } else if (!exists) return 0;
    const row = versions.add(write.id, numbers);
    versions.link(row, this.#key ?? write.key);
    return row;
  }
}
