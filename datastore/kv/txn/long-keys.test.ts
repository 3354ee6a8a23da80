import { describe, expect, test } from '@jest/globals';
import { Keyspace } from '../keyspace/keyspace.ts';
import { TestClock } from '../keyspace/testing/records.ts';
import { LocalKv } from './local-kv.ts';
import { sequential, TestCommitter } from './testing/committer.ts';
import { deleteRequest, op, putRequest, rangeRequest, txnRequest } from './testing/requests.ts';
import { validateTxn } from './validate.ts';

test('the keys of deletions are not compared again for each nested transaction', () => {
  let comparisons = 0;
  const counted = (text: string) => ({ valueOf: () => (comparisons++, text) }) as unknown as string;
  const deletions = [...'cdefghijklmnopqr'].map((key) => op.delete(counted(`${key}0`), counted(`${key}1`)));
  const others = Array.from({ length: 110 }, (_, i) => op.txn([], [op.put(`a${i}`, ''), op.delete(`b${i}`)]));
  validateTxn(txnRequest([], [op.txn([], deletions), ...others]), { ops: 128, keyBytes: 100 });
  expect(comparisons).toBeLessThan(1_000);
});

describe('--max-key-bytes', () => {
  const TOO_LONG =
    /^etcdserver: key is too long: .* "k{40}" has 16001 bytes, and --max-key-bytes allows 16000$/;
  const long = 'k'.repeat(16_001);
  const engineOf = (keyspace: Keyspace, committer: TestCommitter, keyBytes?: number): LocalKv =>
    new LocalKv(keyspace, committer, sequential, { leaseExists: () => false, keyBytes });

  test('a longer key is refused, in any branch of a transaction, and nothing is written', async () => {
    const keyspace = new Keyspace({ clock: new TestClock() });
    const kv = engineOf(keyspace, new TestCommitter(keyspace));
    expect(() => kv.put(putRequest(long, 'v'))).toThrow(TOO_LONG);
    const nested = op.txn([], [], [op.put(long, 'v')]);
    await expect(kv.txn(txnRequest([], [op.put('k', 'v'), nested]))).rejects.toThrow(TOO_LONG);
    await kv.put(putRequest(long.slice(1), 'v'));
    expect(kv.range(rangeRequest('k', 'l')).kvs.map(({ key }) => key.length)).toEqual([16_000]);
  });

  test('a longer key that exists can be read and deleted', async () => {
    const keyspace = new Keyspace({ clock: new TestClock() });
    const committer = new TestCommitter(keyspace);
    await engineOf(keyspace, committer, 20_000).put(putRequest(long, 'v'));
    const kv = engineOf(keyspace, committer);
    expect(kv.range(rangeRequest(long)).count).toBe(1);
    expect((await kv.deleteRange(deleteRequest(long))).deleted).toBe(1);
  });
});
