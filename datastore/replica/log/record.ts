/**
 * The binary form of a record, that is, of one transaction in a log.
 *
 *     u8       format version, 1
 *     u8       flags: 1 = an origin revision follows, 2 = a retirement follows
 *     u8 u32   slot and incarnation of the stamp's log; an adopted record is in another log than that
 *     varuint  Lamport counter of the stamp
 *     [varuint origin revision, if its author counted by 1; otherwise it follows from the stamp]
 *     [varuint Lamport counter minus the newest retirement that the author knew (retirements.ts)]
 *     varuint  n entries of the context, for every other log of which the author held something:
 *       u8 u32 varuint     slot, incarnation, own Lamport counter minus the highest one held of that log; the
 *                          difference is small while replicas are connected
 *     varuint  n writes, each:
 *       u8       flags: 1 = deletion, 2 = has a lease, 4 = system space, 8 = has merge metadata,
 *                16 = merge record
 *       varuint  key length, key
 *       [i64     lease]
 *       [varuint value length, value]               not for a deletion
 *       [varuint length, merge metadata]            see merge/merge-metadata.ts
 *     u32      CRC-32 of everything before
 *
 * The context does not list the stamp's own log, of which the author held everything before this record.
 * Integers are little-endian, varuints LEB128.
 */
import { crc32 } from 'node:zlib';
import { assert } from '../assert.ts';
import { MalformedError, Reader, Writer } from '../../base/bytes.ts';
import { Retirements } from './retirements.ts';
import { DELETE, MERGE_METADATA, LEASE, MERGED, StoredWrite, SYSTEM } from './stored-write.ts';
import { incarnationOf, logId, slotOf, Space } from '../types.ts';
import type { Context, LogId, LogRecord, RecordWrite, Stamp, Write } from '../types.ts';

export const RECORD_VERSION = 1;
const HAS_REVISION = 1;
const HAS_RETIREMENT = 2;
const CRC_BYTES = 4;
/** No head, entry of the context or write has more bytes of flags and numbers. */
const NUMBERS_BYTES_MAX = 40;
/** Those of a write with a lease. */
const NUMBERS_BYTES_USUAL = 12;
const SMALL_CONTEXT_LOGS = 8;

/** Memory that a record uses besides its bytes, for objects in Yjs and in the index. */
const RECORD_OVERHEAD_BYTES = 256;

/** The segment that contains a record; an interface, because segment.ts imports this file. */
export interface RecordContainer {
  /** The log that the segment belongs to. */
  readonly log: LogId;
  /** The `liveCost` of one of its records has changed. */
  liveCostChanged(difference: number): void;
}

export class StoredRecord implements LogRecord {
  readonly lamport: number;
  readonly log: LogId;
  readonly originRevision: number;
  bytes: Uint8Array;
  writes: RecordWrite[];
  /** null while the record is in no document. */
  container: RecordContainer | null = null;
  #currentWrites = 0;
  /** The size of these writes. Counted only if the record has several. */
  #currentBytes = 0;
  #context: RecordContext | null = null;
  readonly #retired: Retirements;

  constructor(
    stamp: Stamp,
    originRevision: number,
    bytes: Uint8Array,
    writes: RecordWrite[],
    retired: Retirements,
  ) {
    this.lamport = stamp.lamport;
    this.log = stamp.log;
    this.originRevision = originRevision;
    this.bytes = bytes;
    this.writes = writes;
    this.#retired = retired;
  }

  get currentWrites(): number {
    return this.#currentWrites;
  }

  countCurrent(write: RecordWrite, change: 1 | -1): void {
    const before = this.liveCost;
    this.#currentWrites += change;
    if (this.writes.length > 1) this.#currentBytes += change * writeBytes(this, write);
    this.container?.liveCostChanged(this.liveCost - before);
  }

  /** Approximate memory use in bytes. */
  get cost(): number {
    return this.bytes.length + RECORD_OVERHEAD_BYTES;
  }

