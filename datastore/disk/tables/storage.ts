/**
 * The storage engine of one replica: records stay in the files of the journal, and all that is known about
 * them is in tables. README.md describes it.
 */
import { crc32 } from 'node:zlib';
import { MalformedError, Reader } from '../../base/bytes.ts';
import type { Context, Stamp } from '../../base/stamp.ts';
import type { Pause } from '../../host/time-slices.ts';
import type { Address, CleaningJob, FileId } from '../journal/types.ts';
import { StoredBlob } from './blob.ts';
import { Blobs } from './blobs.ts';
import { Changes } from './changes.ts';
import { clean } from './cleaner.ts';
import { Files, type FilesOptions } from './files.ts';
import { KeyTable } from './key-table.ts';
import { Unlogged } from './key-version.ts';
import { Keys } from './keys.ts';
import { RecordList } from './record-list.ts';
import { recount } from './recount.ts';
import { LogRecord, Records, type LineageOf, type RecordContainer, type RecordWrite } from './records.ts';
import { damagedRows, isDamaged, scrub } from './scrub.ts';
import type { Chunk } from './table.ts';
import { Space, WriteFlag, type Key, type ParsedRecord } from './types.ts';
import { VersionTable } from './version-table.ts';

/** A write of a client's key that is in no log. */
export interface UnloggedWrite {
  readonly key: Key;
  /** null for a deletion. It is copied. */
  readonly value: Uint8Array | null;
  readonly lease: bigint;
}

interface CheckpointPart {
  capture(head: readonly number[]): Chunk[];
  load(r: Reader): void;
}

export class Storage {
  readonly keys: Keys;
  readonly systemKeys: Keys;
  readonly history: Changes;
  readonly #blobs: Blobs;
  readonly #records: Records;
  readonly #versions: VersionTable;
  /** In the order of their numbers in a checkpoint. */
  readonly #parts: readonly CheckpointPart[];

