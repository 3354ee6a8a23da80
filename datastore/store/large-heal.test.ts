/** Many conflicts at once neither hold up writers for their merges, nor stay in memory. */
import { expect, jest, test } from '@jest/globals';
import { limits } from '../base/limits.ts';
import { RestoredMerge } from '../kv/keyspace/merge-summary.ts';
import { Space } from '../replication/types.ts';
import { twoStores } from '../testing/two-stores.ts';
import type { Store } from './store.ts';

const KEYS = Array.from({ length: 300 }, (_, i) => `/registry/foos/${i}`);
const text = 'x'.repeat(500);

function update({ replica }: Store, keys: readonly string[], spec: object): Promise<unknown> {
  const commits = keys.map((key) => {
    const metadata = { name: key, uid: key };
    const object = { apiVersion: 'a.example/v1', kind: 'Foo', metadata, spec: { ...spec, text } };
    const value = Buffer.from(`${JSON.stringify(object)}\n`);
    return replica.commit([{ space: Space.client, key, value, lease: 0n }]).durable;
  });
  return Promise.all(commits);
}

const specsAt = ({ keyspace }: Store): unknown[] =>
  KEYS.map((key) => (JSON.parse(Buffer.from(keyspace.get(key)!.value).toString()) as { spec: unknown }).spec);

/** @param afterMerge gets the number of b's merges so far, each of which takes a millisecond */
async function partitioned(afterMerge: (count: number) => void = () => {}) {
  const stores = await twoStores();
  const { a, b, wait, pull, work } = stores;
  await wait(update(a, KEYS, {}));
  await pull(b, a);
  await wait(Promise.all([update(a, KEYS, { a: 1 }), update(b, KEYS, { b: 1 })]));
  const { merger } = b.keyspace.siblings!;
  const resolve = merger.resolve.bind(merger);
  const merges = { all: 0, whileWritersWait: 0 };
  jest.spyOn(merger, 'resolve').mockImplementation((...args) => {
    work.ms++;
    if (b.replica.writeQueue.closed !== null) merges.whileWritersWait++;
    const count = ++merges.all;
    queueMicrotask(() => afterMerge(count));
    return resolve(...args);
  });
  return { ...stores, merger, merges };
}

test('conflicts are merged once, before writers have to wait', async () => {
  const { a, b, pull, merges } = await partitioned();
  await pull(b, a);
  expect(merges).toEqual({ all: KEYS.length, whileWritersWait: 0 });
  expect(specsAt(b)).toEqual(KEYS.map(() => ({ a: 1, b: 1, text })));
});

test('a key that a client writes after its early merge is merged again', async () => {
  const { a, b, pull, merges } = await partitioned((count) => {
    if (count === 100) void update(b, KEYS.slice(0, 10), { b: 2 });
  });
  await pull(b, a);
  expect(merges).toEqual({ all: KEYS.length + 10, whileWritersWait: 0 });
  expect(specsAt(b)).toEqual(KEYS.map((_, i) => ({ a: 1, b: i < 10 ? 2 : 1, text })));
});

test('early merges are not used if the rules have changed since', async () => {
  const { a, b, pull, merger } = await partitioned((count) => {
    if (count === 100) merger.lastWriterWins = true;
  });
  await pull(b, a);
  expect(specsAt(b)).not.toContainEqual({ a: 1, b: 1, text });
});

test('merged values and trees leave memory, and a later write still merges by field', async () => {
  const { a, b, wait, pull } = await partitioned();
  const { storage } = b.keyspace.state;
  const bytesBefore = storage.memoryBytes;
  await pull(b, a);
  expect(storage.memoryBytes).toBe(bytesBefore);
  const { siblings } = b.keyspace;
  const results = KEYS.map((key) => siblings!.get(key)!.result);
  const decoded = results.filter((result) => !(result instanceof RestoredMerge));
  expect(decoded.length).toBeLessThanOrEqual(limits.decoded_conflicts);
  expect(siblings!.get(KEYS[0]!)!.result).not.toBe(results[0]);
  await wait(Promise.all([update(a, KEYS, { a: 2 }), update(b, KEYS, { a: 1, b: 1, c: 1 })]));
  await pull(b, a);
  expect(specsAt(b)).toEqual(KEYS.map(() => ({ a: 2, b: 1, c: 1, text })));
});
