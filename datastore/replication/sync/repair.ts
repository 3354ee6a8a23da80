/**
 * Repairs a log whose content here differs from what its owner wrote, although both have the same clock. A
 * bug or damage that no checksum covers can cause this. Applying the owner's updates again does not help,
 * because Yjs ignores what it has seen. Instead the whole log is fetched from its owner, whose copy is right
 * by definition, and loaded into an empty document that replaces the damaged one. Missing records then get
 * revisions of their own, and records that the owner does not have are removed.
 *
 * Some differences cannot be expressed as changes to the keyspace: another value under the same stamp, or a
 * live value that the owner never wrote or has dropped. Then the replica must join again with an empty disk.
 */
import { FrameKind, type Frame } from '../log/frame.ts';
import type { LogDoc } from '../log/log-doc.ts';
import type { LogUpdate } from '../log/log-update.ts';
import { StaleDiskError, type Logs } from '../log/logs.ts';
import { compareStamps, logName, type LogId, type LogRecord, type RecordWrite } from '../types.ts';

/**
 * The sender's own log if the copy here is damaged, otherwise null. Only valid once the rest of the frame has
 * been applied: a record that is live here but gone at its owner may be superseded by a write in another log.
 */
export function findDamagedLog(logs: Logs, frame: Frame, own: LogId): LogId | null {
  const { kind, sender, dependencies, digests } = frame;
  const doc = logs.docs.get(sender);
  if (kind !== FrameKind.repair || sender === own || doc === undefined) return null;
  if (doc.clock !== dependencies.get(sender)?.clock || doc.digest === digests.get(sender)) return null;
  return sender;
}

/** A step ends after a record with this many writes: a segment can have hundreds of such records. */
const MANY_WRITES = 32;

const stampKey = (record: LogRecord): string => `${record.log}/${record.lamport}`;

/**
 * Checks step by step whether a log can be replaced in place.
 * @param updates the whole log as its owner has it
 * @throws StaleDiskError if the replica must join again with an empty disk
 */
export function* checkReplacement(
  logs: Logs,
  log: LogId,
  updates: readonly LogUpdate[],
): IterableIterator<void> {
  const replacement = logs.createDetached(log);
  try {
    yield* compareWith(logs.docs.get(log), replacement, updates);
  } finally {
    replacement.destroy();
  }
}

function* compareWith(
  doc: LogDoc | undefined,
  replacement: LogDoc,
  updates: readonly LogUpdate[],
): IterableIterator<void> {
  // Updates that contain only deletions come last, as in a sync batch.
  for (const update of [...updates].sort(
    (a, b) => Number(a.fromClock === a.toClock) - Number(b.fromClock === b.toClock),
  )) {
    replacement.apply(update);
    yield;
  }
  const theirs = new Map<string, LogRecord>();
  /** The record with the highest stamp for each key. */
  const newest = new Map<string, LogRecord>();
  for (const { records } of replacement.segments.values()) {
    for (const record of records) {
      theirs.set(stampKey(record), record);
      for (const write of record.writes) {
        const key = write.space + write.key;
        const before = newest.get(key);
        if (before === undefined || compareStamps(before, record) < 0) newest.set(key, record);
      }
      if (record.writes.length >= MANY_WRITES) yield;
    }
    yield;
  }
  yield* compareRecords(doc, theirs, newest);
}

function* compareRecords(
  doc: LogDoc | undefined,
  theirs: ReadonlyMap<string, LogRecord>,
  newest: ReadonlyMap<string, LogRecord>,
): IterableIterator<void> {
  if (doc === undefined) return;
  for (const segment of doc.segments.values()) {
    // By index, because the log may change between two steps.
    for (let at = 0; at < segment.length; at++) {
      const record = segment.at(at);
      const other = theirs.get(stampKey(record));
      const otherWrites = new Map(other?.writes.map((write) => [write.space + write.key, write]));
      for (const write of record.writes) {
        const same = otherWrites.get(write.space + write.key);
        const successor = newest.get(write.space + write.key) ?? { lamport: 0, log: 0 };
        const isRepairable =
          same === undefined
            ? !isLiveValue(record, write) || compareStamps(successor, record) > 0
            : hasSameValue(write, same);
        if (!isRepairable)
          throw new StaleDiskError(
            doc.log,
            `this disk's copy of ${logName(doc.log)} differs from what its owner has written`,
          );
      }
      if (record.writes.length >= MANY_WRITES) yield;
    }
    yield;
  }
}

const isLiveValue = (record: LogRecord, write: RecordWrite): boolean =>
  record.currentWrites > 0 && write.valueLength >= 0;

const hasSameValue = (x: RecordWrite, y: RecordWrite): boolean =>
  x.valueLength === y.valueLength && x.lease === y.lease && Buffer.compare(x.value, y.value) === 0;
