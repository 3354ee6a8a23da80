/**
 * Applies sync batches (protocol rule 5) without blocking the replica.
 *
 * A batch takes effect as a whole but may contain millions of records, so it is applied in five phases:
 *
 * 1. check    every update is decoded and validated, one time slice after the other
 * 2. stage    the updates go to the journal as `batchPart` entries, which have no effect by themselves
 * 3. prepare  they are read back and applied to the documents, their conflicts are merged, and the outcomes go
 *             to the journal (kv/keyspace/early-outcomes.ts); clients still write, to another document
 * 4. quiesce  new writes wait until everything applied earlier is durable; those records were written without
 *             knowledge of the batch, so they must precede it in the journal
 * 5. apply    the keyspace is changed in steps, with other work in between; nothing of the batch is visible
 *             or reported until its `batchEnd` entry is written, and after a crash recovery ignores parts
 *             without an end
 *
 * A small batch is applied at once, like a frame. While clients write without a pause nearly every round of
 * anti-entropy brings one, with the updates that were on their way.
 *
 * Batches are applied one after the other. Retiring logs (protocol rule 12) is a batch without updates.
 */
import type { Clock } from '../../host/host.ts';
import { runAtOnce, slicesOf } from '../../host/time-slices.ts';
import { limits } from '../../base/limits.ts';
import { failureOfUpdate } from '../update-errors.ts';
import type { DurableState } from '../commit/durable-state.ts';
import type { ReplicaState } from '../commit/replica-state.ts';
import type { JournalEntry } from '../commit/journal-entry.ts';
import type { WriteQueue } from '../commit/write-queue.ts';
import { FrameKind, type Frame } from '../log/frame.ts';
import { deletedRanges, recordsIn } from '../log/inspect.ts';
import type { LogUpdate } from '../log/log-update.ts';
import type { Retirement } from '../log/retirements.ts';
import type { LogLayout } from '../log/segment.ts';
import type { LogId, RecordSink } from '../types.ts';
import type { BatchEffects, PreparedBatch } from '../commit/sync-batch.ts';

/** Approximate size of a `batchPart` entry. */
const PART_BYTES = 1_048_576;
/**
 * A small batch has at most this share of a segment's bytes, and deletes fewer records than a segment holds.
 */
const SMALL_SHARE = 1 / 16;
/**
 * Writes wait for at most this many group commits in a row, then they get a turn. Two suffice to make
 * everything applied durable, unless the replica itself keeps writing.
 */
const QUIET_ROUNDS = 3;
/** So few merges take so little time that clients outdate hardly any of them. */
const FEW_MERGES = 256;

/**
 * - applied: it contained something new.
 * - known: it contained nothing new, or it is a single frame of a removed member.
 * - gap: an update starts above what is held, and the missing part must be requested.
 * - waiting: it must be applied later. Something that it depends on is missing, which anti-entropy will
 *   bring, or a sync batch or a repair is in progress. A batch of a removed member must come from another.
 */
export type ApplyResult = 'applied' | 'known' | 'gap' | 'waiting';

/** A batch that may be applied if none of `checks` throws. They are iterated step by step. */
export interface AdmittedBatch extends BatchEffects {
  /** Emptied when they have been staged: a batch may be as large as the store. */
  readonly updates: LogUpdate[];
  readonly checks: readonly Iterable<void>[];
  /** Asked just before the batch is applied: the members may have changed while it was staged. */
  readonly isStillAdmitted?: () => boolean;
}

export interface SyncBatchPorts {
  readonly clock: Clock;
  readonly sink: RecordSink;
  submit(entry: JournalEntry): Promise<void>;
  flushed(): Promise<void>;
  /** True while new records wait to be written to the log, or anything waits for stable storage. */
  busy(): boolean;
  /** True while the disk is full: the wait could be long, and writes must be refused rather than delayed. */
  diskFull(): boolean;
  readonly durable: DurableState;
  /** The state is wrong: the replica must stop. */
  failed(error: unknown): void;
  /** A log has been replaced by its owner's copy. */
  logRepaired(log: LogId): void;
}

export class SyncBatchApplier {
  readonly #state: ReplicaState;
  readonly #writeQueue: WriteQueue;
  readonly #ports: SyncBatchPorts;
  readonly #layout: LogLayout;
  /** Ends the hold on the queue in phase 4; null in the other phases. */
  #release: (() => void) | null = null;
  /** Set in phases 3 and 4. */
  #preparing: PromiseWithResolvers<void> | null = null;
  #last: Promise<unknown> = Promise.resolve();

  constructor(state: ReplicaState, writeQueue: WriteQueue, ports: SyncBatchPorts, layout: LogLayout) {
    this.#state = state;
    this.#writeQueue = writeQueue;
    this.#ports = ports;
    this.#layout = layout;
  }

  /** True while a batch or a large transaction is being applied, or a batch is about to be. */
  get isApplying(): boolean {
    return this.#writeQueue.changing !== null || this.#release !== null || this.#preparing !== null;
  }

