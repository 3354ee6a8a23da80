import { describe, expect, test } from '@jest/globals';
import { answerWith, errNoSpace, errUnavailable } from '../../base/errors.ts';
import { Keyspace } from '../keyspace/keyspace.ts';
import { put, recordIn, TestClock } from '../keyspace/testing/records.ts';
import { LocalKv, ForeignRevisionError } from './local-kv.ts';
import { sequential, striding, TestCommitter } from './testing/committer.ts';
import { compare, deleteRequest, op, putRequest, rangeRequest, txnRequest } from './testing/requests.ts';
import type { KvOptions, RevisionPolicy } from './types.ts';

function make(options: Partial<KvOptions> = {}, policy: RevisionPolicy = sequential) {
  const clock = new TestClock();
  const keyspace = new Keyspace({ clock });
  const committer = new TestCommitter(keyspace);
  const kv = new LocalKv(keyspace, committer, policy, { leaseExists: () => false, ...options });
  return { clock, keyspace, committer, kv };
}
const settled = async (promise: Promise<unknown>): Promise<boolean> => {
  let done = false;
  void promise.then(
    () => (done = true),
    () => (done = true),
  );
  for (let turn = 0; turn < 10; turn++) await Promise.resolve();
  return done;
};

describe('durability', () => {
  test('a write is acknowledged and readable only when it is durable', async () => {
    const { kv, committer } = make();
    committer.autoFlush = false;
    const written = kv.put(putRequest('a', '1'));
    expect(await settled(written)).toBe(false);
    expect(kv.range(rangeRequest('a'))).toMatchObject({ count: 0, revision: 1 });
    expect(() => kv.range(rangeRequest('a', undefined, { revision: 2 }))).toThrow('future revision');
    committer.flush();
    expect(await written).toEqual({ type: 'put', revision: 2, prevKv: null });
    expect(kv.range(rangeRequest('a'))).toMatchObject({ count: 1, revision: 2 });
  });

  test('a response that depends on a write waits until the write is durable', async () => {
    const { kv, committer } = make();
    committer.autoFlush = false;
    void kv.put(putRequest('a', '1'));
    const failed = kv.txn(txnRequest([compare('a', 'version', 'equal', 0)], [op.put('a', '2')]));
    const refused = kv.put(putRequest('b', '', { ignoreValue: true }));
    const nothing = kv.deleteRange(deleteRequest('b'));
    const reading = kv.txn(txnRequest([], [op.range('a')]));
    expect(await settled(failed)).toBe(false);
    expect(await settled(refused)).toBe(false);
    expect(await settled(nothing)).toBe(false);
    expect(await reading).toMatchObject({ revision: 1, responses: [{ count: 0 }] });
    committer.flush();
    expect(await failed).toMatchObject({ succeeded: false, revision: 2 });
    await expect(refused).rejects.toThrow('key not found');
    expect(await nothing).toMatchObject({ deleted: 0, revision: 2 });
  });

  test('a refused transaction changes nothing', async () => {
    const { kv } = make();
    await expect(kv.txn(txnRequest([], [op.put('a', '1'), op.put('b', '', { lease: 5n })]))).rejects.toThrow(
      'requested lease not found',
    );
    expect(kv.range(rangeRequest('\0', '\0'))).toMatchObject({ count: 0, revision: 1 });
  });
});

describe('foreign revisions', () => {
  const foreign = striding((revision) => (revision % 2 === 1 ? 'foreign' : 'own'));

  test('a higher foreign revision raises the current one before the client is answered', async () => {
    const { kv, committer, keyspace } = make({}, foreign);
    committer.autoFlush = false;
    let error: unknown;
    try {
      kv.range(rangeRequest('a', undefined, { revision: 1001 }));
    } catch (e) {
      error = e;
    }
    expect(error).toBeInstanceOf(ForeignRevisionError);
    expect((error as Error).message).toBe('etcdserver: mvcc: required revision has been compacted');
    committer.flush();
    await (error as ForeignRevisionError).answerAfter;
    expect(keyspace.visibleRevision).toBeGreaterThan(1001);
    await expect(kv.compact(1e6 + 1, false)).rejects.toThrow('compacted');
    await expect(kv.txn(txnRequest([], [op.range('a', undefined, { revision: 5 })]))).rejects.toThrow(
      'compacted',
    );
  });

  test('a revision that no replica can have issued yet is refused, even if the response waits', async () => {
    const { kv, committer } = make({}, foreign);
    committer.autoFlush = false;
    committer.advanceAbove = () => Promise.reject(errUnavailable('too high'));
    void kv.put(putRequest('a', '1'));
    const request = txnRequest([], [op.range('a', undefined, { revision: 1001 }), op.put('b', '1')]);
    const refused = kv.txn(request).catch((error: unknown) => error);
    // Until the put is durable. A rejection that nobody handles would end the process.
    await new Promise((resolve) => setImmediate(resolve));
    committer.flush();
    const error = await refused;
    const answer = await new Promise((resolve) => answerWith(error, resolve));
    expect(answer).toMatchObject({ message: 'etcdserver: too high' });
  });

  test('a compare of the mod revision accepts the revision that the write has at its author', async () => {
    for (const [policy, expected] of [
      [foreign, true],
      [sequential, false],
    ] as const) {
      const { kv, keyspace } = make({}, policy);
      keyspace.sink.applyRecord(recordIn(keyspace, 9, 77, [put('a', '1')], new Map(), 7777), 2);
      keyspace.sink.durable(2);
      expect(await kv.txn(txnRequest([compare('a', 'mod', 'equal', 7777)], []))).toMatchObject({
        succeeded: expected,
      });
      expect(await kv.txn(txnRequest([compare('a', 'mod', 'notEqual', 7777)], []))).toMatchObject({
        succeeded: !expected,
      });
      expect(await kv.txn(txnRequest([compare('a', 'mod', 'equal', 2)], []))).toMatchObject({
        succeeded: true,
      });
    }
  });
});

