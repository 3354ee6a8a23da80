import { expect, test } from '@jest/globals';
import { Keyspace } from '../keyspace/keyspace.ts';
import { del, put, random, recordIn, TestClock } from '../keyspace/testing/records.ts';
import { logId, type Write } from '../../replication/types.ts';
import { RevisionOrder } from './revision-order.ts';

/** More than a scan visits in two steps. */
const KEYS = 1_200;

function fixture() {
  const clock = new TestClock();
  const keyspace = new Keyspace({ clock });
  const rand = random(5);
  let lamport = 0;
  const commit = (writes: Write[]): void => {
    keyspace.sink.applyRecord(
      recordIn(keyspace, ++lamport, logId(1, 7), writes),
      keyspace.appliedRevision + 1,
    );
    keyspace.sink.durable(keyspace.appliedRevision);
  };
  const change = (): void => {
    const keys = new Set(Array.from({ length: 1 + rand(60) }, () => `k${rand(KEYS)}`));
    commit([...keys].map((key) => (rand(8) === 0 ? del(key) : put(key, `${lamport}`))));
  };
  const compact = (): void => {
    keyspace.sink.compacted(keyspace.visibleRevision);
    clock.run();
  };
  for (let i = 0; i < 100; i++) change();
  const { kvs } = keyspace.range({ range: { start: '\0', end: '\0' }, limit: 0, countOnly: false });
  const expected = kvs.toSorted((a, b) => a.modRevision - b.modRevision);
  return { keyspace, commit, change, compact, expected };
}

const lines = (kvs: Iterable<{ key: string; modRevision: number } | undefined>): string =>
  [...kvs].flatMap((kv) => (kv === undefined ? [] : `${kv.modRevision} ${kv.key}`)).join('\n');

test.each([37, 500, 'all', KEYS + 1] as const)(
  'keys are listed by revision while they are changed and compacted, in batches of %s',
  (batch) => {
    const { keyspace, change, compact, expected } = fixture();
    const order = new RevisionOrder(keyspace.compactor.openView(), batch === 'all' ? expected.length : batch);
    function* disturbed() {
      for (const kv of order.list()) {
        if (kv === undefined) {
          change();
          compact();
        }
        yield kv;
      }
    }
    expect(lines(disturbed())).toBe(lines(expected));
    expect(lines(disturbed())).toBe(lines(expected));
  },
);

test('an open view does not keep deleted keys in the quota, and still lists them', () => {
  const { keyspace, commit, compact, expected } = fixture();
  const order = new RevisionOrder(keyspace.compactor.openView(), 500);
  commit(expected.map(({ key }) => del(key)));
  compact();
  expect(keyspace.bytes).toBe(0);
  expect(lines(order.list())).toBe(lines(expected));
});
