/** Records and writes, and how the replica passes them to the keyspace. */
import type { Stamp } from '../base/stamp.ts';
import type { LogRecord, RecordWrite } from '../disk/tables/records.ts';
import type { Storage } from '../disk/tables/storage.ts';
import type { Key, Space } from '../disk/tables/types.ts';

export { compareStamps, inContext, incarnationOf, logId, logName, slotOf } from '../base/stamp.ts';
export type { Context, LogId, Stamp } from '../base/stamp.ts';
export type { LogRecord, RecordWrite } from '../disk/tables/records.ts';
export { Space } from '../disk/tables/types.ts';
export type { Key } from '../disk/tables/types.ts';

/** One write of a transaction, as its author gives it to the replica. */
export interface Write {
  readonly space: Space;
  readonly key: Key;
  /** null for a deletion. */
  readonly value: Uint8Array | null;
  /** 0n if there is none. */
  readonly lease: bigint;
  /** What merging this write with concurrent ones requires; see merge/merge-metadata.ts. */
  readonly mergeMetadata?: Uint8Array;
  /** True if its transaction has compared the key. */
  readonly conditional?: boolean;
  /** True for a merge record (protocol rule 4), which does not change the value of its key. */
  readonly merged?: boolean;
}

/** Merges the conflicts of a sync batch before it is applied, and changes nothing. A replay does without. */
export interface MergesOfBatch {
  /** @returns how many merges were not known from the call before */
  prepare(arriving: Iterable<LogRecord>): Generator<void, number>;
  /** The batch has been applied. */
  clear(): void;
}

/**
 * What the replica needs from the keyspace. All calls are synchronous, and come in the same order when the
 * journal is replayed.
 */
export interface RecordSink {
  /** Has the records that the sink is told of. */
  readonly storage: Storage;
  /**
   * Applies a record that is new here.
   * @param revision the local revision that the record gets if it changes anything visible
   * @param takeAnother uses up the current revision and returns the next one, for an object that replaces
   *   another under the same key; undefined for records of this replica, which have one revision
   * @param recorded when replaying, the revision that the record got the first time, 0 for none; the outcome
   *   must be the same
   * @returns true if the record changed the client space visibly, and so used the (last) revision
   */
  applyRecord(record: LogRecord, revision: number, takeAnother?: () => number, recorded?: number): boolean;
  /**
   * Adds merge metadata to writes that are about to be stamped and applied.
   * @param isKnownToAll whether no write can appear any more whose author did not know this one
   */
  addMergeMetadata?(writes: readonly Write[], isKnownToAll: (stamp: Stamp) => boolean): readonly Write[];
  /**
   * How many bytes are compared if a write is diffed or merged; 0 if that takes hardly any time.
   * @param valueLength -1 for a deletion
   */
  mergeBytes?(write: Pick<Write, 'space' | 'key'>, valueLength: number): number;
  readonly earlyMerges?: MergesOfBatch | undefined;
  /** As how many writes this one counts towards the limit of a record, which is applied in one step. */
  countsAs?(write: Write): number;
  /**
   * Precedes the records of a batch that also removes deletions (kv/keyspace/collected-deletions.ts).
   * @param isLeaving whether the batch removes a write from its place, and no log has a copy
   */
  forgetCollected?(arriving: Iterable<LogRecord>, isLeaving: (write: RecordWrite) => boolean): Iterable<void>;
  /** Applies writes that are never sent to other replicas. */
  applyLocal(writes: readonly Write[], revision: number): void;

  /**
   * A known record has appeared in another log, which has adopted it. Its writes are now in one more
   * log; nothing else changes.
   * @param writes only these of its writes
   */
  copied(record: LogRecord, writes?: readonly RecordWrite[]): void;
  /**
   * The sink must refer to `to` instead of `from`, which has the same stamp: the record has moved to another
   * segment, or another copy has become the current one. `to` may have fewer writes; its writes correspond to
   * those of `from` by space and key. The sink transfers `currentWrites`, which starts at 0 in `to`. A call
   * of `dropped(from, …)` follows for the writes that `to` lacks.
   */
  moved(from: LogRecord, to: LogRecord): void;
  /** These writes are no longer in a log. Versions may still refer to them. */
  dropped(record: LogRecord, writes: readonly RecordWrite[]): void;

  /** True if some log here holds a write of the key. */
  isStored(write: Pick<Write, 'space' | 'key'>): boolean;
  /** True if this write is the current one of its key; tombstones count. Such writes must be kept. */
  isCurrent(write: RecordWrite): boolean;
  /**
   * The record that the sink refers to for this write, if it has the same stamp: the write's own record
   * or a copy in another log. Otherwise null.
   */
  currentCopy(write: RecordWrite): LogRecord | null;
  /**
   * True if the keyspace no longer needs this deletion (protocol rule 8): it is its key's only head, and no
   * other write of the key is in any log here. The replica checks whether it is stable.
   */
  isTombstoneRemovable(write: RecordWrite): boolean;

  /** History up to and including `revision` is compacted. */
  compacted(revision: number): void;
  /** `revision` is the current revision now, although nothing has been written. */
  advanced(revision: number): void;
  /** Everything up to `revision` is on stable storage, and may become visible to readers and watchers. */
  durable(revision: number): void;
}
