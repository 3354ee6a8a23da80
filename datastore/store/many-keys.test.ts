/** A request looks at a limited number of keys or leases in one turn, also if the keys are deleted. */
import { afterEach, describe, expect, jest, test } from '@jest/globals';
import { limits } from '../base/limits.ts';
import { KeyEntry } from '../disk/tables/key-entry.ts';
import { Space } from '../replication/types.ts';
import { twoStores } from '../testing/two-stores.ts';
import {
  compare,
  deleteRequest,
  op,
  putRequest,
  rangeRequest,
  txnRequest,
} from '../kv/txn/testing/requests.ts';
import { logicalDigest } from './hash.ts';

const COUNT = 16_000;
const IN_ONE_TURN_MAX = 2.5 * limits.range_keys_at_once;
const keyOf = (i: number): string => `k${String(i).padStart(6, '0')}`;

afterEach(() => void jest.restoreAllMocks());

async function start() {
  const { a, wait, work } = await twoStores();
  const value = new Uint8Array(1);
  const writes = Array.from({ length: COUNT }, (_, i) => ({
    space: Space.client,
    key: keyOf(i),
    value,
    lease: 0n,
  }));
  const { revision, durable } = a.replica.commit(writes);
  await wait(durable);
  /** Each call takes so long that a time slice ends after its first step. */
  const countWork = (): void => {
    work.ms += 0.1;
    work.inTurnMax = Math.max(work.inTurnMax, ++work.inTurn);
  };
  const countKeys = (): void => {
    const { at } = KeyEntry.prototype;
    jest.spyOn(KeyEntry.prototype, 'at').mockImplementation(function (this: KeyEntry, asked) {
      countWork();
      return at.call(this, asked);
    });
  };
  return { a, wait, work, revision, countKeys };
}

describe('after the deletion of many keys', () => {
  test.each([
    ['a count', { countOnly: true }],
    ['a page of a list', { limit: 500 }],
  ])('%s at the revision before it is read in steps', async (_name, more) => {
    const { a, wait, work, revision, countKeys } = await start();
    await wait(a.kv.deleteRange(deleteRequest('k', 'l')));
    countKeys();
    const reading = Promise.resolve(a.kv.read(rangeRequest('k', 'l', { revision, ...more })));
    expect((await wait(reading)).count).toBe(COUNT);
    expect(work.inTurnMax).toBeLessThan(IN_ONE_TURN_MAX);
  });

  test('a count at a later revision does not go through all of them', async () => {
    const { a, wait, work, countKeys } = await start();
    const { revision } = await wait(a.kv.deleteRange(deleteRequest('k', 'l')));
    await wait(a.kv.put(putRequest('x', '1')));
    countKeys();
    expect(a.kv.range(rangeRequest('k', 'l', { revision, countOnly: true })).count).toBe(0);
    expect(work.inTurnMax).toBeLessThan(10);
  });

  test('the hash passes over them in steps, and includes the keys behind them', async () => {
    const { a, wait, work, countKeys } = await start();
    await wait(a.kv.deleteRange(deleteRequest('k', 'l')));
    const clock = { soon: (fn: () => void) => void setImmediate(() => ((work.inTurn = 0), fn())) };
    const isLocal = (key: string): boolean => key === 'compact_rev_key';
    const digest = () => logicalDigest(clock, a.keyspace, a.keyspace.visibleRevision, isLocal);
    countKeys();
    expect(await digest()).toBe(0);
    await wait(a.kv.put(putRequest('x', '1')));
    expect(await digest()).not.toBe(0);
    expect(work.inTurnMax).toBeLessThan(IN_ONE_TURN_MAX);
  });
});

test('the failing compares of nested transactions are evaluated in steps', async () => {
  const { a, wait, work, countKeys } = await start();
  const failing = compare('k', 'version', 'equal', 7, { range: { start: 'k', end: keyOf(500) } });
  const nested = Array.from({ length: 40 }, () => op.txn([failing], []));
  countKeys();
  await wait(a.kv.txn(txnRequest([], nested)));
  expect(work.inTurnMax).toBeLessThan(IN_ONE_TURN_MAX);
});
