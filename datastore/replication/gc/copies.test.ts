import { expect, test } from '@jest/globals';
import { Collector } from './collector.ts';
import { UnsentKeys } from './unsent-keys.ts';
import { reportRelocations } from '../log/relocations.ts';
import { logId, slotOf, type LogRecord, type RecordSink, type RecordWrite } from '../types.ts';
import { defaultLayout } from '../log/segment.ts';

test('before the current copy of a record is dropped, another copy becomes the current one', () => {
  const told: string[] = [];
  const sink = {
    copied: () => told.push('copied'),
    moved: () => told.push('moved'),
    dropped: () => told.push('dropped'),
  } as unknown as RecordSink;
  const record = (live: number): LogRecord =>
    ({ log: logId(0, 1), lamport: 5, currentWrites: live, writes: [] }) as unknown as LogRecord;
  reportRelocations(sink, { copied: [], moved: [], removed: [record(1)] }, () => record(0));
  expect(told.splice(0)).toEqual(['moved', 'dropped']);
  // Not if the record has no current write, or if there is no other copy of a deletion.
  reportRelocations(sink, { copied: [], moved: [], removed: [record(0)] }, () => record(0));
  reportRelocations(sink, { copied: [], moved: [], removed: [record(1)] }, () => undefined);
  expect(told).toEqual(['dropped', 'dropped']);
});

test('the copy in the log of the lowest current member is kept', () => {
  const at = (slot: number): LogRecord =>
    ({
      log: logId(9, 1),
      lamport: 5,
      currentWrites: 1,
      container: { log: logId(slot, 1) },
    }) as unknown as LogRecord;
  const writeIn = (record: LogRecord): RecordWrite => ({ record, valueLength: 1 }) as RecordWrite;
  /** Which of two copies must be kept, if the first is the current one. */
  const kept = (first: number, second: number, members: readonly number[]): number[] => {
    const copies = [at(first), at(second)];
    let current = copies[0]!;
    const sink = {
      isCurrent: ({ record }: RecordWrite) => record === current,
      currentCopy: () => current,
      moved: (_: LogRecord, to: LogRecord) => (current = to),
      isTombstoneRemovable: () => true,
    } as unknown as RecordSink;
    const collector = new Collector({
      sink,
      isStable: () => false,
      unsent: new UnsentKeys(sink, () => true),
      isMember: (log) => members.includes(slotOf(log)),
      layout: defaultLayout,
    });
    const indices = [1, 0].filter((i) => collector.mustKeep(writeIn(copies[i]!)));
    return indices.map((i) => [first, second][i]!);
  };
  expect(kept(1, 2, [1, 2])).toEqual([1]);
  expect(kept(2, 1, [1, 2])).toEqual([1]);
  // The log of slot 1 was removed, so the other copy is kept, whichever was the current one. When both were
  // kept the removed log could never be retired.
  expect(kept(1, 2, [2])).toEqual([2]);
  expect(kept(2, 1, [2])).toEqual([2]);
});
