/** What a store keeps in memory after it has no more use for it. */
import { expect, jest, test } from '@jest/globals';
import { Space, type Write } from '../replication/types.ts';
import { twoStores } from '../testing/two-stores.ts';

const write = (key: string, value: Uint8Array | null): Write => ({
  space: Space.client,
  key,
  value,
  lease: 0n,
});

test('an idle replica frees what a compaction has released, a part in each turn', async () => {
  const { a, wait, simulated } = await twoStores(undefined, ['local/']);
  const { storage } = a.keyspace.state;
  // Until the replica is idle.
  const release = a.keyspace.compactor.hold(a.keyspace.appliedRevision);
  const keys = Array.from({ length: 10_000 }, (_, i) => `local/${i}`);
  for (const value of [Uint8Array.of(1), null])
    await wait(a.replica.commitLocal(keys.map((key) => write(key, value))).durable);
  const { revision, durable } = a.replica.commitLocal([write('local/last', Uint8Array.of(1))]);
  await wait(durable);
  await wait(a.replica.compact(revision));
  await simulated.run(2_000);
  expect(storage.records).toBeGreaterThan(20_000);
  const freed: number[] = [];
  const sweep = storage.sweep.bind(storage);
  jest.spyOn(storage, 'sweep').mockImplementation(() => {
    const before = storage.records;
    sweep();
    freed.push(before - storage.records);
  });
  release();
  await simulated.run(2_000);
  expect(storage.records).toBeLessThan(100);
  expect(Math.max(...freed)).toBeLessThan(5_000);
});

const key = '/registry/foos/x';
const object = (spec: object): Buffer =>
  Buffer.from(JSON.stringify({ apiVersion: 'x.io/v1', kind: 'Foo', metadata: { uid: 'u' }, spec }));

test('siblings do not keep the buffers in which they have arrived', async () => {
  const { a, b, wait, pull } = await twoStores();
  for (const [x, { replica }] of [a, b].entries())
    await wait(replica.commit([write(`${x}`, new Uint8Array(200_000)), write(key, object({ x }))]).durable);
  await pull(a, b);
  const { values } = a.keyspace.siblings!.get(key)!.result!;
  expect(values.map((value) => value!.buffer.byteLength - value!.length)).toEqual([0, 0]);
});