  /**
   * While documents are ahead of the keyspace, and clients write: resolves when that has ended. Else null.
   */
  get preparing(): Promise<void> | null {
    return this.#preparing?.promise ?? null;
  }

  /**
   * Applies the pieces of a response as one batch, after all earlier batches.
   * @param admit decides what of the batch is new and whether it can be applied
   * @param prepareRepair called after the batch was applied. If a log here is damaged, returns a second batch
   *   that replaces it; otherwise null
   */
  enqueue(
    pieces: Iterable<Frame>,
    admit: (frame: Frame) => AdmittedBatch | ApplyResult,
    prepareRepair: (frame: Frame) => AdmittedBatch | null,
  ): Promise<ApplyResult> {
    return this.#afterOthers(() => this.#process(pieces, admit, prepareRepair));
  }

  /** Retires logs. `which` is evaluated when their turn has come. */
  retireLogs(which: () => ReadonlyMap<LogId, Retirement>): Promise<void> {
    return this.#afterOthers(async () => {
      // The journal may contain parts of a batch that a crash cut off. They must not become part of this one.
      await this.#stage([]);
      try {
        do await this.#quiesce();
        while (this.#isBusy);
        const retired = which();
        if (retired.size > 0)
          await this.#apply(runAtOnce(this.#state.prepareStaged({ retired, replaced: new Set() })));
      } finally {
        this.#resumeWrites();
      }
    });
  }

  /** A journal write found no room: writes no longer wait, so that they can be refused. */
  diskBecameFull(): void {
    this.#resumeWrites();
  }

  #afterOthers<T>(run: () => Promise<T>): Promise<T> {
    const result = this.#last.then(run);
    this.#last = result.catch(() => {});
    return result;
  }

  async #process(
    pieces: Iterable<Frame>,
    admit: (frame: Frame) => AdmittedBatch | ApplyResult,
    prepareRepair: (frame: Frame) => AdmittedBatch | null,
  ): Promise<ApplyResult> {
    const pause = slicesOf(this.#ports.clock).pauses();
    const updates: LogUpdate[] = [];
    let last: Frame | null = null;
    for (const piece of pieces) {
      last = piece;
      for (const update of piece.updates) {
        this.#state.logs.inspect(update, piece.kind === FrameKind.repair);
        updates.push(update);
        // A salvage brings all its updates in one piece.
        const turn = pause();
        if (turn !== undefined) await turn;
      }
      await pause();
    }
    if (last === null) return 'known';
    const frame = { ...last, updates };
    while (this.#writeQueue.changing !== null) await this.#writeQueue.changing;
    const admitted = admit(frame);
    if (typeof admitted === 'string') return admitted;
    if (admitted.updates.length + admitted.retired.size === 0) return 'known';
    // Only a repair needs the updates again. Otherwise their memory is freed while they are applied.
    if (frame.kind !== FrameKind.repair) updates.length = 0;
    if (frame.kind !== FrameKind.repair && this.#isSmall(admitted)) {
      let revisions: number[];
      try {
        revisions = this.#state.applyUpdates(admitted.updates);
      } catch (error) {
        this.#ports.failed(failureOfUpdate(error, frame.sender));
        return 'known';
      }
      await this.#ports.submit({ kind: 'commit', updates: admitted.updates, revisions });
      return 'applied';
    }
    if (!(await this.#stageAndApply(admitted, frame.sender))) return 'waiting';
    const repair = prepareRepair(frame);
    if (repair !== null) await this.#stageAndApply(repair, frame.sender);
    return 'applied';
  }

  /** @returns whether the batch was applied */
  async #stageAndApply(batch: AdmittedBatch, sender: LogId): Promise<boolean> {
    const pause = slicesOf(this.#ports.clock).pauses();
    for (const check of batch.checks) for (const _ of check) await pause();
    const ends = new Map(batch.updates.map(({ log, toClock }) => [log, toClock]));
    await this.#stage(batch.updates);
    try {
      while (this.#writeQueue.changing !== null) await this.#writeQueue.changing;
      // If the owner has written more since, leave the log to the next repair.
      const { docs } = this.#state.logs;
      if ([...batch.replaced].some((log) => docs.get(log)?.clock !== (ends.get(log) ?? 0))) return false;
      if (batch.isStillAdmitted?.() === false) return false;
      const prepared = await this.#prepare(batch, sender);
      // Something may have been applied between the end of `#quiesce` and this turn.
      do await this.#quiesce();
      while (this.#isBusy);
      await this.#apply(prepared, sender);
    } finally {
      this.#state.discardStaged();
      this.#ports.sink.earlyMerges?.clear();
      this.#endPreparation();
      this.#resumeWrites();
    }
    await this.#ports.flushed();
    for (const log of batch.replaced) this.#ports.logRepaired(log);
    return true;
  }

  /** Writes the updates to the journal in parts, so that other entries are not delayed. */
  async #stage(updates: LogUpdate[]): Promise<void> {
    let first = true;
    do {
      const part: LogUpdate[] = [];
      // Copied, because the bytes of a long response are read anew each time that they are asked for.
      for (
        let bytes = 0;
        bytes < PART_BYTES && part.length < updates.length;
        bytes += part.at(-1)!.update.length
      )
        part.push({ ...updates[part.length]! });
      updates.splice(0, part.length);
      this.#state.stage(first, part);
      await this.#ports.submit({ kind: 'batchPart', first, updates: part });
      first = false;
    } while (updates.length > 0);
  }

  async #prepare(batch: BatchEffects, sender: LogId): Promise<PreparedBatch> {
    const pause = slicesOf(this.#ports.clock).pauses();
    this.#preparing = Promise.withResolvers();
    this.#ports.durable.documentsAhead(this.#state.stagedLogs);
    try {
      for (const steps = this.#preparation(batch); ; await pause()) {
        const step = steps.next();
        if (step.done === true) return step.value;
      }
    } catch (error) {
      // Documents cannot be rolled back. The journal contains no end of the batch.
      const failure = failureOfUpdate(error, sender);
      this.#ports.failed(failure);
      throw failure;
    }
  }

  *#preparation(batch: BatchEffects): Generator<void, PreparedBatch> {
    const prepared = yield* this.#state.prepareStaged(batch);
    const { earlyMerges } = this.#ports.sink;
    // Each further round merges the keys that clients wrote during the last, as long as they get fewer.
    for (let before = Infinity; earlyMerges !== undefined;) {
      const merges = yield* earlyMerges.prepare(prepared.changes.addedInOrder());
      if (merges <= FEW_MERGES || merges > before / 2) break;
      before = merges;
    }
    return prepared;
  }

  #endPreparation(): void {
    this.#ports.durable.documentsApplied();
    this.#preparing?.resolve();
    this.#preparing = null;
  }

  #isSmall({ updates, retired, replaced }: AdmittedBatch): boolean {
    if (retired.size + replaced.size > 0) return false;
    const { segmentBytes, segmentRecords } = this.#layout;
    let bytes = 0;
    if (updates.some(({ update }) => (bytes += update.length) > segmentBytes * SMALL_SHARE)) return false;
    let deleted = 0;
    for (const update of updates) {
      const doc = this.#state.logs.docs.get(update.log);
      if (doc === undefined) continue;
      deleted += doc.countDeletions(deletedRanges(update), segmentRecords);
      if (deleted >= segmentRecords) return false;
    }
    return !this.#updatesLargeObjects(updates);
  }

  /** Short values can meet large objects here. Their merges add up, so each record needs its own step. */
  #updatesLargeObjects(updates: readonly LogUpdate[]): boolean {
    let bytes = 0;
    for (const { update } of updates)
      for (const record of recordsIn(update)) {
        const before = bytes;
        for (const write of record.writes)
          bytes += this.#ports.sink.mergeBytes?.(write, write.valueLength) ?? 0;
        if (before > 0 && bytes > limits.record_merge_bytes) return true;
      }
    return false;
  }

  get #isBusy(): boolean {
    return this.#writeQueue.changing !== null || this.#ports.busy();
  }

  /**
   * Resolves when everything applied is durable. Under constant load that would never happen, so new writes
   * wait until `#resumeWrites`, but never for a full disk.
   */
  async #quiesce(): Promise<void> {
    for (let round = 1; this.#isBusy;) {
      if (round % (QUIET_ROUNDS + 1) === 0 || this.#ports.diskFull()) this.#resumeWrites();
      else this.#release ??= this.#writeQueue.hold();
      // One write can be several changes in a row. If they counted, the next write would always get a turn.
      if (this.#writeQueue.changing === null || this.#release === null) round++;
      await (this.#writeQueue.changing ?? this.#ports.flushed());
    }
  }

  #resumeWrites(): void {
    this.#release?.();
    this.#release = null;
  }

  /** Resolves when the batch is applied, which is before it is durable. */
  #apply(batch: PreparedBatch, sender: LogId | null = null): Promise<void> {
    this.#ports.durable.batchStarted();
    this.#endPreparation();
    const applied = this.#writeQueue.apply(this.#steps(batch, sender));
    this.#resumeWrites();
    return applied;
  }

  *#steps(batch: PreparedBatch, sender: LogId | null): Generator<void, void> {
    const { retired, replaced } = batch;
    let revisions: number[];
    try {
      revisions = yield* this.#state.applyPrepared(batch);
    } catch (error) {
      // The journal contains no end of the batch, so after recovery none of it has been applied.
      throw failureOfUpdate(error, sender);
    }
    this.#ports.durable.batchEnded();
    void this.#ports.submit({ kind: 'batchEnd', revisions, retired, replaced });
  }
}
