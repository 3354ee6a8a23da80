/** Makes the parts of a replica, and connects them. */
import type { Clock } from '../host/host.ts';
import { DiskFullError } from '../disk/journal/types.ts';
import { Captures } from './commit/captures.ts';
import { CommitCycle } from './commit/commit-cycle.ts';
import { CounterLimit } from './commit/counter-limit.ts';
import { DurableState } from './commit/durable-state.ts';
import { GroupCommit } from './commit/group-commit.ts';
import { encodeEntry, type JournalEntry } from './commit/journal-entry.ts';
import { LogStarter } from './commit/log-starter.ts';
import { Outbox } from './commit/outbox.ts';
import { CommitQueue } from './commit/queue.ts';
import { ReplicaState } from './commit/replica-state.ts';
import { RevisionAdvancer } from './commit/revision-advancer.ts';
import { Settlement } from './commit/settlement.ts';
import { TransactionWriter } from './commit/transaction-writer.ts';
import { WriteQueue } from './commit/write-queue.ts';
import { Collector } from './gc/collector.ts';
import { IdleCollection } from './gc/idle-collection.ts';
import { LogAdoption } from './gc/log-adoption.ts';
import { RemovedLogs } from './gc/removed-logs.ts';
import { Stability } from './gc/stability.ts';
import { UnsentKeys } from './gc/unsent-keys.ts';
import { defaultLayout, type LogLayout } from './log/segment.ts';
import { ReplicaMode } from './mode.ts';
import { LogRetirer } from './sync/log-retirer.ts';
import { PeerSync } from './sync/peer-sync.ts';
import { SyncBatchApplier } from './sync/sync-batch-applier.ts';
import type { RecordSink } from './types.ts';

export interface ReplicaOptions {
  readonly clock: Clock;
  readonly sink: RecordSink;
  /** Given if the sink must know it, too. */
  readonly mode?: ReplicaMode;
  /** Tests use small segments. */
  readonly layout?: LogLayout;
  /** The journal failed or an invariant is broken. The process must stop. */
  readonly onFatal?: (error: unknown) => void;
}

export class ReplicaParts {
  readonly sink: RecordSink;
  readonly state: ReplicaState;
  readonly durable: DurableState;
  readonly settlement: Settlement;
  readonly cycle: CommitCycle;
  readonly stability: Stability;
  readonly removed: RemovedLogs;
  readonly unsent: UnsentKeys;
  readonly sync: PeerSync;
  readonly outbox = new Outbox();
  readonly counterLimit: CounterLimit;
  readonly revisionAdvancer: RevisionAdvancer;
  readonly writeQueue: WriteQueue;
  readonly writer: TransactionWriter;
  readonly groupCommit: GroupCommit;
  readonly idleCollection: IdleCollection;
  readonly captures: Captures;
  readonly batches: SyncBatchApplier;
  readonly logStarter: LogStarter;
  readonly mode: ReplicaMode;
  readonly #queue: CommitQueue;

