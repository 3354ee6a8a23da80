/**
 * One replica: it commits the transactions of its clients and applies the writes of its peers.
 *
 * A transaction gets its stamp, context and revision, and is applied to the sink (the keyspace), all in one
 * synchronous step. It then waits for the next group commit. Once that is on stable storage, the transaction
 * is visible, the caller is told, and the peers are sent a frame. Frames from peers take the same way through
 * the journal. docs/replication-protocol.md shows both flows.
 *
 * This class connects the parts. Those that other folders need are public properties.
 */
import type { Clock } from '../host/host.ts';
import { DiskFullError } from '../journal/types.ts';
import type { Journal } from '../journal/types.ts';
import { Captures } from './commit/captures.ts';
import { CommitCycle } from './commit/commit-cycle.ts';
import { CounterLimit } from './commit/counter-limit.ts';
import { DurableState } from './commit/durable-state.ts';
import { GroupCommit } from './commit/group-commit.ts';
import { encodeEntry } from './commit/journal-entry.ts';
import type { JournalEntry } from './commit/journal-entry.ts';
import { LogStarter } from './commit/log-starter.ts';
import type { ReplicaIdentity } from './commit/log-starter.ts';
import { Outbox } from './commit/outbox.ts';
import { CommitQueue } from './commit/queue.ts';
import { ReplicaState } from './commit/replica-state.ts';
import type { Recovery } from './commit/replica-state.ts';
import { RevisionAdvancer } from './commit/revision-advancer.ts';
import type { Revisions } from './commit/revisions.ts';
import { WriteQueue } from './commit/write-queue.ts';
import { TransactionWriter } from './commit/transaction-writer.ts';
import type { Commit } from './commit/transaction-writer.ts';
import { Collector } from './gc/collector.ts';
import { IdleCollection } from './gc/idle-collection.ts';
import { LogAdoption } from './gc/log-adoption.ts';
import { RemovedLogs } from './gc/removed-logs.ts';
import { Stability } from './gc/stability.ts';
import type { MemberLog } from './gc/stability.ts';
import { UnsentKeys } from './gc/unsent-keys.ts';
import type { ReadonlyLogs } from './log/logs.ts';
import { defaultLayout } from './log/segment.ts';
import type { LogLayout } from './log/segment.ts';
import { LogRetirer } from './sync/log-retirer.ts';
import { PeerSync } from './sync/peer-sync.ts';
import { SyncBatchApplier } from './sync/sync-batch-applier.ts';
import type { LogId, RecordSink, Stamp, Write } from './types.ts';

export { CounterAheadError, StaleDiskError } from './log/logs.ts';
export type { ReplicaIdentity } from './commit/log-starter.ts';
export type { Commit } from './commit/transaction-writer.ts';
export type { ApplyResult } from './sync/sync-batch-applier.ts';

export interface ReplicaOptions {
  readonly clock: Clock;
  readonly sink: RecordSink;
  /** Tests use small segments. */
  readonly layout?: LogLayout;
  /** The journal failed or an invariant is broken. The process must stop. */
  readonly onFatal?: (error: unknown) => void;
}

export class Replica {
  readonly durable: DurableState;
  readonly stability: Stability;
  readonly unsent: UnsentKeys;
  readonly sync: PeerSync;
  readonly outbox = new Outbox();
  readonly counterLimit: CounterLimit;
  readonly revisionAdvancer: RevisionAdvancer;
  readonly writeQueue: WriteQueue;
  readonly writer: TransactionWriter;
  readonly #sink: RecordSink;
  readonly #state: ReplicaState;
  readonly #removed: RemovedLogs;
  readonly #queue: CommitQueue;
  readonly #groupCommit: GroupCommit;
  readonly #idleCollection: IdleCollection;
  readonly #batches: SyncBatchApplier;
  readonly #captures = new Captures(() => this.writeQueue);
  readonly #logStarter: LogStarter;
  #writesSuspended = false;
  #incomplete = false;

