/**
 * A sync batch: everything that was missing in all logs, as one peer held it at one moment (protocol rule 5).
 *
 * The updates in a batch may depend on each other in any order, because owners move old records to the end of
 * their logs when they rewrite segments. No order of the updates shows every cause before its effect. So the
 * batch is applied as a whole, but in steps, between which the replica does other work:
 *
 * 1. all updates are applied to the documents, deletions last; clients may write meanwhile
 * 2. new records are applied to the sink in the order of their stamps; copies and moved records are reported
 * 3. removed records are reported, including everything in retired logs, whose live records have been copied
 *    by then (protocol rule 12)
 *
 * The updates are read from the disk one at a time, and of each record only its id is kept between the steps.
 * The outcome is the same as if `ReplicaState.applyUpdates` were called once with all updates.
 */
import type { DocChanges } from '../log/doc-changes.ts';
import type { LogDoc } from '../log/log-doc.ts';
import type { LogUpdate, UpdateHead } from '../log/log-update.ts';
import { cutDeletions } from '../log/log-walk.ts';
import type { Logs } from '../log/logs.ts';
import { hasCurrentDeletion } from '../log/record.ts';
import { isInSink, replaceCurrentCopy, reportCollected, reportCopy, reportMove } from '../log/relocations.ts';
import type { Retirement } from '../log/retirements.ts';
import { withUpdate, type StagedUpdate } from './staged-updates.ts';
import { StampOrder } from './stamp-order.ts';
import {
  compareStamps,
  type Context,
  type LogId,
  type LogRecord,
  type RecordSink,
  type RecordWrite,
} from '../types.ts';

/** A step deletes at most this many structs, */
const STEP_CLOCKS = 1_024;
/** … or reports records with this many writes to the sink, but at least one record. */
const STEP_WRITES = 8;

/** What a batch does besides applying its updates. */
export interface BatchEffects {
  readonly retired: ReadonlyMap<LogId, Retirement>;
  /** Logs that a repair replaces as a whole by what the updates contain of them (repair.ts). */
  readonly replaced: ReadonlySet<LogId>;
}

export interface SyncBatch extends BatchEffects {
  readonly updates: readonly StagedUpdate[];
}

/** An update that contains only deletions. They come after all other updates of a log. */
const hasOnlyDeletions = (update: UpdateHead): boolean => update.fromClock === update.toClock;

interface Arrival {
  readonly record: LogRecord;
  /** The record's previous place in the same log, or `new`, or `copy` if it is known from another log. */
  readonly from: LogRecord | 'new' | 'copy';
}

const keyInLog = (log: LogId, record: LogRecord): string => `${log}:${record.log}/${record.lamport}`;

/** Collects what the updates of a batch have changed in the documents. */
class BatchChanges {
  readonly #logs: Logs;
  /** The clock of each log before the batch. */
  readonly #before: ReadonlyMap<LogId, { readonly clock: number }>;
  /** Records that have been added. Some may have been removed again. */
  readonly #added: StampOrder;
  /**
   * The ids of the records from before the batch that have left their segment, and have not arrived again.
   */
  readonly #left = new Map<string, number>();

  constructor(logs: Logs) {
    this.#logs = logs;
    this.#before = logs.vector();
    this.#added = new StampOrder(logs.storage);
  }

  add(log: LogId, { added, removed }: Pick<DocChanges, 'added' | 'removed'>): void {
    this.#added.add(added);
    const clock = this.#before.get(log)?.clock ?? 0;
    for (const record of removed) if (record.clock < clock) this.#left.set(keyInLog(log, record), record.id);
  }

