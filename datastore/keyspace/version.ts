import { mergeMetadataOf } from '../replica/log/record.ts';
import type { Context, LogId, LogRecord, RecordWrite, Write } from '../replica/types.ts';
import type { KeyValue } from './types.ts';

const OVERHEAD_BYTES = 64;
/**
 * Merge metadata counts in place of the value if it exceeds it by more than this. Usually it is far smaller,
 * but it repeats a long name in the path of each field below it, and can be a hundred times as large.
 */
const FREE_METADATA_BYTES = 1_024;
const EMPTY = new Uint8Array(0);
const NO_CONTEXT: Context = new Map();

/**
 * One version of a key. A deletion is a version, too.
 *
 * It holds no bytes of its own: `value` is a view of the record's bytes, made when it is read, so a version
 * can be returned as a `KeyValue` without allocations. The record's bytes stay in memory while a version
 * refers to them, even after its log has dropped the record.
 */
export class KeyVersion implements KeyValue {
  record: LogRecord;
  write: RecordWrite;
  readonly modRevision: number;
  /** 0 for a deletion, as in etcd's events. */
  readonly createRevision: number;
  readonly version: number;

  constructor(
    record: LogRecord,
    write: RecordWrite,
    modRevision: number,
    createRevision: number,
    version: number,
  ) {
    this.record = record;
    this.write = write;
    this.modRevision = modRevision;
    this.createRevision = createRevision;
    this.version = version;
  }

  get key(): string {
    return this.write.key;
  }
  get lease(): bigint {
    return this.write.lease;
  }
  get deleted(): boolean {
    return this.write.valueLength < 0;
  }
  /** Whether a local write has made this version. */
  get isLocal(): boolean {
    return this.record.log === NO_LOG && this.record.lamport === LOCAL;
  }
  get value(): Uint8Array {
    return valueOf(this.record, this.write);
  }
  get valueLength(): number {
    return Math.max(0, this.write.valueLength);
  }
  /** What the version adds to the size of the store. */
  get bytes(): number {
    const metadataBytes = mergeMetadataOf(this.record, this.write)?.length ?? 0;
    return versionBytes(this.key.length, this.valueLength) + excessBytes(metadataBytes, this.valueLength);
  }
}

/** What merge metadata adds to the size of a version. */
const excessBytes = (metadataBytes: number, valueLength: number): number =>
  Math.max(0, metadataBytes - FREE_METADATA_BYTES - valueLength);

/** The size of a version: key, value and a constant overhead. */
export const versionBytes = (keyLength: number, valueLength: number): number =>
  keyLength + valueLength + OVERHEAD_BYTES;

/** As `kv.value.length`, without making a view of the value. */
export const valueLengthOf = (kv: KeyValue): number =>
  kv instanceof KeyVersion ? kv.valueLength : kv.value.length;

/** The value of a write, as a view of its record's bytes. Empty for a deletion. */
export function valueOf(record: LogRecord, write: RecordWrite): Uint8Array {
  const length = write.valueLength;
  return length > 0 ? record.bytes.subarray(write.valueOffset, write.valueOffset + length) : EMPTY;
}

/** The log id of records that are in no log. */
const NO_LOG: LogId = -1;
/**
 * Such records have their kind in place of a Lamport counter, also in snapshots. Snapshots of earlier
 * releases have 0 for both kinds.
 */
const LOCAL = 0;
const COMPUTED = 1;

/** Copies the value, which may be a small part of a large request or of the journal. */
export const localRecord = (revision: number, write: Write): LogRecord =>
  new DetachedRecord(LOCAL, NO_LOG, revision, {
    ...write,
    value: write.value && new Uint8Array(write.value),
  });

export const computedRecord = (revision: number, write: Write): LogRecord =>
  new DetachedRecord(COMPUTED, NO_LOG, revision, write);

/**
 * A record that is in no log: a local write, a computed version, or a version whose record has been
 * dropped.
 */
export class DetachedRecord implements LogRecord {
  readonly lamport: number;
  readonly log: LogId;
  readonly originRevision: number;
  bytes: Uint8Array;
  writes: RecordWrite[];
  readonly currentWrites = 0;

  constructor(lamport: number, log: LogId, originRevision: number, write: Write) {
    this.lamport = lamport;
    this.log = log;
    this.originRevision = originRevision;
    this.bytes = write.value ?? EMPTY;
    this.writes = [
      {
        space: write.space,
        key: write.key,
        lease: write.lease,
        valueOffset: 0,
        valueLength: write.value === null ? -1 : write.value.length,
      },
    ];
  }

  /** Never used: a detached record is no head, so it is never compared with other writes. */
  context(): Context {
    return NO_CONTEXT;
  }

  /** Never used either. */
  countCurrent(): void {}
}
