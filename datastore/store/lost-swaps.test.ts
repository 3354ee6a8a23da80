/** Two conditional writes of one version of a plain key that have both succeeded. */
import { expect, test } from '@jest/globals';
import { markConditional } from '../kv/keyspace/conditional-writes.ts';
import { decodeCreation, decodeReplaced, encodeCreation } from '../merge/merge-metadata.ts';
import { logId } from '../replication/types.ts';
import { twoStores } from '../testing/two-stores.ts';
import { compare, op, txnRequest } from '../kv/txn/testing/requests.ts';

const ifExists = (key) => [compare(key, 'version', 'greater', 0)];
const swap = (key, value) => txnRequest(ifExists(key), [op.put(key, value)]);
const create = (key, value) => txnRequest([compare(key, 'create', 'equal', 0)], [op.put(key, value)]);
const take = (key) => txnRequest(ifExists(key), [op.delete(key)]);
const put = (key, value) => txnRequest([], [op.put(key, value)]);
const swapInRange = (key, value) =>
  txnRequest(
    [compare('a', 'version', 'greater', 0, { range: { start: 'a', end: 'z' } })],
    [op.put(key, value)],
  );

async function race(first, second) {
  const stores = await twoStores();
  const { a, b, wait, pull } = stores;
  for (const key of ['key', 'other', '/registry/key']) await wait(a.kv.txn(put(key, '0')));
  await pull(b, a);
  expect((await wait(a.kv.txn(first))).succeeded).toBe(true);
  expect((await wait(b.kv.txn(second))).succeeded).toBe(true);
  await pull(b, a);
  await pull(a, b);
  return stores;
}

test.each([
  ['two increments', swap('key', '1'), swap('key', '1')],
  ['two creations', create('leader', 'a'), create('leader', 'b')],
  ['an update and a deletion', swap('key', '1'), take('key')],
  ['two deletions', take('key'), take('key')],
  ['a compare of a range', swapInRange('key', '1'), swap('key', '2')],
])('both replicas raise the alarm, count and list it: %s', async (_name, first, second) => {
  const { a, b } = await race(first, second);
  for (const store of [a, b]) {
    expect(store.raisedAlarms).toEqual(['lostCompareAndSwap']);
    expect(store.problems.join()).toContain('must all use the same replica');
    expect(store.conflicts.lostSwaps).toBe(1);
    expect(store.conflicts.entries.filter(({ space }) => space === 'client')).toMatchObject([
      { compareAndSwap: true },
    ]);
  }
});

test.each([
  ['plain puts', put('key', '1'), put('key', '2')],
  ['a plain put and a conditional one', put('key', '1'), swap('key', '2')],
  ['compares of another key', ...['1', '2'].map((v) => txnRequest(ifExists('other'), [op.put('key', v)]))],
  ['different keys', swap('key', '1'), swap('other', '1')],
  ["Kubernetes' keys", swap('/registry/key', '1'), swap('/registry/key', '2')],
])('no alarm for %s', async (_name, first, second) => {
  const { a, b } = await race(first, second);
  expect([a, b].map((store) => [store.raisedAlarms, store.conflicts.lostSwaps])).toEqual([
    [[], 0],
    [[], 0],
  ]);
});

test('swaps that follow each other at changing replicas raise no alarm', async () => {
  const { a, b, wait, pull } = await race(swap('key', '1'), swap('other', '1'));
  await wait(b.kv.txn(swap('key', '2')));
  await pull(a, b);
  expect([a.conflicts.lostSwaps, b.conflicts.lostSwaps]).toEqual([0, 0]);
});

test('the mark does not change what the readers of earlier releases find in the metadata', () => {
  const own = { lamport: 900, log: logId(1, 7) };
  const created = { lamport: 300, log: logId(2, 0x01010101) };
  expect(decodeCreation(markConditional(null), own)).toEqual(own);
  expect(decodeCreation(markConditional(encodeCreation(created)), own)).toEqual(created);
  const known = markConditional(encodeCreation(null));
  expect([...known]).toEqual([5, 0, 1]);
  expect(decodeCreation(known, own)).toEqual(decodeCreation(encodeCreation(null), own));
  expect(decodeReplaced(known, own)).toEqual([]);
});
