/**
 * Records and their writes. `LogRecord` and `RecordWrite` are views of rows: there may be several of the same
 * record, so compare them with `is`. A view is valid while its record is in a log, has a current write or a
 * version, and after that until the next group commit.
 */
import type { Context, LogId } from '../../base/stamp.ts';
import type { Blobs } from './blobs.ts';
import type { KeyTable } from './key-table.ts';
import { WriteRows, type RecordRows } from './rows.ts';
import { Space, WriteFlag, type Key, type ParsedRecord, type ParsedWrite } from './types.ts';

const EMPTY = new Uint8Array(0);
/** What a record costs besides its bytes: its rows, and the time to apply it. */
const RECORD_OVERHEAD_BYTES = 256;
/** The flags and numbers of a write with a lease. */
const WRITE_OVERHEAD_BYTES = 12;
/** A sweep frees this many writes, at up to 3 µs each, and two more for each new one, up to the maximum. */
const SWEPT_WRITES = 2_048;
const SWEPT_WRITES_MAX = 32_768;

/** The part of a log that contains a record. */
export interface RecordContainer {
  readonly log: LogId;
  /** The `liveCost` of one of its records has changed. */
  liveCostChanged(difference: number): void;
}

export type LineageOf = (write: ParsedWrite, record: ParsedRecord) => number;

export class Records {
  /** Set by the logs, which know the format of a record, and the retired logs. */
  decodeContext: (bytes: Uint8Array) => Context = () => new Map();
  /** Set by the keyspace. */
  lineageOf: LineageOf = () => 0;
  readonly blobs: Blobs;
  readonly rows: RecordRows;
  readonly writes = new WriteRows();
  /** By space. */
  readonly keys: readonly [KeyTable, KeyTable];
  /** By the number of their `RecordList`. */
  readonly containers = new Map<number, RecordContainer>();
  lastList = 0;
  /** Each write of a large record may ask for it. */
  #lastContext: { readonly row: number; readonly context: Context } | null = null;
  #writesSinceSweep = 0;

  constructor(blobs: Blobs, keys: readonly [KeyTable, KeyTable]) {
    this.blobs = blobs;
    this.rows = blobs.rows;
    this.keys = keys;
  }

  /** The caller has the one reference, and gives it to a `RecordList` or releases it. */
  add(parsed: ParsedRecord): LogRecord {
    const { rows, writes } = this;
    const row = this.blobs.add(parsed.bytes, parsed.crc);
    rows.lamport.set(row, parsed.lamport);
    rows.log.set(row, parsed.log);
    rows.originRevision.set(row, parsed.originRevision);
    rows.writeCount.set(row, parsed.writes.length);
    this.#writesSinceSweep += parsed.writes.length;
    let previous = 0;
    for (const write of parsed.writes) {
      const added = this.#addWrite(row, write);
      writes.lineage.set(added, this.lineageOf(write, parsed));
      if (previous === 0) rows.firstWrite.set(row, added);
      else writes.next.set(previous, added);
      previous = added;
    }
    return new LogRecord(this, row, parsed);
  }

