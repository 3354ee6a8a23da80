/**
 * A sync batch: everything that was missing in all logs, as one peer held it at one moment (protocol rule 5).
 *
 * The updates in a batch may depend on each other in any order, because owners move old records to the end of
 * their logs when they rewrite segments. No order of the updates shows every cause before its effect. So the
 * batch is applied as a whole, but in steps, between which the replica does other work:
 *
 * 1. all updates are applied to the documents, deletions last
 * 2. new records are applied to the sink in the order of their stamps; copies and moved records are reported
 * 3. removed records are reported, including everything in retired logs, whose live records have been copied
 *    by then (protocol rule 12)
 *
 * The outcome is the same as if `ReplicaState.applyUpdates` were called once with all updates.
 */
import type { DocChanges } from '../log/doc-changes.ts';
import type { LogDoc } from '../log/log-doc.ts';
import type { LogUpdate } from '../log/log-update.ts';
import { cutDeletions } from '../log/log-walk.ts';
import type { Logs, Move } from '../log/logs.ts';
import { hasCurrentDeletion } from '../log/record.ts';
import type { StoredRecord } from '../log/record.ts';
import { isInSink, replaceCurrentCopy, reportCollected, reportCopy, reportMove } from '../log/relocations.ts';
import type { Retirement } from '../log/retirements.ts';
import { StampOrder } from './stamp-order.ts';
import { compareStamps } from '../types.ts';
import type { LogId, RecordSink, RecordWrite } from '../types.ts';

/** A step deletes at most this many structs, */
const STEP_CLOCKS = 1_024;
/** … or reports records with this many writes to the sink, but at least one record. */
const STEP_WRITES = 8;

export interface SyncBatch {
  /** Emptied while they are applied: the documents have copies, and a batch may be as large as the store. */
  readonly updates: LogUpdate[];
  readonly retired: ReadonlyMap<LogId, Retirement>;
  /** Logs that a repair replaces as a whole by what the updates contain of them (repair.ts). */
  readonly replaced: ReadonlySet<LogId>;
}

/** An update that contains only deletions. They come after all other updates of a log. */
const hasOnlyDeletions = (update: LogUpdate): boolean => update.fromClock === update.toClock;

interface DroppedWrites {
  readonly record: StoredRecord;
  readonly writes: readonly RecordWrite[];
}

interface Arrival {
  readonly record: StoredRecord;
  /** The record's previous place in the same log, or `new`, or `copy` if it is known from another log. */
  readonly from: StoredRecord | 'new' | 'copy';
}

const keyInLog = (log: LogId, record: StoredRecord): string => `${log}:${record.log}/${record.lamport}`;

