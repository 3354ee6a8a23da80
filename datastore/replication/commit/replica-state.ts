/**
 * The applied state of a replica: its logs, revisions and notes. Each change corresponds to one kind of
 * journal entry and has the same effect when the entry is replayed. What is durable, and what peers are told,
 * is kept elsewhere (`DurableState`, `PeerSync`).
 */
import { assert } from '../../base/assert.ts';
import { limits } from '../../base/limits.ts';
import type { Address } from '../../disk/journal/types.ts';
import type { Chunk } from '../../disk/tables/table.ts';
import type { UnsentKeys } from '../gc/unsent-keys.ts';
import { decodeEntry, type JournalEntry } from './journal-entry.ts';
import type { LogDoc } from '../log/log-doc.ts';
import type { LogUpdate } from '../log/log-update.ts';
import { Logs, type LogChanges } from '../log/logs.ts';
import { hasCurrentDeletion } from '../log/record.ts';
import { isInSink, reportCollected, reportCopy, reportRelocations } from '../log/relocations.ts';
import { Revisions } from './revisions.ts';
import type { LogLayout } from '../log/segment.ts';
import { captureLogs, LogsLoader, type SavedIdentity } from './checkpoint.ts';
import type { StagedUpdate } from './staged-updates.ts';
import { slotOf, type LogId, type LogRecord, type RecordSink, type Write } from '../types.ts';
import { applySyncBatch, prepareSyncBatch, type BatchEffects, type PreparedBatch } from './sync-batch.ts';

/** What a start restores the state from, and a checkpoint saves. */
export interface Recovery {
  /**
   * Applies a journal entry again.
   * @throws MalformedError; InvariantError if the outcome differs from the first time
   */
  replay(entry: Uint8Array): void;
  /**
   * The same in steps: one entry applies a whole sync batch.
   * @param address of the entry. Without it, its records stay in memory
   */
  replayInSteps(entry: Uint8Array, address?: Address): Iterable<void>;
  /**
   * Takes the chunks of `capture`, before any entry is replayed. The sink is not called: it restores itself.
   */
  loader(): LogsLoader;
  /** Everything but the storage engine and the sink's own state. See `Replica.capture` for when. */
  capture(): Chunk[];
  /** For a new data directory with given contents. @returns the log that this replica writes */
  restore(identity: SavedIdentity): LogDoc;
}

export class ReplicaState implements Recovery {
  readonly logs: Logs;
  readonly #sink: RecordSink;
  readonly #unsent: UnsentKeys;
  readonly #noteHandlers = new Map<string, (body: Uint8Array) => void>();
  /** The updates of a sync batch whose end has not come yet. */
  readonly #staged: StagedUpdate[] = [];
  #own: LogDoc | null = null;
  #revisions: Revisions | null = null;
  #recovered = false;

  constructor(sink: RecordSink, layout: LogLayout, unsent: UnsentKeys) {
    this.logs = new Logs(sink.storage, layout);
    this.#sink = sink;
    this.#unsent = unsent;
  }

  /** True once the journal has been replayed. */
  get recovered(): boolean {
    return this.#recovered;
  }

  get initialised(): boolean {
    return this.#own !== null;
  }

