/**
 * What a hollow document writes and serves, as an ordinary Yjs document sees it: that of an earlier release.
 */
import { expect, test } from '@jest/globals';
import * as Y from 'yjs';
import { Storage } from '../../disk/tables/storage.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import { logId, Space } from '../types.ts';
import { LogDoc, ROOT } from './log-doc.ts';
import type { LogUpdate } from './log-update.ts';
import { RecordWriter } from './record.ts';
import { defaultLayout } from './segment.ts';

const log = logId(1, 7);
const layout = { ...defaultLayout, segmentRecords: 25, groupSegments: 3 };
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

/** An owner that appends records, and removes segments or their beginnings. */
function writeLog(seed: number): { owner: LogDoc; updates: LogUpdate[]; expected: string[] } {
  const random = new SimRandom(seed);
  const storage = new Storage();
  const owner = new LogDoc(log, storage, layout);
  owner.takeOwnership();
  const expected = new Set<string>();
  let lamport = 0;
  const updates = Array.from({ length: 250 }, () => {
    const records = Array.from({ length: random.below(5) }, () => {
      const write = { space: Space.client, key: 'key', value: random.bytes(random.below(20)), lease: 0n };
      return storage.addRecord(new RecordWriter().encode({ log, lamport: ++lamport }, 0, new Map(), [write]));
    });
    const sealed = [...owner.segments.values()].filter((segment) => segment.sealed);
    const remove = (sealed.length > 0 && random.chance(0.1) ? [random.pick(sealed)] : []).map((segment) => ({
      segment,
      count: random.chance(0.5) ? segment.length : 1 + random.below(segment.length),
    }));
    for (const { bytes } of records) expected.add(hex(bytes));
    for (const { segment, count } of remove)
      for (const { bytes } of segment.first(count)) expected.delete(hex(bytes));
    return owner.write(records, remove, lamport);
  });
  return { owner, updates, expected: [...expected] };
}

function plainDocument(updates: readonly LogUpdate[]): Y.Doc {
  const doc = new Y.Doc();
  for (const { update } of updates) Y.applyUpdate(doc, update);
  return doc;
}

function recordsOf(doc: Y.Doc): string[] {
  expect([doc.store.pendingStructs, doc.store.pendingDs]).toEqual([null, null]);
  return [...doc.getMap<Y.Map<unknown>>(ROOT).values()]
    .flatMap((group) => [...group.entries()])
    .sort(([a], [b]) => (Number(a) || 0) - (Number(b) || 0))
    .flatMap(([, segment]) => (segment instanceof Y.Array ? (segment.toArray() as Uint8Array[]) : []))
    .map(hex);
}

test.each([1, 2])('the updates of the owner give a plain document its records (seed %d)', (seed) => {
  const { updates, expected } = writeLog(seed);
  expect(expected.length).toBeGreaterThan(50);
  expect(recordsOf(plainDocument(updates))).toEqual(expected);
});

test.each([0, 30, 90])(
  'a plain document with %d %% of a log gets the rest from any hollow one',
  (percent) => {
    const { owner, updates, expected } = writeLog(3);
    const follower = new LogDoc(log, new Storage(), layout);
    for (const update of updates) follower.apply(update);
    for (const source of [owner, follower]) {
      const doc = plainDocument(updates.slice(0, (updates.length * percent) / 100));
      const walk = source.walk(Y.getState(doc.store, source.client));
      while (!walk.atEnd) {
        const { update } = walk.next(500);
        if (update !== null) Y.applyUpdate(doc, update);
      }
      Y.applyUpdate(doc, walk.deletions());
      expect(recordsOf(doc)).toEqual(expected);
      expect(Y.getState(doc.store, source.client)).toBe(owner.clock);
    }
  },
);

test('Yjs joins the hollow records of a segment into one struct', () => {
  const { owner, updates } = writeLog(4);
  const follower = new LogDoc(log, new Storage(), layout);
  for (const update of updates) follower.apply(update);
  // A marker, which a transaction without records sets, divides a run.
  const markers = updates.filter(({ lamport }, i) => lamport === (updates[i - 1]?.lamport ?? 0)).length;
  const segments = Math.ceil(owner.lamport / layout.segmentRecords);
  for (const { structs } of [owner, follower]) expect(structs).toBeLessThan(3 * segments + 2 * markers);
  expect(3 * segments + 2 * markers).toBeLessThan(owner.lamport / 2);
});
