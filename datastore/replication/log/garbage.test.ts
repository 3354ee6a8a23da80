import { beforeEach, describe, expect, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { Storage } from '../../disk/tables/storage.ts';
import { Collector, type CollectorPorts } from '../gc/collector.ts';
import { LogDoc } from './log-doc.ts';
import { newRecord } from '../testing.ts';
import { logId, type LogRecord } from '../types.ts';
import type { SegmentPrefix } from './segment.ts';

const log = logId(1, 4242);
const storage = new Storage();
const SEGMENT = 64;
let doc: LogDoc;
let lamport = 0;

/** Appends a full segment of live records. */
function segment(valueBytes = 1): LogRecord[] {
  const records = Array.from({ length: SEGMENT }, (_, i) =>
    newRecord(storage, { lamport: ++lamport, log }, [
      { space: 0, key: `k${i}`, value: Buffer.alloc(valueBytes), lease: 0n },
    ]),
  );
  doc.write(records, [], lamport);
  for (const record of records) record.countCurrent(record.writes[0]!, 1);
  return records;
}
const supersede = (records: readonly LogRecord[]): void => {
  for (const record of records) if (record.currentWrites > 0) record.countCurrent(record.writes[0]!, -1);
};
const numbers = (prefixes: readonly SegmentPrefix[]): (readonly [number, number])[] =>
  prefixes.map(({ segment: { number }, count }) => [number, count]);
const COST = (): number => doc.segments.get(0)!.records[0]!.cost;

beforeEach(() => {
  doc = new LogDoc(log, storage, {
    segmentRecords: SEGMENT,
    segmentBytes: 1_000_000,
    groupSegments: 8,
    pieceRecords: 16,
    pieceBytes: 1_000,
  });
  doc.takeOwnership();
});

describe('the owner of a log rewrites', () => {
  test('nothing until two thirds are garbage while it grows fast, and the rest little by little afterwards', () => {
    const segments = [1, 2, 3, 4, 5, 6].map(() => segment(10_000));
    for (const records of segments) supersede(records.slice(0, 42));
    expect(doc.garbage.due).toBe(false);
    for (let second = 0; second < 3; second++) doc.garbage.tick();
    expect(doc.garbage.take(Infinity, Infinity)).toHaveLength(1);
    for (let second = 3; second < limits.busy_ticks; second++) doc.garbage.tick();
    expect(doc.garbage.take(Infinity, Infinity)).toHaveLength(5);
  });

  test('nothing until more than a third is garbage', () => {
    const records = segment();
    supersede(records.slice(0, 21));
    expect([doc.garbage.due, doc.garbage.take(Infinity, Infinity)]).toEqual([false, []]);
    supersede(records.slice(21, 22));
    expect(doc.garbage.due).toBe(true);
  });

  test('only garbage, without copies, if records are superseded in the order of their age', () => {
    supersede(segment().slice(0, 30));
    expect(numbers(doc.garbage.take(Infinity, Infinity))).toEqual([[0, 30]]);
  });

  test('a whole segment if only a few records would be left', () => {
    supersede(segment().slice(0, 50));
    expect(numbers(doc.garbage.take(Infinity, Infinity))).toEqual([[0, SEGMENT]]);
  });

  test('no more than the given number of records and cost of copies', () => {
    const records = segment();
    supersede(records.filter((_, i) => i % 2 === 0));
    // the tenth is live and need not be copied yet
    expect(numbers(doc.garbage.take(Infinity, 10))).toEqual([[0, 9]]);
    expect(numbers(doc.garbage.take(3 * COST(), 100))).toEqual([[0, 5]]);
    expect(numbers(doc.garbage.take(1, 100))).toEqual([[0, 1]]);
  });

  test('live records at the beginning if no garbage is among them', () => {
    supersede(segment().slice(24));
    expect(numbers(doc.garbage.take(Infinity, 16))).toEqual([[0, 16]]);
  });

  test('segments with the largest share of garbage first, and keeps account of the rest', () => {
    const [first, second, third] = [segment(), segment(), segment()];
    supersede(first.slice(0, 40));
    supersede(second);
    supersede(third.slice(0, 20));
    const prefixes = doc.garbage.take(Infinity, Infinity);
    expect(numbers(prefixes)).toEqual([
      [1, SEGMENT],
      [0, 40],
    ]);
    doc.write([], prefixes, lamport);
    expect(
      [...doc.segments.values()].map(({ records, cost, liveCost }) => [
        records.length,
        Math.round((liveCost / cost) * records.length),
      ]),
    ).toEqual([
      [24, 24],
      [SEGMENT, 44],
    ]);
    expect(doc.garbage.due).toBe(false); // 20 of 88
    supersede(third.slice(20, 30));
    expect(numbers(doc.garbage.take(Infinity, Infinity))).toEqual([[2, 30]]);
  });
});

describe('a large log whose records are superseded in no particular order', () => {
  /** Half of each segment becomes garbage, in many more ticks than the log waits. */
  function shrink(): void {
    const records = Array.from({ length: 4 }, () => segment(8_000)).flat();
    for (let i = 0; i < records.length; i += 2) {
      doc.garbage.tick();
      supersede([records[i]!]);
      expect(doc.garbage.due).toBe(false);
    }
  }

  test('copies nothing until it has stopped shrinking', () => {
    shrink();
    for (let i = 0; i <= limits.shrinking_ticks; i++) doc.garbage.tick();
    expect(doc.garbage.due).toBe(true);
  });

  test('is not copied for the sake of a few deletions either, such as those of expired leases', () => {
    shrink();
    for (const each of doc.segments.values()) {
      each.tombstones = 1;
      supersede(each.records.slice(0, 8));
    }
    const collector = new Collector({ sink: { isCurrent: () => true } } as unknown as CollectorPorts);
    collector.findRemovableTombstones(doc);
    expect(collector.hasWork(doc)).toBe(false);
  });

  test('is rewritten where only deletions would be copied, which may be waiting for that', () => {
    shrink();
    const deletions = Array.from({ length: SEGMENT }, (_, i) =>
      newRecord(storage, { lamport: ++lamport, log }, [{ space: 0, key: `d${i}`, value: null, lease: 0n }]),
    );
    doc.write(deletions, [], lamport);
    for (const record of deletions.slice(0, SEGMENT / 4)) record.countCurrent(record.writes[0]!, 1);
    const ports = { sink: { isCurrent: () => true }, isStable: () => false, unsent: { has: () => false } };
    const collector = new Collector(ports as unknown as CollectorPorts);
    collector.findRemovableTombstones(doc, doc.segments.size);
    expect([doc.garbage.isShrinking, doc.garbage.due, collector.hasWork(doc)]).toEqual([true, false, true]);
  });

  test('does not grow beyond the size that it could have before', () => {
    shrink();
    for (let i = 0; i < 3; i++) supersede(segment(8_000).slice(1));
    expect(doc.garbage.due).toBe(true);
  });
});
