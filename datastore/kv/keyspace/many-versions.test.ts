/** A key has one version for each write since the last compaction. */
import { expect, jest, test } from '@jest/globals';
import { runAtOnce } from '../../host/time-slices.ts';
import { logId } from '../../replication/types.ts';
import { IntColumn } from '../../disk/tables/columns.ts';
import { versionBytes } from '../../disk/tables/version-table.ts';
import { Keyspace } from './keyspace.ts';
import { put, recordIn, TestClock } from './testing/records.ts';

const LOG = logId(1, 7);
const VERSIONS = 40_000;

test.each([1, 10])('a compaction frees the many versions of %i keys in steps', (count) => {
  const clock = new TestClock();
  const keyspace = new Keyspace({ clock });
  const writes = Array.from({ length: count }, (_, i) => put(String(i), 'v'));
  const last = VERSIONS / count + 1;
  const apply = (from: number, to: number): void => {
    for (let at = from; at <= to; at++)
      keyspace.sink.applyRecord(recordIn(keyspace, at, LOG, writes, new Map()), at);
    keyspace.sink.durable(to);
  };
  apply(2, last - 10);
  const view = keyspace.compactor.openView();
  apply(last - 9, last);

  let [before, most] = [keyspace.bytes, 0];
  jest.spyOn(clock, 'monotonicMs').mockImplementation(() => {
    [before, most] = [keyspace.bytes, Math.max(most, before - keyspace.bytes)];
    return 0;
  });
  keyspace.sink.compacted(last);
  clock.run();
  expect(keyspace.bytes).toBe(count * versionBytes(1, 1));
  expect(most / versionBytes(1, 1)).toBeLessThan(VERSIONS / 2);
  const revisions: number[] = [];
  runAtOnce(view.scan(({ modRevision }) => revisions.push(modRevision)));
  expect(revisions).toEqual(Array(count).fill(last - 10));
});

test('reads of old revisions do not walk all versions of a key, which may come and go meanwhile', () => {
  const clock = new TestClock();
  const keyspace = new Keyspace({ clock });
  let last = 1;
  const write = (count: number): void => {
    for (let i = 0; i < count; i++) keyspace.sink.applyLocal([put('k', 'v')], (last += 2));
  };
  const wrongFrom = (from: number): number[] =>
    Array.from({ length: 300 }, (_, i) => from + Math.floor(((last - from) * i) / 299)).filter(
      (at) => keyspace.get('k', at)?.modRevision !== at - 1 + (at % 2),
    );
  write(10_000);
  expect([keyspace.get('k', 2), wrongFrom(3)]).toEqual([null, []]);
  write(1_000);
  expect(wrongFrom(3)).toEqual([]);
  keyspace.sink.compacted(9_001);
  clock.run();
  write(5_000);
  expect([keyspace.get('k', 9_000), wrongFrom(9_001)]).toEqual([null, []]);

  const get = jest.spyOn(IntColumn.prototype, 'get');
  keyspace.get('k', 9_500);
  const cells = get.mock.calls.length;
  get.mockRestore();
  expect(cells).toBeLessThan(2_000);
});