  /** Frees some of the rows that have no reference: a compaction may have released millions. */
  sweep(): void {
    const { rows, writes, blobs } = this;
    let left = Math.min(SWEPT_WRITES + 2 * this.#writesSinceSweep, SWEPT_WRITES_MAX);
    this.#writesSinceSweep = 0;
    while (left > 0 && blobs.released.length > 0) {
      const row = blobs.released.pop()!;
      if (!blobs.isUsed(row) || rows.references.get(row) > 0) continue;
      this.#lastContext = null;
      left -= rows.writeCount.get(row);
      for (let write = rows.firstWrite.get(row), next; write !== 0; write = next) {
        next = writes.next.get(write);
        this.keysOf(write).release(writes.key.get(write));
        writes.remove(write);
      }
      blobs.remove(row);
    }
  }

  keysOf(write: number): KeyTable {
    return this.keys[this.writes.flags.get(write) & WriteFlag.system ? Space.system : Space.client];
  }

  writeAt(row: number, key: Key | null = null): RecordWrite {
    return new RecordWrite(new LogRecord(this, this.writes.record.get(row)), row, key);
  }

  contextOf(record: LogRecord): Context {
    if (this.#lastContext?.row !== record.id)
      this.#lastContext = { row: record.id, context: this.decodeContext(record.bytes) };
    return this.#lastContext.context;
  }

  #addWrite(record: number, write: ParsedWrite): number {
    const { writes } = this;
    const { valueOffset, valueLength, metadataOffset } = write;
    const row = writes.add();
    writes.record.set(row, record);
    writes.key.set(row, this.keys[write.space].retain(write.key));
    writes.flags.set(row, write.flags);
    writes.valueOffset.set(row, valueOffset);
    writes.valueLength.set(row, valueLength);
    if (write.flags & WriteFlag.lease) writes.lease.set(row, write.lease);
    if (write.flags & WriteFlag.mergeMetadata) {
      writes.metadataGap.set(row, metadataOffset - valueOffset - Math.max(0, valueLength));
      writes.metadataLength.set(row, write.metadataLength);
    }
    return row;
  }
}

/** One transaction in a log; or a single write that is in none, such as a local one. */
export class LogRecord {
  /** Tells it from all other records that are stored now, including its copies. */
  readonly id: number;
  readonly lamport: number;
  readonly log: LogId;
  readonly #records: Records;
  /** Known if the record has just been added, which saves reading its keys and bytes back. */
  readonly #parsed: ParsedRecord | null;
  #bytes: Uint8Array | null;
  #writes: readonly RecordWrite[] | null = null;

  constructor(records: Records, id: number, parsed: ParsedRecord | null = null) {
    this.id = id;
    this.lamport = records.rows.lamport.get(id);
    this.log = records.rows.log.get(id);
    this.#records = records;
    this.#parsed = parsed;
    this.#bytes = parsed?.bytes ?? null;
  }

  /** For the engine. */
  get owner(): Records {
    return this.#records;
  }

  /** Whether it is the same record in the same place. A copy has only the same stamp. */
  is(other: LogRecord | null | undefined): boolean {
    return other?.id === this.id;
  }

  /** The revision that the author's replica gave it; 0 if it only changes the system space. */
  get originRevision(): number {
    return this.#records.rows.originRevision.get(this.id);
  }

  /** For a record in no log that was stored before its revision was known. */
  set originRevision(revision: number) {
    this.#records.rows.originRevision.set(this.id, revision);
  }