  /** @param files absent: all records stay in memory */
  constructor(files?: FilesOptions) {
    const keys = [new KeyTable(), new KeyTable()] as const;
    const blobs = (this.#blobs = new Blobs(files === undefined ? null : new Files(files)));
    const records = (this.#records = new Records(blobs, keys));
    const versions = (this.#versions = new VersionTable(records));
    this.keys = new Keys(keys[Space.client], versions);
    this.systemKeys = new Keys(keys[Space.system], versions);
    this.history = new Changes(versions);
    this.#parts = [records.rows, records.writes, versions.rows, versions.history, ...keys, blobs];
  }

  // ---- records

  /** Tells the engine how to find the context in the bytes of a record. */
  decodeContextsWith(decode: (bytes: Uint8Array) => Context): void {
    this.#records.decodeContext = decode;
  }

  /** Tells the engine what to keep as the `lineage` of each new write. */
  noteLineagesWith(lineageOf: LineageOf): void {
    this.#records.lineageOf = lineageOf;
  }

  /** The caller must put the record into a list, or release it. */
  addRecord(parsed: ParsedRecord): LogRecord {
    return this.#records.add(parsed);
  }

  /** Stores a write for a version, which must be added in this turn. Its record is only its value. */
  addUnlogged({ lamport, log }: Stamp, originRevision: number, write: UnloggedWrite): RecordWrite {
    const { key, value, lease } = write;
    const bytes = new Uint8Array(value ?? []);
    const flags = (value === null ? WriteFlag.deletion : 0) | (lease === 0n ? 0 : WriteFlag.lease);
    const offsets = {
      valueOffset: 0,
      valueLength: value?.length ?? -1,
      metadataOffset: 0,
      metadataLength: 0,
    };
    const writes = [{ flags, space: Space.client, key, lease, ...offsets }];
    const record = this.#records.add({ lamport, log, originRevision, bytes, crc: crc32(bytes), writes });
    // If a note takes the value to the journal, it need not wait in memory for the cleaner.
    if (lamport === Unlogged.computed && bytes.length > 0) this.#blobs.expectIn(value!, 0, record.id, bytes);
    record.release();
    return record.writes[0]!;
  }

  /** @param id of a record that is still stored */
  record(id: number): LogRecord {
    return new LogRecord(this.#records, id);
  }

  /** @param id of a write whose record is still stored */
  write(id: number): RecordWrite {
    return this.#records.writeAt(id);
  }

  createList(container: RecordContainer): RecordList {
    return new RecordList(this.#records, container);
  }

  /** See `RecordList.read`. */
  readList(r: Reader): LogRecord[] {
    return RecordList.read(this.#records, r);
  }

  addBlob(bytes: Uint8Array): StoredBlob {
    return StoredBlob.of(this.#blobs, bytes);
  }

  loadBlob(id: number): StoredBlob {
    return StoredBlob.load(this.#blobs, id);
  }

  /** The bytes of a new record are also in `carrier`, which will be written to the journal. */
  expectIn(carrier: Uint8Array, offset: number, record: LogRecord): void {
    this.#blobs.expectIn(carrier, offset, record.id, record.bytes);
  }

  /**
   * `carrier` is durable at this address, so its records leave memory.
   * @param isFresh whether they will probably be read soon
   */
  place(carrier: Uint8Array, address: Address, isFresh: boolean): void {
    if (this.#blobs.files !== null) this.#blobs.place(carrier, address, isFresh);
  }

  /**
   * Frees records that nothing needs any more, as many as fit into a turn. No change may be partly applied:
   * it has views of them.
   */
  sweep(): void {
    this.#records.sweep();
  }

  get needsSweep(): boolean {
    return this.#blobs.released.length > 0;
  }

  // ---- sizes

  /** The size of all versions that are not compacted, as `KeyVersion.bytes` counts them. */
  get versionBytes(): number {
    return this.#versions.bytes;
  }

  /** The size of the tables. */
  get indexBytes(): number {
    const { rows, writes, keys } = this.#records;
    const lists = 4 * (rows.size + this.#versions.rows.size);
    return rows.bytes + writes.bytes + this.#versions.rows.bytes + keys[0].bytes + keys[1].bytes + lists;
  }

  /** The size of the records that are in no file. */
  get memoryBytes(): number {
    return this.#blobs.memoryBytes;
  }

  /** The number of records that are stored. */
  get records(): number {
    return this.#records.rows.size;
  }

  /** For tests; see recount.ts. */
  recount(): string[] {
    return recount(this.#records, this.#versions);
  }

  // ---- files

  /** The files with records that are needed, and the size of these. */
  neededFiles(): Map<FileId, number> {
    return new Map([...this.#blobs.liveBytes].filter(([, bytes]) => bytes > 0));
  }

  /** See `JournaledState`. */
  clean(job: CleaningJob): Promise<boolean> {
    return clean(this.#blobs, job);
  }

  /** A file without needed records is about to be removed. */
  forgetFile(file: FileId): void {
    this.#blobs.liveBytes.delete(file);
    this.#blobs.files?.forget(file);
  }

  close(): void {
    this.#blobs.files?.close();
  }

  // ---- damage

  /** Reads all records that are needed, to find damage. @param afterRead see scrub.ts */
  scrub(afterRead: (bytes: number) => Promise<void> | undefined): Promise<void> {
    return scrub(this.#blobs, afterRead);
  }

  /** Whether the last read of a record has failed. */
  isDamaged({ id }: LogRecord): boolean {
    return isDamaged(this.#blobs, id);
  }

  /** All such records that are still needed. */
  async damagedRecords(pause: Pause): Promise<LogRecord[]> {
    return (await damagedRows(this.#blobs, pause)).map((row) => this.record(row));
  }

  /**
   * For loading a directory that is only salvaged: meanwhile damaged records are zeros, and have no context.
   */
  async withBlanksForDamage<T>(load: () => Promise<T>): Promise<T> {
    const { decodeContext } = this.#records;
    // No record begins with 0.
    this.#records.decodeContext = (bytes) => (bytes[0] === 0 ? new Map() : decodeContext(bytes));
    this.#blobs.files!.readsBlanks = true;
    try {
      return await load();
    } finally {
      this.#blobs.files!.readsBlanks = false;
      this.#records.decodeContext = decodeContext;
    }
  }

  // ---- checkpoints

  /** @param tag the first byte of each chunk */
  capture(tag: number): Chunk[] {
    return this.#parts.flatMap((part, number) => part.capture([tag, number]));
  }

  /** @param chunk without its tag */
  load(chunk: Uint8Array): void {
    const r = new Reader(chunk);
    const part = this.#parts[r.u8()];
    if (part === undefined) throw new MalformedError('part of a checkpoint');
    part.load(r);
  }

  /** Call it after the last chunk, and before lists and blobs are loaded. */
  finishLoading(): void {
    for (const keys of this.#records.keys) keys.finishLoading();
    this.#blobs.resetReferences();
    this.#versions.finishLoading();
  }
}
