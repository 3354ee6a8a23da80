import { errCompacted } from '../../base/errors.ts';
import type { LogId } from '../../base/stamp.ts';
import type { Place } from './blobs.ts';
import type { Extent, Files } from './files.ts';
import type { LogRecord, RecordWrite } from './records.ts';
import { WriteFlag, type Key } from './types.ts';
import type { VersionNumbers, VersionTable } from './version-table.ts';

const EMPTY = new Uint8Array(0);

/** The log id of records that are in no log. */
export const NO_LOG: LogId = -1;
/**
 * Such records have their kind in place of a Lamport counter: a local write, or a value that was computed
 * here. Snapshots of the first releases have 0 for both kinds.
 */
export const Unlogged = { local: 0, computed: 1 } as const;

/**
 * One version of a key. A deletion is a version, too.
 *
 * A reader may keep it: its key and numbers are copies, and `value` can be read until the version has been
 * compacted and its file removed. All else is valid only until the version is compacted.
 */
export class KeyVersion implements VersionNumbers {
  readonly key: Key;
  readonly modRevision: number;
  readonly createRevision: number;
  readonly version: number;
  readonly lease: bigint;
  readonly #table: VersionTable;
  readonly #row: number;
  /** -1 for a deletion. */
  readonly #length: number;
  #place: Place = EMPTY;
  /** Where the value begins in its record. */
  #from = 0;
  /** Read ahead for the next `value`, which gives it up: a long list must not keep all that it has sent. */
  #loaded: Uint8Array | null = null;

  constructor(table: VersionTable, row: number, key: Key = table.keys.texts.get(table.keyOf(row))) {
    const { rows, records } = table;
    const write = rows.write.get(row);
    this.key = key;
    this.modRevision = rows.modRevision.get(row);
    this.createRevision = rows.createRevision.get(row);
    this.version = rows.version.get(row);
    this.lease = records.writes.flags.get(write) & WriteFlag.lease ? records.writes.lease.get(write) : 0n;
    this.#table = table;
    this.#row = row;
    this.#length = records.writes.valueLength.get(write);
    if (this.#length > 0) this.#locate(write);
  }

  get deleted(): boolean {
    return this.#length < 0;
  }

  get valueLength(): number {
    return Math.max(0, this.#length);
  }

  /**
   * May read the disk, each time. Do not modify it, and copy what you keep.
   * @throws DamagedError, errCompacted
   */
  get value(): Uint8Array {
    if (this.#length <= 0) return EMPTY;
    const loaded = this.#loaded;
    this.#loaded = null;
    if (loaded !== null) return loaded;
    return this.#table.records.blobs.read(this.#currentPlace(), this.#from, this.#from + this.#length);
  }

  get write(): RecordWrite {
    return this.#table.records.writeAt(this.#table.rows.write.get(this.#row), this.key);
  }

  get record(): LogRecord {
    return this.write.record;
  }

  /** Whether a local write has made this version. */
  get isLocal(): boolean {
    const { log, lamport } = this.record;
    return log === NO_LOG && lamport === Unlogged.local;
  }

  /** Whether its key has no later version. */
  get isLatest(): boolean {
    return this.#table.keys.rows.latest.get(this.keyId) === this.#row;
  }

  /** The `id` of its `KeyEntry`. */
  get keyId(): number {
    return this.#table.keyOf(this.#row);
  }

  /** The version before this one; null if the key did not exist. */
  get before(): KeyVersion | null {
    const row = this.#table.rows.previous.get(this.#row);
    return row === 0 || this.#table.isDeletion(row) ? null : new KeyVersion(this.#table, row, this.key);
  }

  /** What the version adds to the size of the store. */
  get bytes(): number {
    return this.#table.bytesOf(this.#row);
  }

  /** Keeps `value` readable, even after a compaction, until the returned function is called. */
  pin(): () => void {
    return this.#table.pin(this.#row);
  }

  /** Whether `value` has lately failed for anybody. It costs no read. */
  get isDamaged(): boolean {
    const place = this.#place;
    return !(place instanceof Uint8Array) && this.files!.isDamaged(place);
  }

  /** For the engine. */
  get files(): Files | null {
    return this.#table.records.blobs.files;
  }

  /** For the engine: the record that `value` would read from the disk; null if it needs no disk. */
  get coldExtent(): Extent | null {
    if (this.#loaded !== null) return null;
    const place = this.#currentPlace();
    return place instanceof Uint8Array || this.files!.isCached(place) ? null : place;
  }

  /** For the engine: has the next `value` ready. @param record the bytes at an earlier `coldExtent` */
  preload(record?: Uint8Array, extent?: Extent): void {
    if (record === undefined) this.#loaded = this.value;
    // A copy, since the record may be a small part of what was read.
    else if (extent === this.#place)
      this.#loaded = new Uint8Array(record.subarray(this.#from, this.#from + this.#length));
  }

  /** For the engine: as `preload`, but the value stays out of the cache. @param extent its `coldExtent` */
  preloadForScan(extent: Extent): void {
    this.#loaded = this.files!.read(extent, this.#from, this.#from + this.#length, true);
  }

  /** For the engine: the value for a scan, valid until the next read or write of any record. */
  borrow(): Uint8Array {
    if (this.#loaded !== null) return this.value;
    const place = this.#currentPlace();
    if (place instanceof Uint8Array) return this.value;
    return this.files!.borrow(place, this.#from, this.#from + this.#length, true);
  }

  #locate(write: number): void {
    const { blobs, writes } = this.#table.records;
    this.#place = blobs.placeOf(writes.record.get(write));
    this.#from = writes.valueOffset.get(write);
  }

  #currentPlace(): Place {
    const place = this.#place;
    if (place instanceof Uint8Array || this.#table.records.blobs.liveBytes.has(place.file)) return place;
    // The cleaner has removed the file.
    const write = this.#table.findWrite(this.key, this.modRevision);
    if (write === 0) throw errCompacted();
    this.#locate(write);
    return this.#place;
  }
}
