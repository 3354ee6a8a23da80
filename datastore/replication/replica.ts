/**
 * One replica: it commits the transactions of its clients and applies the writes of its peers.
 *
 * A transaction gets its stamp, context and revision, and is applied to the sink (the keyspace), all in one
 * synchronous step. It then waits for the next group commit. Once that is on stable storage, the transaction
 * is visible, the caller is told, and the peers are sent a frame. Frames from peers take the same way through
 * the journal. docs/replication-protocol.md shows both flows.
 *
 * parts.ts connects the parts. Those that other folders need are public properties.
 */
import type { Journal } from '../disk/journal/types.ts';
import type { Sealer } from './commit/commit-cycle.ts';
import type { CounterLimit } from './commit/counter-limit.ts';
import type { DurableState } from './commit/durable-state.ts';
import type { GroupCommit } from './commit/group-commit.ts';
import type { ReplicaIdentity } from './commit/log-starter.ts';
import type { Outbox } from './commit/outbox.ts';
import type { Recovery, ReplicaState } from './commit/replica-state.ts';
import type { RevisionAdvancer } from './commit/revision-advancer.ts';
import type { Revisions } from './commit/revisions.ts';
import type { Settlement } from './commit/settlement.ts';
import type { Commit, TransactionWriter } from './commit/transaction-writer.ts';
import type { WriteQueue } from './commit/write-queue.ts';
import type { MemberLog, Stability } from './gc/stability.ts';
import type { UnsentKeys } from './gc/unsent-keys.ts';
import type { ReadonlyLogs } from './log/logs.ts';
import type { DiskAtStart, ReplicaMode } from './mode.ts';
import { ReplicaParts, type ReplicaOptions } from './parts.ts';
import type { PeerSync } from './sync/peer-sync.ts';
import type { LogId, Stamp, Write } from './types.ts';

export { CounterAheadError, StaleDiskError } from './log/logs.ts';
export type { ReplicaIdentity } from './commit/log-starter.ts';
export type { Commit } from './commit/transaction-writer.ts';
export type { ReplicaOptions } from './parts.ts';
export type { ApplyResult } from './sync/sync-batch-applier.ts';

export class Replica {
  readonly mode: ReplicaMode;
  readonly durable: DurableState;
  readonly settlement: Settlement;
  readonly stability: Stability;
  readonly unsent: UnsentKeys;
  readonly sync: PeerSync;
  readonly outbox: Outbox;
  readonly counterLimit: CounterLimit;
  readonly revisionAdvancer: RevisionAdvancer;
  readonly writeQueue: WriteQueue;
  readonly writer: TransactionWriter;
  readonly #parts: ReplicaParts;
  readonly #state: ReplicaState;
  readonly #groupCommit: GroupCommit;

  constructor(options: ReplicaOptions) {
    const parts = new ReplicaParts(options);
    this.mode = parts.mode;
    this.durable = parts.durable;
    this.settlement = parts.settlement;
    this.stability = parts.stability;
    this.unsent = parts.unsent;
    this.sync = parts.sync;
    this.outbox = parts.outbox;
    this.counterLimit = parts.counterLimit;
    this.revisionAdvancer = parts.revisionAdvancer;
    this.writeQueue = parts.writeQueue;
    this.writer = parts.writer;
    this.#parts = parts;
    this.#state = parts.state;
    this.#groupCommit = parts.groupCommit;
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
    return this.#parts.logStarter.initialise(identity);
  }

  /** Called when the journal has been replayed. Everything applied so far is durable. */
  start(journal: Journal, disk: DiskAtStart = 'ready'): void {
    this.mode.start(disk);
    this.#state.finishRecovery();
    this.#parts.cycle.advance(this.durable.capture(), this.settlement.needs);
    this.#groupCommit.start(journal);
    this.#parts.idleCollection.start();
  }

  /**
   * Resolves when everything applied is durable. Does not wait for space on a full disk: writes that wait for
   * that have not been acknowledged.
   */
  async stop(): Promise<void> {
    this.#parts.idleCollection.stop();
    this.writeQueue.finishNow();
    try {
      await this.untilBlocked(this.flushed());
    } finally {
      this.#parts.idleCollection.stop();
      this.#groupCommit.stop();
      this.#parts.captures.cancel(new Error('the replica has stopped'));
    }
  }

  /**
   * Continues in the log of a new incarnation, because not all members verified the disk in time (protocol
   * rule 13). After a `StaleDiskError` the data directory is quarantined instead. The old log is kept like
   * the log of another replica, of which peers may hold more.
   * @param incarnation random, 32 bits
   * @param striding false if the replica's group counts revisions by 1
   */
  reincarnate(incarnation: number, striding = true): Promise<void> {
    return this.#parts.logStarter.reincarnate(incarnation, striding);
  }

  /** From now on, a peer that holds more of an earlier log of this disk does not prove it an old copy. */
  disownFormerLogs(): void {
    this.#state.logs.formerOwn.clear();
  }

  /** Set while this replica is the primary of a quorum group. */
  set sealer(sealer: Sealer | null) {
    this.#parts.cycle.sealer = sealer;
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
    this.#parts.removed.set(removed, evicted);
    this.#state.revisions.setMembers([...members.map((m) => m.slot), ...evicted]);
    // The configuration appears in reports once everything before it is durable.
    if (this.#state.recovered) void this.#groupCommit.request();
  }

  /** Calls `capture` when the state follows from the journal; see `JournaledState.capture`. */
  async capture<T>(capture: () => T, cut: () => void): Promise<T> {
    this.#groupCommit.checkRunning();
    void this.#groupCommit.request();
    return this.#parts.captures.request(capture, cut);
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
    return this.#groupCommit.idle && !this.#parts.batches.isApplying;
  }

  // ---- writes: the rest of the program commits through store/write-door.ts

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
    this.#change(() => this.#parts.sink.compacted(revision));
    return this.#parts.submit({ kind: 'compact', revision });
  }

  /**
   * Drops all superseded writes from this replica's log. On a full disk it drops only what it does anyway.
   */
  collectAllGarbage(): Promise<void> {
    return this.#parts.idleCollection.collectAll();
  }

  /**
   * Stores a small piece of another module's state in the journal. The handler for `name` is called at once,
   * and again when the journal is replayed.
   */
  note(name: string, body: Uint8Array, value?: Uint8Array): Promise<void> {
    this.#change(() => this.#state.applyNote(name, body));
    return this.#parts.submit({ kind: 'note', name, body, ...(value && { value }) });
  }

  onNote(name: string, handler: (body: Uint8Array) => void): void {
    this.#state.onNote(name, handler);
  }

  /** A change that throws is partly applied, and not in the journal. So the replica stops. */
  #change(apply: () => void): void {
    try {
      apply();
    } catch (error) {
      this.#groupCommit.fail(error);
      throw error;
    }
  }
}
