import { afterEach, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { nodeClock } from '../../host/node-clock.ts';
import { slicesOf } from '../../host/time-slices.ts';
import { Keyspace } from '../keyspace/keyspace.ts';
import { LocalKv } from './local-kv.ts';
import { sequential, TestCommitter } from './testing/committer.ts';
import { compare, deleteRequest, op, putRequest, rangeRequest, txnRequest } from './testing/requests.ts';
import type { RangeRequest } from './types.ts';

const COUNT = 12_000;
const keyspace = new Keyspace({ clock: nodeClock });
const committer = new TestCommitter(keyspace);
const kv = new LocalKv(keyspace, committer, sequential, {
  leaseExists: () => false,
  slices: slicesOf(nodeClock),
});
const keyOf = (i: number): string => `k${String(i).padStart(6, '0')}`;

afterEach(() => void jest.restoreAllMocks());

beforeAll(async () => {
  for (let i = 0; i < COUNT; i++)
    await kv.put(putRequest(keyOf((i * 7_919) % COUNT), String((i * 31) % 1_000)));
});

describe('a range of many keys', () => {
  const all = (more: Partial<RangeRequest> = {}) => rangeRequest('k', 'l', more);

  test.each<[string, Partial<RangeRequest>]>([
    ['in key order', {}],
    ['with a limit', { limit: 5_000 }],
    ['of keys only, sorted by value', { sortTarget: 4, sortOrder: 2, keysOnly: true }],
    ['sorted by value with a limit', { sortTarget: 4, sortOrder: 1, limit: 7 }],
    ['sorted by revision', { sortTarget: 3, sortOrder: 2 }],
    ['with a filter', { minModRevision: 5_000, maxModRevision: 6_000 }],
    ['at an old revision', { revision: 5_000 }],
    ['counted at an old revision', { revision: 5_000, countOnly: true }],
    ['at an old revision with a limit', { revision: 5_000, limit: 10 }],
  ])('%s: the same as at once, but in slices', async (_name, more) => {
    const read = kv.read(all(more));
    expect(read).toBeInstanceOf(Promise);
    const expected = kv.range(all(more));
    const result = await read;
    expect(result.count).toBe(expected.count);
    expect(result.more).toBe(expected.more);
    expect(result.kvs.map(({ key }) => key)).toEqual(expected.kvs.map(({ key }) => key));
  });

  test('shows one revision, even if that is compacted meanwhile', async () => {
    const before = kv.range(all());
    const { revision } = before;
    const read = kv.read(all());
    await kv.put(putRequest(keyOf(COUNT - 1), 'new'));
    await kv.deleteRange(deleteRequest(keyOf(COUNT - 2)));
    await kv.put(putRequest('k999999', 'new'));
    const compacted = kv.compact(revision + 3, true);
    const result = await read;
    expect(result).toMatchObject({ revision, count: COUNT });
    expect(result.kvs).toEqual(before.kvs);
    expect(Buffer.from(result.kvs.at(-1)!.value).toString()).not.toBe('new');
    await compacted;
    expect(() => kv.range(all({ revision }))).toThrow('compacted');
    expect(keyspace.get(keyOf(COUNT - 2), revision)).toBeNull();
  });
});

describe('a write that visits many keys is evaluated in slices, while other writes wait', () => {
  const fill = async (): Promise<void> => {
    for (let i = 0; i < 6_000; i++) await kv.put(putRequest(`d${String(i).padStart(6, '0')}`, 'v'));
  };
  /** Checks that a put waits for the request, but a read does not. */
  async function whileOthersWait<R>(request: () => Promise<R>): Promise<R> {
    const { revision } = kv.range(rangeRequest('d'));
    const before = committer.steps;
    const requested = request();
    const written = kv.put(putRequest('d999999', 'later'));
    const [result, later] = await Promise.all([requested, written]);
    // A step visits at most some hundred keys.
    expect(committer.steps - before).toBeGreaterThanOrEqual(10);
    expect(later.revision).toBe(revision + 2);
    return result;
  }

  test('DeleteRange', async () => {
    await fill();
    const { revision } = kv.range(rangeRequest('d'));
    const result = await whileOthersWait(() => {
      const deleted = kv.deleteRange(deleteRequest('d', 'e', true));
      expect(kv.range(rangeRequest('d', 'e')).count).toBe(6_000);
      return deleted;
    });
    expect(result).toMatchObject({ deleted: 6_000, revision: revision + 1 });
    const keys = result.prevKvs.map(({ key }) => key);
    expect(keys).toEqual([...keys].sort());
    expect(kv.range(rangeRequest('d', 'e'))).toMatchObject({ count: 1, revision: revision + 2 });
  });

  test('a transaction that deletes a range, and reads what is left of it', async () => {
    await fill();
    const { revision, count } = kv.range(rangeRequest('d', 'e'));
    const { responses } = await whileOthersWait(() =>
      kv.txn(
        txnRequest(
          [compare('d', 'version', 'greater', 0, { range: { start: 'd', end: 'e' } })],
          [op.delete('d0', 'd005'), op.put('d01', 'new'), op.range('d', 'e', { limit: 2 })],
        ),
      ),
    );
    expect(responses).toMatchObject([
      { deleted: 5_000, revision: revision + 1 },
      { revision: revision + 1 },
      { count: count - 5_000 + 1, more: true, kvs: [{ key: 'd005000' }, { key: 'd005001' }] },
    ]);
  });

  test('one that fails changes nothing, and the next write does not wait for ever', async () => {
    const { revision } = kv.range(rangeRequest('d'));
    await expect(kv.txn(txnRequest([], [op.put('k000001', 'x'), op.delete('k', 'l')]))).rejects.toThrow(
      'duplicate key',
    );
    expect(await kv.put(putRequest('d', 'x'))).toMatchObject({ revision: revision + 1 });
  });
});

test('a transaction that only reads shows one revision, even if that is compacted meanwhile', async () => {
  const { revision, count } = kv.range(rangeRequest('k', 'l'));
  const all = op.range('k', 'l', { keysOnly: true });
  const steps = committer.steps;
  const reading = kv.txn(txnRequest([], [all, op.range('k', 'l', { countOnly: true }), op.range('k1')]));
  await kv.put(putRequest('k1', 'new'));
  await kv.compact(revision + 1, true);
  expect(await reading).toMatchObject({ revision, responses: [{ count }, { count }, { count: 0 }] });
  expect(committer.steps).toBe(steps);
  await kv.deleteRange(deleteRequest('k1'));
});

describe('a transaction holds up other writes, so it must be short', () => {
  test('a small request with a huge response is refused, and changes nothing', async () => {
    await kv.put(putRequest('w', 'v'.repeat(1_000_000)));
    const inner = () =>
      op.txn(
        [],
        Array.from({ length: 40 }, () => op.range('w')),
      );
    const request = txnRequest([], [op.put('x', '1'), ...Array.from({ length: 10 }, inner), op.range('w')]);
    await expect(kv.txn(request)).rejects.toThrow('response is too large');
    expect(kv.range(rangeRequest('x')).count).toBe(0);
    const small = Array.from({ length: Math.floor(limits.txn_response_bytes / 1_001_000) }, () =>
      op.range('w'),
    );
    expect((await kv.txn(txnRequest([], small))).responses).toHaveLength(small.length);
  });

  test('one that reads many keys again and again is refused', async () => {
    const filtered = op.range('k', 'l', { minModRevision: 1_000_000 });
    await expect(
      kv.txn(
        txnRequest(
          [],
          Array.from({ length: 100 }, () => filtered),
        ),
      ),
    ).rejects.toThrow('reads too many keys');
    const all = compare('k', 'version', 'greater', 0, { range: { start: 'k', end: 'l' } });
    await expect(
      kv.txn(
        txnRequest(
          Array.from({ length: 100 }, () => all),
          [],
        ),
      ),
    ).rejects.toThrow('reads too many keys');
  });
});

test('a transaction that sorts or compares large values again and again is refused', async () => {
  const value = 'v'.repeat(1_000_000);
  for (let i = 0; i < 8; i++) await kv.put(putRequest(`v${i}`, value + i));
  const sorted = op.range('v', 'w', { sortTarget: 4, sortOrder: 1, limit: 1, keysOnly: true });
  const times = <T>(count: number, item: T): T[] => Array.from({ length: count }, () => item);
  await expect(kv.txn(txnRequest([], times(100, sorted)))).rejects.toThrow('reads too many keys');
  expect((await kv.txn(txnRequest([], [sorted]))).responses).toHaveLength(1);
  const greater = compare('v', 'value', 'greater', 0, {
    value: Buffer.from(value),
    range: { start: 'v', end: 'w' },
  });
  await expect(kv.txn(txnRequest(times(100, greater), []))).rejects.toThrow('reads too many keys');
  expect((await kv.txn(txnRequest([greater], []))).succeeded).toBe(true);
});

const settable: Record<'value_sort_keys' | 'value_sort_bytes' | 'keys_max', number> = limits;

test.each(['value_sort_keys', 'value_sort_bytes'] as const)(
  'a sort by value above %s is refused',
  async (limit) => {
    jest.replaceProperty(settable, limit, 5_000);
    const byValue = { sortTarget: 4, sortOrder: 1, limit: 1 };
    await expect(kv.read(rangeRequest('k', 'l', byValue))).rejects.toThrow('too many values to sort');
    await expect(kv.txn(txnRequest([], [op.range('k', 'l', byValue)]))).rejects.toThrow(
      'too many values to sort',
    );
    expect((await kv.read(rangeRequest('k', keyOf(100), byValue))).count).toBe(100);
    expect((await kv.read(rangeRequest('k', 'l', { ...byValue, sortTarget: 3 }))).kvs).toHaveLength(1);
  },
);

test('with too many keys a new one is refused, but the others can be changed and deleted', async () => {
  jest.replaceProperty(settable, 'keys_max', 100);
  await expect(kv.put(putRequest('new', 'v'))).rejects.toThrow('too many keys');
  await expect(kv.txn(txnRequest([], [op.put('new', 'v')]))).rejects.toThrow('too many keys');
  await kv.put(putRequest(keyOf(1), 'v'));
  expect((await kv.deleteRange(deleteRequest(keyOf(1)))).deleted).toBe(1);
});
