/** The return of a replica with many unseen writes has no step whose work grows with their number. */
import { afterEach, expect, jest, test } from '@jest/globals';
import { Writer } from '../base/bytes.ts';
import { largestTableDuring } from '../testing/largest-table.ts';
import { put, SalvageCluster } from '../testing/salvage-cluster.ts';
import { A, cluster, rounds, SmallMember, X } from '../testing/small-cluster.ts';

afterEach(() => void jest.restoreAllMocks());

const COUNT = 3_000;

async function withUnseenWrites(): Promise<[SmallMember, SmallMember]> {
  const [a, x] = (await cluster(A, X)) as [SmallMember, SmallMember];
  for (let i = 0; i < COUNT; i++) x.replica.commit([put(`k${i}`, '')]);
  await x.clock.settle();
  return [a, x];
}

test('no Map holds all keys that are salvaged', async () => {
  const stores = new SalvageCluster();
  await stores.start();
  const writes = Array.from({ length: 5_000 }, (_, i) => put(`/unseen/${i}`, ''));
  await stores.wait(stores.stores[2]!.replica.commit(writes).durable);
  await stores.evict();
  await stores.joinAgain();
  const isKey = (key: unknown): boolean => typeof key === 'string' && key.startsWith('/unseen/');
  expect(await largestTableDuring(async () => void (await stores.salvage()), isKey)).toBeLessThan(4_500);
  expect(stores.stores[2]!.keyspace.get('/unseen/4999')).not.toBeNull();
});

test('no Map holds all records of a sync batch', async () => {
  const [a, x] = await withUnseenWrites();
  const isRecord = (key: unknown): boolean => typeof key === 'object' && key !== null && 'writes' in key;
  expect(await largestTableDuring(async () => void (await a.pull(x)), isRecord)).toBeLessThan(COUNT / 2);
  expect(a.sink.state()).toBe(x.sink.state());
});

test('no Map holds all copies of an adopted log', async () => {
  const [a, x] = await withUnseenWrites();
  await a.pull(x);
  await a.learn({ number: 2, logs: [A], removed: [X] });
  const isCounter = (key: unknown): boolean => typeof key === 'number';
  expect(await largestTableDuring(() => rounds([a], 6), isCounter)).toBeLessThan(COUNT / 2);
  expect(a.replica.logs.docs.get(A)!.copies.get(X)!.size).toBe(COUNT);
});

test('the revisions of a sync batch are encoded in steps', async () => {
  const [a, x] = await withUnseenWrites();
  const { varuint } = Writer.prototype;
  // The clock is read between two steps.
  let [inStep, inStepMax] = [0, 0];
  jest.spyOn(a.clock, 'monotonicMs').mockImplementation(() => (inStep = 0));
  jest.spyOn(Writer.prototype, 'varuint').mockImplementation(function (this: Writer, value) {
    inStepMax = Math.max(inStepMax, ++inStep);
    return varuint.call(this, value);
  });
  await a.pull(x);
  expect(inStepMax).toBeLessThan(COUNT / 2);
  expect(new SmallMember(A, a.journal.durable).sink.state()).toBe(x.sink.state());
});