  /**
   * All records that were added and are still there, in no particular order. Only valid before the arrivals.
   */
  *added(): IterableIterator<LogRecord> {
    for (const record of this.#added.all()) if (record.container !== null) yield record;
  }

  /** The same in the order of their stamps. */
  *addedInOrder(): IterableIterator<LogRecord> {
    for (const record of this.#added.sorted()) if (record.container !== null) yield record;
  }

  /** The records that have been moved or removed. After the arrivals: only the removed ones. */
  *left(): IterableIterator<LogRecord> {
    for (const id of this.#left.values()) yield this.#logs.storage.record(id);
  }

  /**
   * All records that were added and are still there, in the order of stamps.
   * @param contextBefore the highest Lamport counter of each log that was known before the batch
   */
  *arrivals(contextBefore: Context): IterableIterator<Arrival> {
    const { storage, retired } = this.#logs;
    let previous: LogRecord | null = null;
    for (let record = this.#added.next(); record !== undefined; record = this.#added.next()) {
      const log = record.container?.log;
      if (log === undefined) continue;
      const known = contextBefore.get(record.log) ?? retired.get(record.log)?.lamport ?? 0;
      if (record.lamport > known && (previous === null || compareStamps(previous, record) !== 0)) {
        previous = record;
        yield { record, from: 'new' };
        continue;
      }
      const key = keyInLog(log, record);
      const from = this.#left.get(key);
      this.#left.delete(key);
      yield { record, from: from === undefined ? 'copy' : storage.record(from) };
    }
  }
}

/** A batch that is in the documents, and not in the sink yet. */
export interface PreparedBatch extends BatchEffects {
  readonly changes: BatchChanges;
  readonly updated: ReadonlySet<LogId>;
  /** The new documents of the replaced logs. */
  readonly replacements: ReadonlyMap<LogId, LogDoc>;
}

/**
 * Applies a batch to the documents, one step with each `next()`. Until `applySyncBatch` is done, nothing may
 * change these logs, no garbage may be collected, and no record freed.
 */
export function* prepareSyncBatch(logs: Logs, batch: SyncBatch): Generator<void, PreparedBatch> {
  const { retired, replaced } = batch;
  // Conflicts are merged before the batch is applied, and need the whole contexts of its records.
  logs.retired.announce(retired);
  const changes = new BatchChanges(logs);
  // A log may have been retired since the batch was received.
  const updates = batch.updates.filter(({ log }) => !logs.retired.has(log));
  const replacements = new Map([...replaced].map((log) => [log, logs.createDetached(log)]));
  yield* applyToDocs(logs, updates, replacements, changes);
  return { retired, replaced, changes, updated: new Set(updates.map(({ log }) => log)), replacements };
}

/**
 * Applies a prepared batch to the sink, one step with each `next()`. Nothing else may change the logs or the
 * sink before it is done.
 * @param assignRevision applies a new record to the sink and returns its revision, 0 if it needed none
 * @returns the revisions of the new records
 */
export function* applySyncBatch(
  logs: Logs,
  sink: RecordSink,
  batch: PreparedBatch,
  assignRevision: (record: LogRecord) => number,
): Generator<void, number[]> {
  const { storage } = logs;
  const { changes, updated, replacements } = batch;
  const contextBefore = new Map(logs.context);
  yield* replaceDocs(logs, replacements, changes);
  for (const log of updated) logs.noteLamport(log, logs.open(log).lamport);
  const leaving = yield* leavingDeletions(logs, batch, changes);
  yield* reportCollected(sink, changes.added(), leaving, (record) => logs.findCopy(record, batch.retired));

  let writes = 0;
  const isStepOver = (record: LogRecord): boolean => {
    writes += record.writeCount;
    if (writes < STEP_WRITES) return false;
    writes = 0;
    return true;
  };
  const revisions: number[] = [];
  /** Pairs of ids: from, to. */
  const moved: number[] = [];
  for (const { record, from } of changes.arrivals(contextBefore)) {
    // A record that was missing in a replaced log looks like a copy, because its stamp is below the known
    // ones.
    const wasMissing = from === 'copy' && replacements.has(record.container!.log) && !isInSink(sink, record);
    if (from === 'new' || wasMissing) revisions.push(assignRevision(record));
    else if (from === 'copy') reportCopy(sink, record);
    else moved.push(from.id, record.id);
    // A merge can take longer than a whole slice.
    if (isStepOver(record) || record.writes.some((write) => write.hasMergeMetadata)) yield;
  }

  const dropped = new StampOrder(storage);
  const run: LogRecord[] = [];
  const drop = (record: LogRecord): void => {
    if (run.push(record) === STEP_CLOCKS) dropped.add(run.splice(0));
  };
  /** For the moved records that have lost writes. */
  const lostWrites = new Map<number, readonly RecordWrite[]>();
  for (let at = 0; at < moved.length; at += 2) {
    const from = storage.record(moved[at]!);
    const lost = reportMove(sink, from, storage.record(moved[at + 1]!));
    if (lost.length > 0) {
      lostWrites.set(from.id, lost);
      drop(from);
    }
    if (isStepOver(from)) yield;
  }
  for (const record of changes.left()) {
    drop(record);
    if (isStepOver(record)) yield;
  }
  dropped.add(run);
  // The records of retired logs take their place in the same order: a deletion must be dropped after the
  // writes that it had superseded.
  for (const log of batch.retired.keys()) {
    for (const { records } of logs.docs.get(log)?.segments.values() ?? []) {
      dropped.add(records);
      yield;
    }
  }
  for (let record = dropped.next(); record !== undefined; record = dropped.next()) {
    replaceCurrentCopy(sink, record, (one) => logs.findCopy(one, batch.retired));
    sink.dropped(record, lostWrites.get(record.id) ?? record.writes);
    if (isStepOver(record)) yield;
  }
  for (const [log, retirement] of batch.retired) {
    logs.retire(log, retirement);
    yield;
  }
  return revisions;
}

/**
 * The ids of the records with a current deletion that leave their place, by themselves or with their retired
 * log.
 */
function* leavingDeletions(
  logs: Logs,
  { retired }: BatchEffects,
  changes: BatchChanges,
): Generator<void, Set<number>> {
  const segments = [...retired.keys()].flatMap((log) => [...(logs.docs.get(log)?.segments.values() ?? [])]);
  const leaving = new Set<number>();
  let visited = 0;
  for (const { records } of [{ records: changes.left() }, ...segments])
    for (const record of records) {
      if (hasCurrentDeletion(record)) leaving.add(record.id);
      if (++visited % STEP_CLOCKS === 0) yield;
    }
  return leaving;
}

/**
 * @param replacements documents that are built up beside the present ones; their changes are not collected
 */
function* applyToDocs(
  logs: Logs,
  updates: readonly StagedUpdate[],
  replacements: ReadonlyMap<LogId, LogDoc>,
  changes: BatchChanges,
): Generator<void, void> {
  const apply = (doc: LogDoc, update: LogUpdate): void => {
    const docChanges = doc.apply(update);
    if (!replacements.has(doc.log)) changes.add(doc.log, docChanges);
  };
  const docOf = ({ log }: UpdateHead): LogDoc => replacements.get(log) ?? logs.open(log);
  for (const staged of updates.filter((update) => !hasOnlyDeletions(update))) {
    withUpdate(staged, (update) => apply(docOf(staged), update));
    yield;
  }
  for (const staged of updates.filter(hasOnlyDeletions)) {
    const deletions = withUpdate(staged, (update) => update);
    const doc = docOf(staged);
    for (const update of cutDeletions(doc.client, deletions.update, STEP_CLOCKS)) {
      apply(doc, { ...deletions, update });
      yield;
    }
  }
}

function* replaceDocs(
  logs: Logs,
  replacements: ReadonlyMap<LogId, LogDoc>,
  changes: BatchChanges,
): Generator<void, void> {
  for (const doc of replacements.values()) {
    const before = logs.replace(doc);
    for (const { records } of doc.segments.values()) {
      changes.add(doc.log, { added: records, removed: [] });
      yield;
    }
    for (const { records } of before?.segments.values() ?? []) {
      changes.add(doc.log, { added: [], removed: records });
      yield;
    }
    before?.destroy();
    yield;
  }
}