  constructor({ clock, sink, onFatal, layout = defaultLayout }: ReplicaOptions) {
    const submit = (entry: JournalEntry): Promise<void> => this.#submit(entry);
    const flushed = (): Promise<void> => this.flushed();
    this.unsent = new UnsentKeys(sink, () => this.stability.members.length > 1 && !this.#incomplete);
    const state = new ReplicaState(sink, layout, this.unsent);
    const { logs } = state;
    this.counterLimit = new CounterLimit(clock);
    logs.acceptsLamport = (lamport) => this.counterLimit.accepts(lamport);
    this.#sink = sink;
    this.#state = state;
    const stability = new Stability({
      own: () => this.log,
      durable: () => this.durable.point,
      covers: (held) => this.durable.covers(held),
      retired: logs.retired,
    });
    this.stability = stability;
    const durable = new DurableState(state, stability, {
      revisionDurable: (revision) => sink.durable(revision),
      holdingsChanged: () => this.sync.reportChanged(),
    });
    this.durable = durable;
    const removed = new RemovedLogs(stability, logs.retired);
    this.#removed = removed;
    const collector = new Collector({
      sink,
      isStable: (stamp) => stability.isStable(stamp),
      unsent: this.unsent,
      isMember: (log) => stability.isMember(log),
      layout,
    });
    const adoption = new LogAdoption(logs, sink, collector);
    const queue = new CommitQueue(sink, collector, adoption);
    this.#queue = queue;
    const requestCommit = (): void => void this.#groupCommit.request();
    const mayCollect = (): boolean => !this.#reportsIgnored && this.writeQueue.partlyApplied === null;
    const cycle = new CommitCycle({
      ...{ state, durable, queue, collector, adoption },
      outbox: this.outbox,
      captures: this.#captures,
      isWhole: () => this.writeQueue.partlyApplied === null,
      mayCollect,
      requestCommit,
    });
    this.#groupCommit = new GroupCommit(
      clock,
      () => cycle.prepareGroup(),
      (error) => {
        this.#captures.cancel(error);
        onFatal?.(error);
      },
      () => {
        this.#captures.cancel(new DiskFullError());
        this.#batches.diskBecameFull();
      },
    );
    const failed = (error: unknown): void => this.#groupCommit.fail(error);
    const writeQueue = (this.writeQueue = new WriteQueue(clock, failed));
    this.#batches = new SyncBatchApplier(
      state,
      writeQueue,
      {
        clock,
        sink,
        submit,
        flushed,
        busy: () => queue.records > 0 || !this.#groupCommit.idle,
        diskFull: () => this.#groupCommit.diskFull,
        batchStarted: () => this.durable.batchStarted(),
        batchEnded: () => this.durable.batchEnded(),
        failed,
        logRepaired: (log) => this.sync.logRepaired(log),
      },
      layout,
    );
    const parts = { state, durable, stability, removed, batches: this.#batches };
    const { counterLimit } = this;
    const groupCommit = this.#groupCommit;
    const writesSuspended = (): boolean => this.#writesSuspended;
    const reportsIgnored = (): boolean => this.#reportsIgnored;
    const revisionAdvancer = new RevisionAdvancer({ state, writeQueue, counterLimit, submit, flushed });
    this.revisionAdvancer = revisionAdvancer;
    const advanceLamport = (lamport: number): void => revisionAdvancer.advanceLamport(lamport);
    const writing = { sink, layout, queue, groupCommit, writeQueue, advanceLamport, writesSuspended };
    this.writer = new TransactionWriter({ ...parts, ...writing, reportsIgnored });
    const starting = { state, queue, collector, writeQueue, revisionAdvancer, submit, flushed };
    this.#logStarter = new LogStarter(starting);
    this.sync = new PeerSync({ ...parts, writeQueue, clock, reportsIgnored, submit, flushed, failed });
    const retirer = new LogRetirer({ ...parts, adoption, requestCommit });
    this.#idleCollection = new IdleCollection({
      ...{ clock, collector, requestCommit },
      collectableLog: () => (state.initialised && mayCollect() ? state.ownLog : null),
      retireLogs: () => retirer.run(),
    });
  }

  // ---- parts

  get logs(): ReadonlyLogs {
    return this.#state.logs;
  }

  /** For reading only; `revisionAdvancer` changes them. */
  get revisions(): Revisions {
    return this.#state.revisions;
  }

  get recovery(): Recovery {
    return this.#state;
  }

  // ---- lifecycle

  /** True once the replica has an identity, from its disk or from `initialise`. */
  get initialised(): boolean {
    return this.#state.initialised;
  }

  /** Gives an empty disk its identity. This is the first entry of the journal. */
  initialise(identity: ReplicaIdentity): Promise<void> {
    return this.#logStarter.initialise(identity);
  }

  /** Called when the journal has been replayed. Everything applied so far is durable. */
  start(journal: Journal): void {
    this.#state.finishRecovery();
    this.durable.advance(this.durable.capture());
    this.#groupCommit.start(journal);
    this.#idleCollection.start();
  }

  /**
   * Resolves when everything applied is durable. Does not wait for space on a full disk: writes that wait for
   * that have not been acknowledged.
   */
  async stop(): Promise<void> {
    this.#idleCollection.stop();
    this.writeQueue.finishNow();
    try {
      await this.untilBlocked(this.flushed());
    } finally {
      this.#idleCollection.stop();
      this.#groupCommit.stop();
      this.#captures.cancel(new Error('the replica has stopped'));
    }
  }

  /**
   * Continues in the log of a new incarnation, because not all members verified the disk in time (protocol
   * rule 13). After a `StaleDiskError` the data directory is quarantined instead. The old log is kept like
   * the log of another replica, of which peers may hold more.
   * @param incarnation random, 32 bits
   */
  reincarnate(incarnation: number): Promise<void> {
    return this.#logStarter.reincarnate(incarnation);
  }

  /**
   * Tells the replica who the members are, itself included. Before that nothing is stable.
   * @param configNumber number of the membership configuration that says so
   * @param removed logs of removed members
   * @param evicted slots of the evicted members that have not returned
   */
  setMembers(
    members: readonly MemberLog[],
    configNumber = 0,
    removed: readonly LogId[] = [],
    evicted: readonly number[] = [],
  ): void {
    this.stability.setMembers(members, configNumber);
    this.#removed.set(removed, evicted);
    this.#state.revisions.setMembers([...members.map((m) => m.slot), ...evicted]);
    // The configuration appears in reports once everything before it is durable.
    if (this.#state.recovered) void this.#groupCommit.request();
  }

  /** Calls `capture` when the state follows from the journal; see `JournaledState.capture`. */
  async capture<T>(capture: () => T, cut: () => void): Promise<T> {
    this.#groupCommit.checkRunning();
    void this.#groupCommit.request();
    return this.#captures.request(capture, cut);
  }

  // ---- state

  /** The log that this replica writes. */
  get log(): LogId {
    return this.#state.ownLog.log;
  }

  /** The revision of the last change that has been applied, though it may not be durable yet. */
  get currentRevision(): number {
    return this.#state.currentRevision;
  }

  /** The highest Lamport counter that this replica knows. */
  get highestCounter(): number {
    return this.#state.highestCounter;
  }

  /** The revision of the next `commit` or `commitLocal` that changes a client's key. */
  get nextRevision(): number {
    return this.#state.revisions.next(this.#state.nextLamport);
  }

  /**
   * False if the disk is full or has failed: client writes that add data must be refused with `errNoSpace`,
   * and the writes of peers are not taken.
   */
  get writable(): boolean {
    return this.#groupCommit.writable;
  }

  /**
   * True after a restart, until the disk is verified or a new log has been started. Until then, this replica
   * must not write to its log, and peers ignore its reports.
   */
  get writesSuspended(): boolean {
    return this.#writesSuspended;
  }

  set writesSuspended(suspended: boolean) {
    if (suspended === this.#writesSuspended) return;
    this.#writesSuspended = suspended;
    this.sync.reportChanged();
  }

  /**
   * True while a quarantined data directory may have writes that are not here yet (protocol rule 16). Peers
   * ignore this replica's reports, and it collects nothing. So every deletion that affects one of these
   * writes is still there when they arrive.
   */
  get incomplete(): boolean {
    return this.#incomplete;
  }

  set incomplete(incomplete: boolean) {
    if (incomplete === this.#incomplete) return;
    this.#incomplete = incomplete;
    this.sync.reportChanged();
  }

  /**
   * Whether all members durably hold a write, and those that were evicted and have not returned held it, too.
   * Then it is in the context of every write that may still appear (protocol rule 17).
   */
  isKnownToAll(stamp: Stamp): boolean {
    return this.writer.isKnownToAll(stamp);
  }

  /** Resolves when everything applied so far is durable. */
  flushed(): Promise<void> {
    return this.#groupCommit.flushed();
  }

  /** True while a write waits for space on a full disk. Until it is written, no other write is. */
  get blocked(): boolean {
    return this.#groupCommit.diskFull;
  }

  /** Waits for `work`, but only until this replica is blocked: for callers that must not wait for space. */
  untilBlocked(work: Promise<void>): Promise<void> {
    return this.#groupCommit.untilDiskFull(work);
  }

  /** True if nothing is partly applied or waits for stable storage. */
  get idle(): boolean {
    return this.#groupCommit.idle && this.writeQueue.changing === null;
  }

  // ---- writes

  /**
   * Stamps and applies a transaction. When this returns, the writes have been applied to the sink, unless
   * `writer.isLarge`: then only the first have been, and other writers wait in `writeQueue`.
   */
  commit(writes: readonly Write[]): Commit {
    return this.writer.commit(writes);
  }

  /** Like `commit`, for a large transaction. `local`: writes that are never sent to other replicas. */
  commitLarge(writes: readonly Write[], local: readonly Write[]): Commit {
    return this.writer.commitLarge(writes, local);
  }

  /** Like `commit`, for writes that are never sent to other replicas. */
  commitLocal(writes: readonly Write[]): Commit {
    return this.writer.commitLocal(writes);
  }

  /** Forgets the history up to and including `revision`, on this replica only. */
  compact(revision: number): Promise<void> {
    this.writeQueue.finishNow();
    this.#sink.compacted(revision);
    return this.#submit({ kind: 'compact', revision });
  }

  /**
   * Stores a small piece of another module's state in the journal. The handler for `name` is called at once,
   * and again when the journal is replayed.
   */
  note(name: string, body: Uint8Array): Promise<void> {
    this.#state.applyNote(name, body);
    return this.#submit({ kind: 'note', name, body });
  }

  onNote(name: string, handler: (body: Uint8Array) => void): void {
    this.#state.onNote(name, handler);
  }

  // ---- inside

  get #reportsIgnored(): boolean {
    return this.#writesSuspended || this.#incomplete;
  }

  #submit(entry: JournalEntry): Promise<void> {
    this.#queue.addEntry(encodeEntry(entry));
    return this.#groupCommit.request();
  }
}