test('evaluation refuses a second write of a key that validation has missed', async () => {
  const { kv } = make();
  await kv.put(putRequest('a', '1'));
  const either = op.txn([compare('a', 'version', 'equal', 1)], [op.put('a', '2')], [op.put('b', '2')]);
  await expect(kv.txn(txnRequest([], [either, op.txn([], [op.delete('a')])]))).rejects.toThrow(
    'duplicate key',
  );
  await expect(kv.txn(txnRequest([], [op.delete('a', '\0'), op.put('a', '2')]))).rejects.toThrow(
    'duplicate key',
  );
  for (const kept of [{ ignoreValue: true }, { ignoreLease: true }]) {
    const ops = [op.delete('a', '\0'), op.put('a', '', kept)];
    await expect(kv.txn(txnRequest([], ops))).rejects.toThrow('duplicate key');
  }
  expect(kv.range(rangeRequest('a'))).toMatchObject({ count: 1, revision: 2 });
  // The same operations succeed if they write different keys.
  expect(await kv.txn(txnRequest([], [either, op.txn([], [op.delete('b')])]))).toMatchObject({ revision: 3 });
  expect(await kv.txn(txnRequest([], [op.delete('b', '\0'), op.put('b', '2')]))).toMatchObject({
    revision: 4,
  });
});

test('local keys are not replicated but share the revision of the transaction', async () => {
  const { kv, committer } = make({ isLocal: (key) => key === 'local' });
  await kv.txn(txnRequest([], [op.put('a', '1'), op.put('local', '2')]));
  expect(committer.records.map((record) => record.writes.map((write) => write.key))).toEqual([['a']]);
  expect(kv.range(rangeRequest('\0', '\0'))).toMatchObject({ count: 2, revision: 2 });
  await kv.put(putRequest('local', '3'));
  expect(await kv.deleteRange(deleteRequest('\0', '\0'))).toMatchObject({ deleted: 2, revision: 4 });
  expect(committer.records.map((record) => record.writes.map((write) => write.key))).toEqual([['a'], ['a']]);
});

test('when space is short, puts are refused; deletions and reads are not', async () => {
  const { kv } = make({
    checkWritable: (bytes) => {
      if (bytes > 0) throw errNoSpace();
    },
  });
  await expect(kv.put(putRequest('a', '1'))).rejects.toThrow('database space exceeded');
  await expect(kv.txn(txnRequest([], [], [op.put('a', '1')]))).rejects.toThrow('database space exceeded');
  expect(await kv.txn(txnRequest([], [op.delete('a')]))).toMatchObject({ succeeded: true });
  expect(await kv.deleteRange(deleteRequest('a'))).toMatchObject({ deleted: 0 });
});

test('a physical compaction is acknowledged when memory has been freed', async () => {
  const { kv, clock } = make();
  for (let i = 0; i < 5; i++) await kv.put(putRequest('a', String(i)));
  const physical = kv.compact(4, true);
  expect(await settled(physical)).toBe(false);
  clock.run();
  expect(await physical).toEqual({ revision: 6 });
  await expect(kv.compact(4, false)).rejects.toThrow('compacted');
  await expect(kv.compact(7, false)).rejects.toThrow('future');
});

test('keysOnly with a sort by value keeps the lease, as in etcd', async () => {
  const { kv } = make({ leaseExists: () => true });
  await kv.put(putRequest('a', '1', { lease: 3n }));
  const byKey = kv.range(rangeRequest('a', undefined, { keysOnly: true }));
  const byValue = kv.range(rangeRequest('a', undefined, { keysOnly: true, sortTarget: 4 }));
  expect(byKey.keysOnly).toBe(true);
  expect([byValue.keysOnly, byValue.kvs[0]!.lease, byValue.kvs[0]!.value.length]).toEqual([false, 3n, 0]);
});

test('the values that a transaction keeps count against the quota, since they are stored again', async () => {
  const { kv } = make({
    checkWritable: (bytes) => {
      if (bytes > 1_500) throw errNoSpace();
    },
  });
  for (const key of ['a', 'b']) await kv.put(putRequest(key, 'v'.repeat(1_000)));
  const keep = (key: string) => op.put(key, '', { ignoreValue: true });
  await expect(kv.txn(txnRequest([], [keep('a'), op.txn([], [keep('b')])]))).rejects.toThrow(
    'space exceeded',
  );
  expect(await kv.txn(txnRequest([], [keep('a')], [keep('b')]))).toMatchObject({ succeeded: true });
});