  /** The cost that remains if the record is rewritten with only its current writes. */
  get liveCost(): number {
    return costOfSubset(this, this.#currentWrites, this.#currentBytes);
  }

  context(): RecordContext {
    const context = this.#context ?? decodeContext(this.bytes, this.#retired);
    // Every overwrite of another replica's key needs the context once, and as a Map it is larger than most
    // records. It is kept only if decoding it again and again could take long.
    if (context.size > SMALL_CONTEXT_LOGS || this.writes.length > 1) this.#context = context;
    return context;
  }
}

/** Whether the sink may have to forget a deletion in this record when the record leaves its place. */
export const hasCurrentDeletion = (record: StoredRecord): boolean =>
  record.currentWrites > 0 && record.writes.some(({ valueLength }) => valueLength < 0);

/** The size of a write in its record, without flags and numbers. */
export const writeBytes = (record: Pick<LogRecord, 'bytes'>, write: RecordWrite): number =>
  write.key.length + Math.max(0, write.valueLength) + (mergeMetadataOf(record, write)?.length ?? 0);

/** About what a record costs with only some of its writes. @param bytes the sum of their `writeBytes` */
export function costOfSubset(record: StoredRecord, writes: number, bytes: number): number {
  if (writes === 0) return 0;
  if (writes === record.writes.length) return record.cost;
  return Math.min(record.cost, RECORD_OVERHEAD_BYTES + writes * NUMBERS_BYTES_USUAL + bytes);
}

/** The context of a record. Look-ups of retired logs, which it does not list, work as well. */
export class RecordContext extends Map<LogId, number> {
  /** `at` of the newest retirement that the author knew. */
  newest = 0;
  readonly #retired: Retirements;

  constructor(retired: Retirements) {
    super();
    this.#retired = retired;
  }

  override get(log: LogId): number | undefined {
    return super.get(log) ?? this.#retired.heldBy(this.newest, log);
  }
}

/** Encodes new records into a shared slab of memory, until the Yjs document has its own copy of the bytes. */
export class RecordWriter {
  readonly #retired: Retirements;
  readonly #writer = new Writer(64 * 1024);
  readonly #slabBytes = 64 * 1024;
  #slab = new Uint8Array(0);
  #used = 0;

  constructor(retired: Retirements = noneRetired) {
    this.#retired = retired;
  }

