/**
 * Tells the sink where records are now. The same record (one stamp) may exist in several places: its owner
 * moves it when it rewrites a segment, and another log has a copy after log adoption. The sink refers to one
 * of them, the current copy, and must be told before that copy disappears.
 */
import type { LogChanges } from './logs.ts';
import { compareStamps, type LogRecord, type RecordSink, type RecordWrite } from '../types.ts';

type FindCopy = (record: LogRecord) => LogRecord | undefined;

/**
 * Reports copies, then moves, then removals, each in the order of stamps. The order is the same when the
 * journal is replayed, and a deletion is removed only after the writes that it had superseded.
 */
export function reportRelocations(
  sink: RecordSink,
  { copied, moved, removed }: Omit<LogChanges, 'added'>,
  findCopy: FindCopy = () => undefined,
): void {
  for (const record of copied) reportCopy(sink, record);
  const dropped = removed.map((record) => ({ record, writes: record.writes }));
  for (const [from, to] of [...moved].sort(([a], [b]) => compareStamps(a, b))) {
    const writes = reportMove(sink, from, to);
    if (writes.length > 0) dropped.push({ record: from, writes });
  }
  dropped.sort((a, b) => compareStamps(a.record, b.record));
  for (const { record, writes } of dropped) {
    replaceCurrentCopy(sink, record, findCopy);
    sink.dropped(record, writes);
  }
}

/**
 * Tells the sink in advance which deletions are about to be dropped.
 * @param leaving the ids of the records that have left their place, if `hasCurrentDeletion` is true for them
 */
export function reportCollected(
  sink: RecordSink,
  arriving: Iterable<LogRecord>,
  leaving: ReadonlySet<number>,
  findCopy: FindCopy,
): Iterable<void> {
  if (leaving.size === 0) return [];
  const isLeaving = ({ record, space, keyId }: RecordWrite): boolean =>
    leaving.has(record.id) &&
    findCopy(record)?.writes.some((copy) => copy.space === space && copy.keyId === keyId) !== true;
  return sink.forgetCollected?.(arriving, isLeaving) ?? [];
}

/** A record is in another place of its log. @returns the writes that it has lost, which must be dropped */
export function reportMove(sink: RecordSink, from: LogRecord, to: LogRecord): RecordWrite[] {
  sink.moved(from, to);
  // An owner keeps the order of the writes.
  let kept = 0;
  const lost = from.writes.filter(({ space, keyId }) => {
    const next = to.writes[kept];
    if (next?.keyId !== keyId || next.space !== space) return true;
    kept++;
    return false;
  });
  if (kept === to.writes.length) return lost;
  // A faulty owner may have added writes. They have no effect, but they are stored, and will be dropped.
  const added = writesMissingIn(from, to.writes);
  if (added.length > 0) sink.copied(to, added);
  return writesMissingIn(to, from.writes);
}

function writesMissingIn(record: LogRecord, writes: readonly RecordWrite[]): RecordWrite[] {
  const present = new Set(record.writes.map(({ space, key }) => space + key));
  return writes.filter(({ space, key }) => !present.has(space + key));
}

/** True if the sink refers to this record or to a copy of it. */
export const isInSink = (sink: RecordSink, record: LogRecord): boolean =>
  record.writes.some((write) => sink.currentCopy(write) !== null);

/**
 * A known record has appeared in another log. The newest copy becomes the current one, if the record still
 * has a current write. The owners of the logs decide which copies to drop (see collector.ts).
 */
export function reportCopy(sink: RecordSink, record: LogRecord): void {
  sink.copied(record);
  for (const write of record.writes) {
    const other = sink.currentCopy(write);
    if (other !== null && !other.is(record)) sink.moved(other, record);
  }
}

/**
 * Makes another copy the current one before `record` is dropped. Which copy is current may differ after a
 * checkpoint has been loaded, so the one that is dropped may be it. Only a deletion that is no longer needed
 * has no other copy.
 */
export function replaceCurrentCopy(
  sink: Pick<RecordSink, 'moved'>,
  record: LogRecord,
  findCopy: FindCopy,
): void {
  const copy = record.currentWrites > 0 ? findCopy(record) : undefined;
  if (copy !== undefined) sink.moved(record, copy);
}