  /** The encoded record. May read the disk. @throws DamagedError */
  get bytes(): Uint8Array {
    const { blobs } = this.#records;
    return (this.#bytes ??= blobs.read(blobs.placeOf(this.id)));
  }

  get length(): number {
    return this.#records.rows.length.get(this.id);
  }

  get crc(): number {
    return this.#records.rows.crc.get(this.id) >>> 0;
  }

  get writeCount(): number {
    return this.#records.rows.writeCount.get(this.id);
  }

  get writes(): readonly RecordWrite[] {
    if (this.#writes !== null) return this.#writes;
    const { rows, writes } = this.#records;
    const all = new Array<RecordWrite>(this.writeCount);
    for (
      let i = 0, row = rows.firstWrite.get(this.id);
      row !== 0 && i < all.length;
      i++, row = writes.next.get(row)
    )
      all[i] = new RecordWrite(this, row, this.#parsed?.writes[i]!.key ?? null);
    return (this.#writes = all);
  }

  /** Includes the record itself, and every retired log that the author knew. May read the disk. */
  context(): Context {
    return this.#records.contextOf(this);
  }

  /** null while the record is in no log. */
  get container(): RecordContainer | null {
    return this.#records.containers.get(this.#records.rows.list.get(this.id)) ?? null;
  }

  /** Its place in the document of its container. */
  get clock(): number {
    return this.#records.rows.clock.get(this.id);
  }

  /** How many of `writes` are current; tombstones count. At 0 the log's owner may drop the record. */
  get currentWrites(): number {
    return this.#records.rows.currentWrites.get(this.id);
  }

  /** One of `writes` has become the current write of its key, or no longer is. */
  countCurrent(write: RecordWrite, change: 1 | -1): void {
    const { rows, blobs } = this.#records;
    const before = this.liveCost;
    rows.currentWrites.add(this.id, change);
    if (this.writeCount > 1) rows.currentBytes.add(this.id, change * write.length);
    blobs.refer(this.id, change);
    this.container?.liveCostChanged(this.liveCost - before);
  }

  /** What it costs to keep the record, in bytes. */
  get cost(): number {
    return this.length + RECORD_OVERHEAD_BYTES;
  }

  /** The cost that remains if the record is rewritten with only its current writes. */
  get liveCost(): number {
    return this.costOfSubset(this.currentWrites, this.#records.rows.currentBytes.get(this.id));
  }

  /** About its cost with only some of its writes. @param bytes the sum of their lengths */
  costOfSubset(writes: number, bytes: number): number {
    if (writes === 0) return 0;
    if (writes === this.writeCount) return this.cost;
    return Math.min(this.cost, RECORD_OVERHEAD_BYTES + writes * WRITE_OVERHEAD_BYTES + bytes);
  }

  /** Keeps the record until `release`, or until the process ends. */
  retain(): void {
    this.#records.blobs.refer(this.id, 1);
  }

  /** Gives up the reference of `Records.add` or `retain`. */
  release(): void {
    this.#records.blobs.refer(this.id, -1);
  }

  /** A part of `bytes`, without copying the values of the other writes. */
  slice(from: number, length: number): Uint8Array {
    if (length <= 0) return EMPTY;
    if (this.#bytes !== null || this.writeCount === 1) return this.bytes.subarray(from, from + length);
    const { blobs } = this.#records;
    return blobs.read(blobs.placeOf(this.id), from, from + length);
  }
}

export class RecordWrite {
  readonly id: number;
  readonly record: LogRecord;
  /** -1 for a deletion. */
  readonly valueLength: number;
  readonly #rows: WriteRows;
  readonly #flags: number;
  #key: Key | null;

  constructor(record: LogRecord, id: number, key: Key | null) {
    this.id = id;
    this.record = record;
    this.#rows = record.owner.writes;
    this.valueLength = this.#rows.valueLength.get(id);
    this.#flags = this.#rows.flags.get(id);
    this.#key = key;
  }

  /** Another view of the same write. It has read nothing, so it keeps no frame or other buffer in memory. */
  fresh(): RecordWrite {
    return this.record.owner.writeAt(this.id);
  }

  get space(): Space {
    return this.#flags & WriteFlag.system ? Space.system : Space.client;
  }

  get key(): Key {
    return (this.#key ??= this.record.owner.keys[this.space].texts.get(this.keyId));
  }

  /** For the engine: `key`, if it is a string already. */
  get knownKey(): Key | null {
    return this.#key;
  }

  /** The `id` of its `KeyEntry`. Equal for all writes of a key in the same space. */
  get keyId(): number {
    return this.#rows.key.get(this.id);
  }

  get keyLength(): number {
    return this.record.owner.keys[this.space].rows.length.get(this.keyId);
  }

  /** 0n if there is none. */
  get lease(): bigint {
    return this.#flags & WriteFlag.lease ? this.#rows.lease.get(this.id) : 0n;
  }

  /** True for a merge record (protocol rule 4), which does not change the value of its key. */
  get merged(): boolean {
    return (this.#flags & WriteFlag.merged) !== 0;
  }

  get hasMergeMetadata(): boolean {
    return (this.#flags & WriteFlag.mergeMetadata) !== 0;
  }

  /** 0: unknown. */
  get lineage(): number {
    return this.#rows.lineage.get(this.id);
  }

  /** The size of key, value and merge metadata. */
  get length(): number {
    return this.keyLength + Math.max(0, this.valueLength) + this.#rows.metadataLength.get(this.id);
  }

  /** Empty for a deletion. May read the disk. Do not modify it, and copy what you keep. */
  get value(): Uint8Array {
    return this.record.slice(this.#rows.valueOffset.get(this.id), this.valueLength);
  }

  /** As `value`; null if there is none. */
  get mergeMetadata(): Uint8Array | null {
    if (!this.hasMergeMetadata) return null;
    const { valueOffset, metadataGap, metadataLength } = this.#rows;
    const from = valueOffset.get(this.id) + Math.max(0, this.valueLength) + metadataGap.get(this.id);
    return this.record.slice(from, metadataLength.get(this.id));
  }
}
