/**
 * Writes the transactions of this replica: each gets its stamp, context and revision, is applied to the sink,
 * and waits in the queue for the next group commit.
 */
import { assert } from '../../base/assert.ts';
import { limits } from '../../base/limits.ts';
import type { RemovedLogs } from '../gc/removed-logs.ts';
import type { Stability } from '../gc/stability.ts';
import { RecordWriter } from '../log/record.ts';
import type { LogLayout } from '../log/segment.ts';
import type { ReplicaMode } from '../mode.ts';
import { Space, type RecordSink, type Stamp, type Write } from '../types.ts';
import type { DurableState } from './durable-state.ts';
import type { GroupCommit } from './group-commit.ts';
import { encodeEntry } from './journal-entry.ts';
import { commitInSlices, isLarge, type LargeCommitPorts } from './large-commit.ts';
import type { AppliedRecord } from './large-transaction.ts';
import type { CommitQueue } from './queue.ts';
import type { ReplicaState } from './replica-state.ts';
import type { WriteQueue } from './write-queue.ts';

export interface Commit {
  readonly revision: number;
  /** Resolves when the write is durable. It is visible then, except in a quorum group: see settlement.ts. */
  readonly durable: Promise<void>;
}

export interface TransactionWriterParts {
  readonly sink: RecordSink;
  readonly layout: LogLayout;
  readonly mode: ReplicaMode;
  readonly state: ReplicaState;
  readonly durable: DurableState;
  readonly stability: Stability;
  readonly removed: RemovedLogs;
  readonly queue: CommitQueue;
  readonly groupCommit: GroupCommit;
  readonly writeQueue: WriteQueue;
  /** See `RevisionAdvancer`. */
  advanceLamport(lamport: number): void;
  /** True while this replica must not collect garbage. */
  reportsIgnored(): boolean;
  /** True while a sync batch is in the documents, and not in the sink yet. */
  isBatchPrepared(): boolean;
}

export class TransactionWriter {
  readonly #parts: TransactionWriterParts;
  readonly #recordWriter: RecordWriter;
  readonly #largeCommitPorts: LargeCommitPorts;

  constructor(parts: TransactionWriterParts) {
    this.#parts = parts;
    this.#recordWriter = new RecordWriter(parts.state.logs.retired);
    this.#largeCommitPorts = {
      state: parts.state,
      durable: parts.durable,
      queue: parts.queue,
      partLimits: {
        ...parts.layout,
        mergeBytes: (write) =>
          this.#isAlone ? 0 : (parts.sink.mergeBytes?.(write, write.value?.length ?? -1) ?? 0),
        countsAs: (write) => parts.sink.countsAs?.(write) ?? 1,
      },
      stampAndApply: (writes, transactionRevision) => this.#stampAndApply(writes, transactionRevision),
      reportsIgnored: parts.reportsIgnored,
      isBatchPrepared: parts.isBatchPrepared,
      requestCommit: () => void parts.groupCommit.request(),
    };
  }

  commit(writes: readonly Write[]): Commit {
    if (this.isLarge(writes)) return this.commitLarge(writes, []);
    const { writeQueue, queue, state, groupCommit } = this.#parts;
    writeQueue.finishNow();
    assert(writes.length > 0, 'a transaction has at least one write');
    const applied = this.#stampAndApply(writes, 0);
    try {
      queue.addRecord(applied);
    } catch (error) {
      this.#fail(error);
    }
    return { revision: state.revisions.current, durable: groupCommit.request() };
  }

  /** Whether a transaction is so large that it is applied in time slices. */
  isLarge(writes: readonly Write[]): boolean {
    return isLarge(writes, this.#largeCommitPorts.partLimits);
  }

  commitLarge(writes: readonly Write[], local: readonly Write[]): Commit {
    const { writeQueue, state, groupCommit } = this.#parts;
    writeQueue.finishNow();
    if (writes.length === 0) this.#prepareLocalWrites();
    const revision = state.revisions.next(writes.length > 0 ? state.nextLamport : 0);
    const applied = writeQueue.apply(commitInSlices(this.#largeCommitPorts, writes, local));
    const durable = applied.then(() => groupCommit.flushed());
    durable.catch(() => {}); // a rejection need not be handled
    return { revision, durable };
  }

  commitLocal(writes: readonly Write[]): Commit {
    if (this.isLarge(writes)) return this.commitLarge([], writes);
    const { writeQueue, queue, state, groupCommit } = this.#parts;
    writeQueue.finishNow();
    this.#prepareLocalWrites();
    const revision = state.revisions.next(0);
    queue.addEntry(encodeEntry({ kind: 'local', revision, writes }));
    const durable = groupCommit.request();
    try {
      state.applyLocalWrites(revision, writes);
    } catch (error) {
      this.#fail(error);
    }
    return { revision, durable };
  }

  /**
   * Local writes have no stamp, so their revision does not follow the Lamport counters by itself. But a
   * client is told the same next revision for every write, which is above all counters known here.
   */
  #prepareLocalWrites(): void {
    const { state, advanceLamport } = this.#parts;
    advanceLamport(state.logs.lamport);
  }

  isKnownToAll(stamp: Stamp): boolean {
    const { stability, removed } = this.#parts;
    return stability.isStable(stamp) && removed.heldByEvicted(stamp);
  }

  /** @param transactionRevision that of the transaction which the record continues; 0 for a new one */
  #stampAndApply(writes: readonly Write[], transactionRevision: number): AppliedRecord {
    const { state } = this.#parts;
    const { ownLog, revisions, logs, nextLamport: lamport, recovered } = state;
    assert(recovered, 'only a started replica writes to its log');
    assert(
      !this.#parts.mode.isUnverified,
      'a replica writes to its log only after the disk has been verified',
    );
    const continues = transactionRevision > 0;
    // The revision is stored only if it cannot be computed from the stamp: when the store counts by 1, or the
    // record continues a transaction.
    const isStored = (continues || !revisions.striding) && writes.some((w) => w.space === Space.client);
    const stored = !isStored ? 0 : continues ? transactionRevision : revisions.next(lamport);
    const stamp = { lamport, log: ownLog.log };
    const encoded = this.#recordWriter.encode(stamp, stored, logs.context, this.#withMergeMetadata(writes));
    try {
      const record = logs.storage.addRecord(encoded);
      logs.noteLamport(ownLog.log, lamport);
      const revision = state.assignRevision(record, continues ? transactionRevision : undefined, true);
      return { record, revision };
    } catch (error) {
      this.#fail(error);
    }
  }

  /**
   * The keyspace may hold a part of the write, and cannot be rolled back. The next group commit would make
   * that part visible, although the journal lacks it. So the replica stops, whatever the error is.
   */
  #fail(error: unknown): never {
    this.#parts.groupCommit.fail(error);
    throw error;
  }

  /**
   * A single member has no concurrent writes, so its writes need no merge metadata. But members that were
   * removed by force may still be running, and this replica may have to join them again.
   */
  get #isAlone(): boolean {
    const { stability, removed } = this.#parts;
    const wasForced = stability.configNumber >= limits.forced_numbers;
    return stability.members.length < 2 && !removed.awaitingReturn && !wasForced;
  }

  #withMergeMetadata(writes: readonly Write[]): readonly Write[] {
    const { sink } = this.#parts;
    if (sink.addMergeMetadata === undefined || this.#isAlone) return writes;
    return sink.addMergeMetadata(writes, (stamp) => this.isKnownToAll(stamp));
  }
}