/** Collects what the updates of a batch have changed in the documents. */
class BatchChanges {
  /** The highest Lamport counter of a log that was known before the batch. */
  readonly #knownBefore: (log: LogId) => number;
  /** Records that have been added, with the log whose document contains them. */
  readonly #added = new Map<StoredRecord, LogId>();
  readonly #addedInOrder = new StampOrder<StoredRecord>((record) => record);
  /** Records from before the batch that have left their segment. */
  readonly #left = new Map<string, StoredRecord>();
  readonly #leftInOrder = new StampOrder<{ readonly key: string; readonly record: StoredRecord }>(
    ({ record }) => record,
  );

  constructor(knownBefore: (log: LogId) => number) {
    this.#knownBefore = knownBefore;
  }

  add(log: LogId, { added, removed }: Pick<DocChanges, 'added' | 'removed'>): void {
    for (const record of added) this.#added.set(record, log);
    this.#addedInOrder.add(added);
    const left = removed
      .filter((record) => !this.#added.delete(record))
      .map((record) => ({ key: keyInLog(log, record), record }));
    for (const { key, record } of left) this.#left.set(key, record);
    this.#leftInOrder.add(left);
  }

  /** All records that were added and are still there, in no particular order. */
  get added(): Iterable<StoredRecord> {
    return this.#added.keys();
  }

  /** All records that have been moved or removed. Only valid before the arrivals. */
  get left(): Iterable<StoredRecord> {
    return this.#left.values();
  }

  /** All records that were added and are still there, in the order of stamps. */
  *arrivals(): IterableIterator<Arrival> {
    let previous: StoredRecord | null = null;
    for (let record = this.#addedInOrder.next(); record !== undefined; record = this.#addedInOrder.next()) {
      const log = this.#added.get(record);
      if (log === undefined) continue;
      if (
        record.lamport > this.#knownBefore(record.log) &&
        (previous === null || compareStamps(previous, record) !== 0)
      ) {
        previous = record;
        yield { record, from: 'new' };
        continue;
      }
      const key = keyInLog(log, record);
      const from = this.#left.get(key);
      this.#left.delete(key);
      yield { record, from: from ?? 'copy' };
    }
  }

  /** Records that have left their log, in the order of stamps. Only valid after all arrivals. */
  *removals(): IterableIterator<StoredRecord> {
    for (let left = this.#leftInOrder.next(); left !== undefined; left = this.#leftInOrder.next()) {
      if (this.#left.get(left.key) === left.record) yield left.record;
    }
  }
}

/**
 * Applies a batch, one step with each `next()`. Nothing else may change the logs or the sink before it is
 * done.
 * @param assignRevision applies a new record to the sink and returns its revision, 0 if it needed none
 * @returns the revisions of the new records
 */
export function* applySyncBatch(
  logs: Logs,
  sink: RecordSink,
  batch: SyncBatch,
  assignRevision: (record: StoredRecord) => number,
): Generator<void, number[]> {
  logs.retired.announce(batch.retired);
  const contextBefore = new Map(logs.context);
  const changes = new BatchChanges((log) => contextBefore.get(log) ?? logs.retired.get(log)?.lamport ?? 0);
  // A log may have been retired since the batch was received.
  const updates = batch.updates.splice(0).filter(({ log }) => !logs.retired.has(log));
  const updated = new Set(updates.map(({ log }) => log));
  const replacements = new Map([...batch.replaced].map((log) => [log, logs.createDetached(log)]));
  yield* applyToDocs(logs, updates, replacements, changes);
  yield* replaceDocs(logs, replacements, changes);
  for (const log of updated) logs.noteLamport(log, logs.open(log).lamport);
  logs.invalidateIndex();
  const leaving = yield* leavingDeletions(logs, batch, changes);
  yield* reportCollected(sink, changes.added, leaving, (record) => logs.findCopy(record, batch.retired));

  let writes = 0;
  const isStepOver = (record: StoredRecord): boolean => {
    writes += record.writes.length;
    if (writes < STEP_WRITES) return false;
    writes = 0;
    return true;
  };
  const revisions: number[] = [];
  const moved: Move[] = [];
  for (const { record, from } of changes.arrivals()) {
    // A record that was missing in a replaced log looks like a copy, because its stamp is below the known
    // ones.
    const wasMissing = from === 'copy' && replacements.has(record.container!.log) && !isInSink(sink, record);
    if (from === 'new' || wasMissing) revisions.push(assignRevision(record));
    else if (from === 'copy') reportCopy(sink, record);
    else moved.push([from, record]);
    // A merge can take longer than a whole slice.
    if (isStepOver(record) || record.writes.some((write) => write.hasMergeMetadata === true)) yield;
  }

  const dropped = new StampOrder<DroppedWrites>(({ record }) => record);
  for (const [from, to] of moved) {
    const lost = reportMove(sink, from, to);
    if (lost.length > 0) dropped.add([{ record: from, writes: lost }]);
    if (isStepOver(from)) yield;
  }
  for (const record of changes.removals()) {
    dropped.add([{ record, writes: record.writes }]);
    if (isStepOver(record)) yield;
  }
  // The records of retired logs take their place in the same order: a deletion must be dropped after the
  // writes that it had superseded.
  for (const log of batch.retired.keys()) {
    for (const { records } of logs.docs.get(log)?.segments.values() ?? []) {
      dropped.add(records.map((record) => ({ record, writes: record.writes })));
      yield;
    }
  }
  for (let next = dropped.next(); next !== undefined; next = dropped.next()) {
    const { record, writes: gone } = next;
    replaceCurrentCopy(sink, record, (one) => logs.findCopy(one, batch.retired));
    sink.dropped(record, gone);
    if (isStepOver(record)) yield;
  }
  for (const [log, retirement] of batch.retired) {
    logs.retire(log, retirement);
    yield;
  }
  return revisions;
}

/** The records with a current deletion that leave their place, by themselves or with their retired log. */
function* leavingDeletions(
  logs: Logs,
  { retired }: SyncBatch,
  changes: BatchChanges,
): Generator<void, Set<StoredRecord>> {
  const groups = [changes.left];
  for (const log of retired.keys())
    for (const { records } of logs.docs.get(log)?.segments.values() ?? []) groups.push(records);
  const leaving = new Set<StoredRecord>();
  let visited = 0;
  for (const records of groups)
    for (const record of records) {
      if (hasCurrentDeletion(record)) leaving.add(record);
      if (++visited % STEP_CLOCKS === 0) yield;
    }
  return leaving;
}

/**
 * @param replacements documents that are built up beside the present ones; their changes are not collected
 */
function* applyToDocs(
  logs: Logs,
  updates: LogUpdate[],
  replacements: ReadonlyMap<LogId, LogDoc>,
  changes: BatchChanges,
): Generator<void, void> {
  const deletions = updates.filter(hasOnlyDeletions);
  const stack = [...deletions.reverse(), ...updates.filter((update) => !hasOnlyDeletions(update)).reverse()];
  updates.length = 0;
  for (let update = stack.pop(); update !== undefined; update = stack.pop()) {
    const doc = replacements.get(update.log) ?? logs.open(update.log);
    const parts = hasOnlyDeletions(update)
      ? cutDeletions(doc.client, update.update, STEP_CLOCKS)
      : [update.update];
    for (const part of parts) {
      const docChanges = doc.apply({ ...update, update: part });
      if (!replacements.has(doc.log)) changes.add(doc.log, docChanges);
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
      changes.add(doc.log, { added: [...records], removed: [] });
      yield;
    }
    for (const { records } of before?.segments.values() ?? []) {
      changes.add(doc.log, { added: [], removed: [...records] });
      yield;
    }
    before?.destroy();
    yield;
  }
}