  constructor({ clock, sink, onFatal, mode = new ReplicaMode(), layout = defaultLayout }: ReplicaOptions) {
    this.mode = mode;
    const submit = (entry: JournalEntry): Promise<void> => this.submit(entry);
    const flushed = (): Promise<void> => this.groupCommit.flushed();
    const settlement = (this.settlement = new Settlement({
      show: (revision) => sink.durable(revision),
      advanced: (point, before) => {
        this.stability.invalidate();
        if (point.configNumber !== before?.configNumber || point.newestRetirement !== before.newestRetirement)
          this.sync.reportChanged();
      },
    }));
    this.captures = new Captures(() => this.writeQueue, settlement);
    this.unsent = new UnsentKeys(
      sink,
      () => this.stability.members.length > 1 && !mode.awaitsSalvage && !settlement.isUsed,
    );
    const state = new ReplicaState(sink, layout, this.unsent);
    const { logs } = state;
    this.counterLimit = new CounterLimit(clock);
    logs.acceptsLamport = (lamport) => this.counterLimit.accepts(lamport);
    this.sink = sink;
    this.state = state;
    const stability = new Stability({
      own: () => state.ownLog.log,
      durable: () => settlement.point ?? this.durable.point,
      covers: (held) => this.durable.covers(held),
      retired: logs.retired,
    });
    this.stability = stability;
    const durable = new DurableState(state, stability);
    this.durable = durable;
    const removed = new RemovedLogs(stability, logs.retired);
    this.removed = removed;
    const collector = new Collector({
      tooFullToCopy: () => this.groupCommit.tooFullToCopy,
      sink,
      isStable: (stamp) => stability.isStable(stamp),
      unsent: this.unsent,
      isMember: (log) => stability.isMember(log),
      layout,
    });
    const adoption = new LogAdoption(logs, sink, collector);
    const queue = new CommitQueue(sink, collector, adoption);
    this.#queue = queue;
    const requestCommit = (): void => void this.groupCommit.request();
    // Peers ignore the reports of such a disk, and the replica collects nothing. So every deletion that affects a
    // write which the disk lacks is still there when that write arrives.
    const reportsIgnored = (): boolean =>
      mode.isUnverified || mode.awaitsSalvage || settlement.point === null;
    const isBatchPrepared = (): boolean => this.batches.preparing !== null;
    const isWhole = (): boolean => this.writeQueue.partlyApplied === null && !isBatchPrepared();
    const mayCollect = (): boolean => !reportsIgnored() && isWhole();
    const cycle = new CommitCycle({
      ...{ state, durable, settlement, queue, collector, adoption },
      outbox: this.outbox,
      captures: this.captures,
      isWhole,
      mayCollect,
      requestCommit,
    });
    this.cycle = cycle;
    this.groupCommit = new GroupCommit(
      clock,
      () => cycle.prepareGroup(),
      (error) => {
        this.captures.cancel(error);
        onFatal?.(error);
      },
      () => {
        this.captures.cancel(new DiskFullError());
        this.batches.diskBecameFull();
      },
    );
    const failed = (error: unknown): void => this.groupCommit.fail(error);
    const writeQueue = (this.writeQueue = new WriteQueue(clock, failed));
    this.batches = new SyncBatchApplier(
      state,
      writeQueue,
      {
        clock,
        sink,
        submit,
        flushed,
        busy: () => queue.records > 0 || !this.groupCommit.idle,
        diskFull: () => this.groupCommit.diskFull,
        durable,
        failed,
        logRepaired: (log) => this.sync.logRepaired(log),
      },
      layout,
    );
    const parts = { state, durable, stability, removed, batches: this.batches };
    const { counterLimit, groupCommit } = this;
    const revisionAdvancer = new RevisionAdvancer({
      state,
      mode,
      writeQueue,
      counterLimit,
      submit,
      flushed,
      failed,
    });
    this.revisionAdvancer = revisionAdvancer;
    const advanceLamport = (lamport: number): void => revisionAdvancer.advanceLamport(lamport);
    const writing = { sink, layout, queue, groupCommit, writeQueue, advanceLamport, mode };
    this.writer = new TransactionWriter({ ...parts, ...writing, reportsIgnored, isBatchPrepared });
    const starting = { state, queue, collector, writeQueue, revisionAdvancer, submit, flushed };
    this.logStarter = new LogStarter(starting);
    this.sync = new PeerSync({
      ...parts,
      settlement,
      writeQueue,
      clock,
      reportsIgnored,
      submit,
      flushed,
      failed,
    });
    mode.onChange((event) => {
      if (event === 'verified' || event === 'salvageFound' || event === 'salvaged') this.sync.reportChanged();
    });
    const retirer = new LogRetirer({ ...parts, adoption, requestCommit });
    this.idleCollection = new IdleCollection({
      ...{ clock, collector, requestCommit },
      collectableLog: () => (state.initialised && mayCollect() ? state.ownLog : null),
      retireLogs: () => retirer.run(),
      commit: async () => {
        if (groupCommit.writable) await groupCommit.untilDiskFull(groupCommit.request());
        return groupCommit.writable;
      },
    });
  }

  /** Adds an entry to the next group commit. Resolves when it is durable. */
  submit(entry: JournalEntry): Promise<void> {
    this.#queue.addEntry(encodeEntry(entry));
    const durable = this.groupCommit.request();
    if (entry.kind === 'commit') this.sync.taken(entry.updates);
    else if (entry.kind === 'batchEnd') this.sync.taken(null);
    return durable;
  }
}