  /**
   * @param originRevision 0 if it follows from the stamp or there is none
   * @param held the highest Lamport counter held of every log; the stamp's own log is ignored
   */
  encode(stamp: Stamp, originRevision: number, held: Context, writes: readonly Write[]): StoredRecord {
    // A large record gets memory of its own, in which it stays: each copy takes a millisecond for a megabyte.
    const capacity = capacityFor(held, writes);
    const isLarge = capacity > this.#slabBytes;
    const w = isLarge ? new Writer(capacity) : this.#writer.reset();
    writeHead(w, stamp, originRevision, held, this.#retired.newest);
    const decoded = writeWrites(
      w,
      writes,
      (write) => write.value,
      (write) => write.mergeMetadata,
    );
    w.u32(crc32(w.view()));
    return new StoredRecord(
      stamp,
      originOf(stamp, originRevision, decoded),
      isLarge ? w.view() : this.#keep(w.view()),
      decoded,
      this.#retired,
    );
  }

  #keep(bytes: Uint8Array): Uint8Array {
    if (this.#slab.length - this.#used < bytes.length) {
      this.#slab = new Uint8Array(this.#slabBytes);
      this.#used = 0;
    }
    const at = this.#used;
    this.#slab.set(bytes, at);
    this.#used += bytes.length;
    return this.#slab.subarray(at, at + bytes.length);
  }
}

/** At least the length of a record. */
function capacityFor(held: Context, writes: readonly Write[]): number {
  let bytes = NUMBERS_BYTES_MAX * (2 + held.size + writes.length);
  for (const { key, value, mergeMetadata } of writes)
    bytes += key.length + (value?.length ?? 0) + (mergeMetadata?.length ?? 0);
  return bytes;
}

/** The same record with only some of its writes. */
export function encodeSubset(record: StoredRecord, writes: readonly RecordWrite[]): Uint8Array<ArrayBuffer> {
  const origin = record.bytes[1]! & HAS_REVISION ? record.originRevision : 0;
  const w = new Writer(writes.reduce((sum, x) => sum + writeBytes(record, x) + NUMBERS_BYTES_MAX, 1_024));
  writeHead(w, record, origin, record.context(), record.context().newest);
  writeWrites(
    w,
    writes,
    (x) => (x.valueLength < 0 ? null : record.bytes.subarray(x.valueOffset, x.valueOffset + x.valueLength)),
    (x) => mergeMetadataOf(record, x) ?? undefined,
  );
  return w.u32(crc32(w.view())).take();
}

function writeHead(w: Writer, stamp: Stamp, originRevision: number, held: Context, newest: number): void {
  w.u8(RECORD_VERSION).u8((originRevision > 0 ? HAS_REVISION : 0) | (newest > 0 ? HAS_RETIREMENT : 0));
  w.u8(slotOf(stamp.log)).u32(incarnationOf(stamp.log)).varuint(stamp.lamport);
  if (originRevision > 0) w.varuint(originRevision);
  assert(newest < stamp.lamport, 'a new Lamport counter is above every known retirement');
  if (newest > 0) w.varuint(stamp.lamport - newest);
  let others = 0;
  for (const [log, lamport] of held) if (log !== stamp.log && lamport > 0) others++;
  w.varuint(others);
  for (const [log, lamport] of held) {
    if (log === stamp.log || lamport === 0) continue;
    assert(lamport < stamp.lamport, 'a new Lamport counter is above everything that its author held');
    w.u8(slotOf(log))
      .u32(incarnationOf(log))
      .varuint(stamp.lamport - lamport);
  }
}

function writeWrites<W extends Pick<Write, 'space' | 'key' | 'lease' | 'merged'>>(
  w: Writer,
  writes: readonly W[],
  valueOf: (write: W) => Uint8Array | null,
  infoOfWrite: (write: W) => Uint8Array | undefined,
): RecordWrite[] {
  w.varuint(writes.length);
  return writes.map((write) => {
    const { space, key, lease } = write;
    const value = valueOf(write);
    const info = infoOfWrite(write);
    const flags =
      (value === null ? DELETE : 0) |
      (lease !== 0n ? LEASE : 0) |
      (space === Space.system ? SYSTEM : 0) |
      (info !== undefined ? MERGE_METADATA : 0) |
      (write.merged === true ? MERGED : 0);
    w.u8(flags).latin1(key);
    if (lease !== 0n) w.i64(lease);
    if (value !== null) w.bytes(value);
    const valueLength = value === null ? -1 : value.length;
    const valueOffset = w.length - Math.max(0, valueLength);
    if (info !== undefined) w.bytes(info);
    return new StoredWrite(flags, key, lease, valueOffset, valueLength);
  });
}

/** The merge metadata of a write, as a view into its record; null if there is none. */
export function mergeMetadataOf(
  { bytes }: Pick<LogRecord, 'bytes'>,
  { hasMergeMetadata: hasInfo, valueOffset, valueLength }: RecordWrite,
): Uint8Array | null {
  if (hasInfo !== true) return null;
  // Decoded without a Reader, because this is called for every write of an object.
  let at = valueOffset + Math.max(0, valueLength);
  let length = 0;
  for (let scale = 1; ; scale *= 128) {
    const byte = bytes[at++]!;
    length += (byte & 0x7f) * scale;
    if (byte < 0x80) return bytes.subarray(at, at + length);
  }
}

/** The revision that the author's replica gave a record (protocol rule 15). */
function originOf(stamp: Stamp, written: number, writes: readonly RecordWrite[]): number {
  if (written > 0) return written;
  for (const write of writes)
    if (write.space === Space.client) return stamp.lamport * 512 + slotOf(stamp.log) * 2;
  return 0;
}

const noneRetired = new Retirements();

/**
 * Decodes everything but the context, which is decoded on demand. Values are not copied.
 * @throws MalformedError
 */
export function decodeRecord(bytes: Uint8Array, retired: Retirements = noneRetired): StoredRecord {
  const end = bytes.length - CRC_BYTES;
  if (end < 0) throw new MalformedError('record too short');
  if (crc32(bytes.subarray(0, end)) !== crcOf(bytes)) throw new MalformedError('record with a wrong CRC');
  const r = new Reader(bytes, 0, end);
  const { stamp, flags } = readHead(r);
  const written = flags & HAS_REVISION ? r.varuint() : 0;
  readNewest(r, flags, stamp.lamport);
  for (let n = r.count(6); n > 0; n--) {
    r.skip(5);
    const behind = r.varuint();
    if (behind === 0 || behind >= stamp.lamport) throw new MalformedError('context of a record');
  }
  // Allocated at its final size, because an array that grows reserves room for 16 more elements.
  const writes = new Array<RecordWrite>(r.count(2));
  for (let i = 0; i < writes.length; i++) writes[i] = readWrite(r);
  r.end();
  return new StoredRecord(stamp, originOf(stamp, written, writes), bytes, writes, retired);
}

/** The number of writes in an encoded record. */
export function countWrites(bytes: Uint8Array): number {
  const r = new Reader(bytes, 0, bytes.length - CRC_BYTES);
  const { stamp, flags } = readHead(r);
  if (flags & HAS_REVISION) r.varuint();
  readNewest(r, flags, stamp.lamport);
  for (let n = r.count(6); n > 0; n--) {
    r.skip(5);
    r.varuint();
  }
  return r.count(2);
}

function readHead(r: Reader): { stamp: Stamp; flags: number } {
  const version = r.u8();
  if (version !== RECORD_VERSION) throw new MalformedError(`record of version ${version}`);
  const flags = r.u8();
  if (flags > (HAS_REVISION | HAS_RETIREMENT)) throw new MalformedError('flags of a record');
  const slot = r.u8();
  const log = logId(slot, r.u32());
  const lamport = r.varuint();
  if (lamport === 0) throw new MalformedError('record without a Lamport counter');
  return { stamp: { lamport, log }, flags };
}

function readNewest(r: Reader, flags: number, lamport: number): number {
  if ((flags & HAS_RETIREMENT) === 0) return 0;
  const behind = r.varuint();
  if (behind === 0 || behind >= lamport) throw new MalformedError('retirement in a record');
  return lamport - behind;
}

function readWrite(r: Reader): RecordWrite {
  const flags = r.u8();
  if (flags > (DELETE | LEASE | SYSTEM | MERGE_METADATA | MERGED))
    throw new MalformedError('flags of a write');
  const key = r.latin1();
  const lease = flags & LEASE ? r.i64() : 0n;
  const valueLength = flags & DELETE ? -1 : r.varuint();
  const valueOffset = r.skip(Math.max(0, valueLength));
  if (flags & MERGE_METADATA) r.skip(r.varuint());
  return new StoredWrite(flags, key, lease, valueOffset, valueLength);
}

/** The context of a record, including the record itself. The CRC has been checked before. */
function decodeContext(bytes: Uint8Array, retired: Retirements): RecordContext {
  const r = new Reader(bytes, 0, bytes.length - CRC_BYTES);
  const { stamp, flags } = readHead(r);
  if (flags & HAS_REVISION) r.varuint();
  const context = new RecordContext(retired);
  context.newest = readNewest(r, flags, stamp.lamport);
  context.set(stamp.log, stamp.lamport);
  for (let n = r.count(6); n > 0; n--) {
    const slot = r.u8();
    const log = logId(slot, r.u32());
    context.set(log, stamp.lamport - r.varuint());
  }
  return context;
}

/** The CRC at the end of a record or frame. */
export function crcOf(bytes: Uint8Array): number {
  const end = bytes.length - CRC_BYTES;
  return (bytes[end]! | (bytes[end + 1]! << 8) | (bytes[end + 2]! << 16) | (bytes[end + 3]! << 24)) >>> 0;
}
