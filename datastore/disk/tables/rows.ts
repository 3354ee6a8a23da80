/**
 * The columns of the tables, with their offsets. A checkpoint has these bytes, so a change is a new format.
 */
import { BigIntColumn, ByteColumn, DoubleColumn, IntColumn } from './columns.ts';
import { Table } from './table.ts';

/** A record. A blob that is no record, such as a part of a sync batch, has only the first five columns. */
export class RecordRows extends Table {
  /** Its segment, its current writes, its versions, and pins. Counted again when a checkpoint is loaded. */
  readonly references = new IntColumn(this, 0);
  /** A `FileId`, or `IN_MEMORY`; 0 in a free row. */
  readonly file = new IntColumn(this, 4);
  readonly offset = new DoubleColumn(this, 8);
  readonly length = new IntColumn(this, 16);
  readonly crc = new IntColumn(this, 20);
  readonly lamport = new DoubleColumn(this, 24);
  readonly log = new DoubleColumn(this, 32);
  readonly originRevision = new DoubleColumn(this, 40);
  /** Its place in the Yjs document of its log. */
  readonly clock = new DoubleColumn(this, 48);
  /** The `RecordList` that contains it; 0: none. Set again when a checkpoint is loaded. */
  readonly list = new IntColumn(this, 56);
  readonly firstWrite = new IntColumn(this, 60);
  readonly writeCount = new IntColumn(this, 64);
  readonly currentWrites = new IntColumn(this, 68);
  /** The size of the current writes, if the record has several. */
  readonly currentBytes = new IntColumn(this, 72);

  constructor() {
    super(76);
  }
}

/** One write of a record. It lives as long as the record. */
export class WriteRows extends Table {
  readonly record = new IntColumn(this, 0);
  readonly next = new IntColumn(this, 4);
  /** A row of the keys of its space. */
  readonly key = new IntColumn(this, 8);
  readonly valueOffset = new IntColumn(this, 12);
  readonly valueLength = new IntColumn(this, 16);
  readonly metadataLength = new IntColumn(this, 20);
  readonly lease = new BigIntColumn(this, 24);
  readonly flags = new ByteColumn(this, 32);
  /** The number of bytes between the value and the merge metadata. */
  readonly metadataGap = new ByteColumn(this, 33);
  /** What the keyspace notes of the value, so that it need not read it again (kv/keyspace/lineage.ts). */
  readonly lineage = new IntColumn(this, 34);

  constructor() {
    super(38);
  }
}

/** A key. It lives as long as any write of it. */
export class KeyRows extends Table {
  readonly writes = new IntColumn(this, 0);
  readonly length = new IntColumn(this, 4);
  /** A row of the table for texts of this length (key-texts.ts). */
  readonly text = new IntColumn(this, 8);
  /** The current write. */
  readonly head = new IntColumn(this, 12);
  readonly storedWrites = new IntColumn(this, 16);
  /** The newest version, which may be a deletion. */
  readonly latest = new IntColumn(this, 20);
  /** 1 if there is a newest version, and it is no deletion. */
  readonly exists = new ByteColumn(this, 24);

  constructor() {
    super(25);
  }
}

/** A version of a key. */
export class VersionRows extends Table {
  readonly write = new IntColumn(this, 0);
  /** The neighbours among the versions of its key. */
  readonly previous = new IntColumn(this, 4);
  readonly next = new IntColumn(this, 8);
  readonly modRevision = new DoubleColumn(this, 12);
  readonly createRevision = new DoubleColumn(this, 20);
  readonly version = new DoubleColumn(this, 28);
  /** 1: it is among the versions of its key; 2: it is in the history. Without both it is freed. */
  readonly lists = new ByteColumn(this, 36);

  constructor() {
    super(37);
  }
}
