/** A key may have megabytes, and finding it takes time in proportion. */
import { expect, jest, test } from '@jest/globals';
import { logId } from '../../replication/types.ts';
import { KeyOrder } from '../../disk/tables/key-order.ts';
import { Keyspace } from './keyspace.ts';
import { del, put, recordIn, TestClock } from './testing/records.ts';

const LOG = logId(1, 7);
const KEYS = Array.from({ length: 20 }, (_, i) => String(i).padStart(20_000, 'k'));

/** The keys are put at revision 2, and five of them are deleted at 3. That is not visible yet. */
function withLongKeys() {
  const clock = new TestClock();
  const keyspace = new Keyspace({ clock });
  const writes = [KEYS.map((key) => put(key, 'v')), KEYS.slice(0, 5).map(del)];
  for (const [i, each] of writes.entries())
    keyspace.sink.applyRecord(recordIn(keyspace, i + 1, LOG, each, new Map([[LOG, i]])), i + 2);
  return { clock, keyspace };
}

test('the changes of long keys are published, read and counted without looking for the keys', () => {
  const { keyspace } = withLongKeys();
  const get = jest.spyOn(KeyOrder.prototype, 'find');
  keyspace.onVisible(() => {});
  keyspace.sink.durable(3);
  expect([...keyspace.changes(3)].map(({ prev }) => prev?.modRevision)).toEqual([2, 2, 2, 2, 2]);
  expect(keyspace.range({ range: { start: 'k', end: 'l' }, limit: 0, countOnly: true }, 2).count).toBe(20);
  expect(get.mock.calls.length).toBe(0);
  get.mockRestore();
});

test('a compaction does not look for the keys', () => {
  const { clock, keyspace } = withLongKeys();
  keyspace.sink.durable(3);
  const searches = (['find', 'remove', 'setExists'] as const).map((name) =>
    jest.spyOn(KeyOrder.prototype, name),
  );
  keyspace.sink.compacted(3);
  clock.run();
  expect(searches.map(({ mock }) => mock.calls.length)).toEqual([0, 0, 0]);
  expect(keyspace.get(KEYS[0]!, 2)).toBeNull();
});
