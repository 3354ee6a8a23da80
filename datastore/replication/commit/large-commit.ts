/**
 * A transaction with very many writes, such as the deletion of a long range, or with updates of several
 * large objects.
 *
 * As a single record it could be too large for a message between replicas, and it would block this replica
 * and its peers while they apply it. So its writes are divided among several records, which take effect
 * together:
 *
 * - Here they get one revision. They are applied in time slices, and go to the journal in one append.
 * - The peers get no frames with them, because frames take effect one by one. They fetch them by
 *   anti-entropy,
 *   and a sync batch takes effect as a whole (protocol rule 5).
 */
import { limits } from '../../base/limits.ts';
import type { LogLayout } from '../log/segment.ts';
import type { Write } from '../types.ts';
import type { DurableState } from './durable-state.ts';
import { LargeTransaction, type AppliedRecord } from './large-transaction.ts';
import type { CommitQueue } from './queue.ts';
import type { ReplicaState } from './replica-state.ts';

/** A part of a transaction becomes one record, or one entry of local writes. */
export interface PartLimits extends Pick<LogLayout, 'recordWrites' | 'recordBytes'> {
  /** See `RecordSink`. A peer merges the objects of a record in one turn, too. */
  readonly mergeBytes: (write: Write) => number;
  readonly countsAs: (write: Write) => number;
}

const sizeOf = ({ key, value }: Write): number => key.length + (value?.length ?? 0);

/** Where the part that begins at `from` ends. A single write is never divided. */
function endOfPart(writes: readonly Write[], from: number, partLimits: PartLimits): number {
  const { recordWrites = limits.record_writes, recordBytes = limits.record_bytes, mergeBytes } = partLimits;
  let to = from;
  for (let count = 0, bytes = 0, merged = 0; to < writes.length && count < recordWrites; to++) {
    count += partLimits.countsAs(writes[to]!);
    bytes += sizeOf(writes[to]!);
    if (bytes > recordBytes && to > from) break;
    const more = mergeBytes(writes[to]!);
    if (merged > 0 && more > 0 && merged + more > limits.record_merge_bytes) break;
    merged += more;
  }
  return to;
}

/** Whether the writes need more than one record. */
export const isLarge = (writes: readonly Write[], partLimits: PartLimits): boolean =>
  writes.length > 1 && endOfPart(writes, 0, partLimits) < writes.length;

function* divideWrites(writes: readonly Write[], partLimits: PartLimits): IterableIterator<readonly Write[]> {
  for (let from = 0; from < writes.length;) {
    const to = endOfPart(writes, from, partLimits);
    yield writes.slice(from, to);
    from = to;
  }
}

export interface LargeCommitPorts {
  readonly state: ReplicaState;
  readonly durable: DurableState;
  readonly queue: CommitQueue;
  readonly partLimits: PartLimits;
  /**
   * Stamps one record, and applies it to the sink.
   * @param transactionRevision that of the transaction which the record continues; 0 for the first record
   */
  stampAndApply(writes: readonly Write[], transactionRevision: number): AppliedRecord;
  /** True while this replica must not collect garbage. */
  reportsIgnored(): boolean;
  /** The same, and no record may be freed. */
  isBatchPrepared(): boolean;
  requestCommit(): void;
}

/**
 * Stamps and applies a large transaction, one part with each `next()`.
 * @param local writes that are never sent to other replicas. They get the next revision.
 */
export function* commitInSlices(
  {
    state,
    durable,
    queue,
    partLimits,
    stampAndApply,
    reportsIgnored,
    isBatchPrepared,
    requestCommit,
  }: LargeCommitPorts,
  writes: readonly Write[],
  local: readonly Write[],
): Generator<void, void> {
  const transaction = new LargeTransaction(state.logs.storage);
  durable.holdRevision();
  let transactionRevision = 0;
  for (const part of divideWrites(writes, partLimits)) {
    const applied = stampAndApply(part, transactionRevision);
    transactionRevision = applied.revision;
    transaction.addRecord(applied);
    yield;
  }
  let localRevision: number | null = null;
  for (const part of divideWrites(local, partLimits)) {
    localRevision ??= state.revisions.next(0);
    transaction.addLocalWrites(localRevision, part);
    state.applyLocalWrites(localRevision, part);
    yield;
  }
  queue.writeWaiting(state.ownLog);
  durable.batchStarted();
  while (transaction.unwritten > 0) {
    transaction.writeNext(state.ownLog);
    yield;
  }
  const collection = queue.collectWith(transaction, state.ownLog);
  while (!reportsIgnored() && !isBatchPrepared() && collection.next().done !== true) yield;
  durable.batchEnded();
  durable.releaseRevision();
  queue.addLargeTransaction(transaction);
  // The next group commit may find the next large transaction partly applied.
  if (!isBatchPrepared()) state.logs.storage.sweep();
  requestCommit();
}