  /** The log that this replica writes. */
  get ownLog(): LogDoc {
    assert(this.#own !== null, 'the replica has been initialised');
    return this.#own;
  }

  get revisions(): Revisions {
    assert(this.#revisions !== null, 'the replica has been initialised');
    return this.#revisions;
  }

  /** 0 before the replica has been initialised. */
  get currentRevision(): number {
    return this.#revisions?.current ?? 0;
  }

  /** The highest Lamport counter that this replica knows. */
  get highestCounter(): number {
    return Math.max(this.logs.lamport, this.revisions.counter);
  }

  /** The Lamport counter of the next record that this replica writes. */
  get nextLamport(): number {
    return this.highestCounter + 1;
  }

  // ---- changes

  /** Makes `log` the log that this replica writes. */
  identify(log: LogId, striding: boolean): void {
    const first = this.#own === null;
    if (this.#own !== null) this.logs.formerOwn.add(this.#own.log);
    this.#own = this.logs.open(log);
    if (first) this.#revisions = Revisions.initial(slotOf(log), striding, (slot) => this.logs.hasSlot(slot));
    else if (striding && !this.revisions.striding) this.stride();
  }

  /**
   * Applies updates to the documents, and the records in them to the sink. New records are applied in the
   * order of their stamps, so that causes precede effects, and each gets a revision of its own.
   * @param recorded when replaying, the revisions that they got the first time
   * @returns the revision of each new record, 0 for those that needed none
   */
  applyUpdates(updates: readonly LogUpdate[], recorded?: readonly number[]): number[] {
    const changes = this.logs.applyToDocs(updates);
    this.#reportCollected(changes);
    // First what supersedes, then what is removed because of it, in the order in which the owner did it.
    const revisions = changes.added.map((record, i) => this.assignRevision(record, recorded?.[i]));
    reportRelocations(this.#sink, changes, (record) => this.logs.findCopy(record));
    return revisions;
  }

  #reportCollected({ added, copied, moved, removed }: LogChanges): void {
    if (added.length === 0 || moved.length + removed.length === 0) return;
    const arriving = [...added, ...copied, ...moved.map(([, to]) => to)];
    const leaving = new Set(
      [...removed, ...moved.map(([from]) => from)].filter(hasCurrentDeletion).map(({ id }) => id),
    );
    for (const _ of reportCollected(this.#sink, arriving, leaving, (record) => this.logs.findCopy(record)));
  }

  /**
   * Applies a new record to the sink, at the next revision if it changes anything visible.
   * @param recorded when replaying, the revision that the record got the first time. If that is the current
   *   one, the record continues the transaction of the previous record (large-transaction.ts).
   * @param own the record was written here, by a client that expects exactly one revision
   * @returns the (last) revision that it got, 0 if it needed none
   */
  assignRevision(record: LogRecord, recorded?: number, own = false): number {
    this.#unsent.beforeRecord(record, own);
    if (!own) {
      // A faulty peer may pass on a record with a stamp that its log has not reached. That stamp must not be
      // used here, and it still looks new when it arrives again.
      this.logs.lamport = Math.max(this.logs.lamport, record.lamport);
      if (isInSink(this.#sink, record)) {
        reportCopy(this.#sink, record);
        return 0;
      }
    }
    const { current } = this.revisions;
    if (recorded === current) {
      this.#sink.applyRecord(record, current, undefined, recorded);
      return current;
    }
    let revision = this.revisions.next(record.lamport);
    const takeAnother = (): number => {
      this.revisions.take(revision);
      return (revision = this.revisions.next(0));
    };
    if (!this.#sink.applyRecord(record, revision, own ? undefined : takeAnother, recorded)) return 0;
    this.revisions.take(revision);
    return revision;
  }

  /** Keeps a part of a sync batch, which has no effect until `prepareStaged`. */
  stage(first: boolean, updates: readonly LogUpdate[]): void {
    if (first) this.discardStaged();
    for (const { update, ...head } of updates)
      this.#staged.push({ ...head, blob: this.logs.storage.addBlob(update) });
  }

  discardStaged(): void {
    for (const { blob } of this.#staged.splice(0)) blob.release();
  }

  /** The logs that the staged parts change. */
  get stagedLogs(): Set<LogId> {
    return new Set(this.#staged.map(({ log }) => log));
  }

  /** Applies the staged parts to the documents, in steps. `applyPrepared` must follow. */
  prepareStaged({ retired, replaced }: BatchEffects): Generator<void, PreparedBatch> {
    return prepareSyncBatch(this.logs, { updates: this.#staged, retired, replaced });
  }

  /**
   * Applies a batch to the sink, in steps.
   * @param recorded as for `applyUpdates`
   * @returns the revision of each new record
   */
  applyPrepared(batch: PreparedBatch, recorded?: readonly number[]): Generator<void, number[]> {
    let count = 0;
    this.discardStaged();
    return applySyncBatch(this.logs, this.#sink, batch, (record) =>
      this.assignRevision(record, recorded?.[count++]),
    );
  }

  /** @param revision the next one; or the current one, for a further part of a large transaction */
  applyLocalWrites(revision: number, writes: readonly Write[]): void {
    if (revision !== this.revisions.current) {
      assert(revision === this.revisions.next(0), 'a local write gets the next revision');
      this.revisions.take(revision);
    }
    this.#sink.applyLocal(writes, revision);
  }

  /** @param begin lower revisions count as compacted from now on */
  advance(revision: number, begin: boolean): void {
    if (begin) this.revisions.begin(revision);
    else this.revisions.take(revision);
    this.#sink.advanced(revision);
  }

  stride(): void {
    // The first strided revision must lie above every revision that was counted by 1.
    this.logs.lamport = Math.max(this.logs.lamport, Math.ceil(this.revisions.current / (limits.slots * 2)));
    this.revisions.stride();
  }

  onNote(name: string, handler: (body: Uint8Array) => void): void {
    assert(!this.#noteHandlers.has(name), `notes named ${name} have one handler`);
    this.#noteHandlers.set(name, handler);
  }

  applyNote(name: string, body: Uint8Array): void {
    const handler = this.#noteHandlers.get(name);
    assert(handler !== undefined, `notes named ${name} have a handler`);
    handler(body);
  }

  // ---- recovery

  replay(bytes: Uint8Array): void {
    for (const _ of this.replayInSteps(bytes));
  }

  *replayInSteps(bytes: Uint8Array, address?: Address): Generator<void, void> {
    assert(!this.#recovered, 'entries are replayed before the start');
    const { storage } = this.logs;
    const entry = decodeEntry(bytes);
    if (entry.kind !== 'batchEnd') this.#replayAtOnce(entry);
    else {
      const batch = yield* this.prepareStaged(entry);
      assertSameRevisions(yield* this.applyPrepared(batch, entry.revisions), entry.revisions);
    }
    if ('updates' in entry && address !== undefined)
      for (const { update } of entry.updates)
        storage.place(
          update,
          { ...address, offset: address.offset + update.byteOffset - bytes.byteOffset },
          false,
        );
    storage.sweep();
  }

  #replayAtOnce(entry: Exclude<JournalEntry, { kind: 'batchEnd' }>): void {
    switch (entry.kind) {
      case 'identity':
        return this.identify(entry.log, entry.striding);
      case 'commit':
        return assertSameRevisions(this.applyUpdates(entry.updates, entry.revisions), entry.revisions);
      case 'batchPart':
        return this.stage(entry.first, entry.updates);
      case 'local':
        return this.applyLocalWrites(entry.revision, entry.writes);
      case 'compact':
        return this.#sink.compacted(entry.revision);
      case 'advance':
        return this.advance(entry.revision, entry.begin);
      case 'stride':
        return this.stride();
      case 'note':
        return this.applyNote(entry.name, entry.body);
    }
  }

  /** The journal has been replayed. Parts of a sync batch without an end have no effect. */
  finishRecovery(): void {
    assert(!this.#recovered, 'a replica starts once');
    this.#recovered = true;
    this.discardStaged();
    this.#own?.takeOwnership();
  }

  loader(): LogsLoader {
    assert(!this.#recovered && this.#own === null, 'a checkpoint is loaded before anything else');
    return new LogsLoader({
      logs: this.logs,
      identify: (identity) => void this.restore(identity),
      stage: (update) => void this.#staged.push(update),
    });
  }

  restore({ log, revisions, lamport }: SavedIdentity): LogDoc {
    this.#own = this.logs.open(log);
    this.#revisions = new Revisions(revisions, (slot) => this.logs.hasSlot(slot));
    this.logs.lamport = lamport;
    return this.#own;
  }

  capture(): Chunk[] {
    const own = this.#own;
    const identity = own && { log: own.log, revisions: this.revisions.state, lamport: this.logs.lamport };
    return captureLogs(identity, this.logs, this.#staged);
  }
}

function assertSameRevisions(revisions: readonly number[], recorded: readonly number[]): void {
  assert(
    recorded.length === revisions.length && recorded.every((r, i) => r === revisions[i]),
    'a replayed entry gives the same revisions as the first time',
  );
}
