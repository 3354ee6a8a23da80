/** Merges after a restart, and while merge tables differ. */
import { afterEach, expect, jest, test } from '@jest/globals';
import { defaultMergerOptions } from '../merge/merger.ts';
import { decodeFrame, type Frame } from '../replication/log/frame.ts';
import { configMap, MAP, SalvageCluster } from '../testing/salvage-cluster.ts';
import type { Store } from './store.ts';

const text = 'x'.repeat(40_000);

afterEach(() => void jest.restoreAllMocks());

async function started(): Promise<SalvageCluster> {
  const cluster = new SalvageCluster(2);
  await cluster.start();
  await cluster.write(0, configMap({ text }));
  await cluster.exchange(1, 0, 1);
  return cluster;
}

/** r1 has the higher sibling, and does not know yet that r0 holds it. */
async function withSiblings(): Promise<SalvageCluster> {
  const cluster = await started();
  await cluster.write(0, configMap({ text, a: '1', both: 'a' }));
  await cluster.raiseStamps(1, 4);
  await cluster.write(1, configMap({ text, b: '1', both: 'b' }));
  await cluster.pull(cluster.stores[1]!, cluster.stores[0]!);
  await cluster.pull(cluster.stores[0]!, cluster.stores[1]!);
  return cluster;
}

async function restart(cluster: SalvageCluster, slot: number, merging = defaultMergerOptions) {
  await cluster.wait(cluster.stores[slot]!.maintenance.defragment());
  await cluster.wait(cluster.stores[slot]!.stop());
  cluster.stores[slot] = await cluster.open(slot, { merging });
  await cluster.wait(cluster.stores[slot].resume());
}

/** The types of the events of the object at r0 when it pulls from r1. */
async function eventsOfPull(cluster: SalvageCluster): Promise<string[]> {
  const [r0, r1] = cluster.stores;
  const from = r0!.keyspace.visibleRevision + 1;
  await cluster.pull(r0!, r1!);
  return [...r0!.keyspace.changes(from)].filter(({ kv }) => kv.key === MAP).map(({ type }) => type);
}

test('large siblings from a snapshot are merged for their merge record', async () => {
  const cluster = await withSiblings();
  await restart(cluster, 1);
  await cluster.exchange(3, 0, 1);
  expect(cluster.stores.map(({ keyspace }) => keyspace.siblings!.size)).toEqual([0, 0]);
  expect(cluster.data()).toEqual({ text, a: '1', b: '1', both: 'b' });
  expect(cluster.stores[1]!.conflicts.entries).toHaveLength(1);
});

test('the merge record of large siblings from a snapshot does not wait for those of other keys', async () => {
  const cluster = await started();
  const keys = ['1', '2', '3', '4', '5', '6'].map((name) => MAP + name);
  await cluster.write(0, ...keys.map((key) => ({ ...configMap({ text, a: '1' }), key })));
  await cluster.raiseStamps(1, 10);
  await cluster.write(1, ...keys.map((key) => ({ ...configMap({ text, b: '1' }), key })));
  await cluster.pull(cluster.stores[1]!, cluster.stores[0]!);
  await cluster.pull(cluster.stores[0]!, cluster.stores[1]!);
  await restart(cluster, 1);
  const index = cluster.stores[1]!.keyspace.siblings!;
  // Decoded objects take several times the memory of their values.
  const decodedKeys: number[] = [];
  const finalResult = index.finalResult.bind(index);
  jest.spyOn(index, 'finalResult').mockImplementation((siblings) => {
    decodedKeys.push([...index.values()].filter(({ result }) => result !== null).length);
    return finalResult(siblings);
  });
  await cluster.exchange(5, 0, 1);
  expect([decodedKeys, index.size]).toEqual([keys.map(() => 0), 0]);
});

test.each([
  ['the same', configMap({ text, c: '1' }), ['put']],
  ['another', configMap({ text }, 'new'), ['delete', 'put']],
])('%s object supersedes large siblings from a snapshot', async (_, write, events) => {
  const cluster = await withSiblings();
  await restart(cluster, 0);
  await cluster.write(1, write);
  expect(await eventsOfPull(cluster)).toEqual(events);

  const { modRevision } = cluster.stores[0]!.keyspace.get(MAP)!;
  await cluster.wait(cluster.stores[0]!.stop());
  expect((await cluster.open(0)).keyspace.get(MAP)).toMatchObject({ modRevision });
});

test('a frame that updates a large object with merged siblings is applied at once', async () => {
  const cluster = await withSiblings();
  const frames: Frame[] = [];
  cluster.stores[1]!.replica.outbox.onFrame(({ bytes }) => frames.push(decodeFrame(bytes)));
  await cluster.write(1, configMap({ text, c: '1' }));
  expect(cluster.stores[0]!.keyspace.siblings!.size).toBe(1);
  expect(cluster.stores[0]!.replica.sync.applyFrame(frames[0]!)).toBe('applied');
});

test('a large object that wins while merge tables differ replaces the visible one', async () => {
  const cluster = await started();
  const { policy } = defaultMergerOptions;
  await restart(cluster, 1, { ...defaultMergerOptions, policy: { ...policy, kinds: policy.kinds.slice(1) } });
  await cluster.exchange(1, 0, 1);
  await cluster.write(0, configMap({ text, a: '1' }));
  await cluster.raiseStamps(1, 5);
  await cluster.write(1, configMap({ text }, 'wins'));
  expect(await eventsOfPull(cluster)).toEqual(['delete', 'put']);
});

test('a replay of a frame compares an update of large siblings from a snapshot', async () => {
  const cluster = await withSiblings();
  const [r0, r1] = cluster.stores as [Store, Store];
  // Objects are compared only if the record has used two revisions, so its other write replaces one.
  const other = (uid: string) => ({ ...configMap({}, uid), key: `${MAP}2` });
  await cluster.write(1, other('loses'));
  await cluster.wait(r1.maintenance.defragment());
  const results: string[] = [];
  r0.replica.outbox.onFrame(({ bytes }) => results.push(r1.replica.sync.applyFrame(decodeFrame(bytes))));
  await cluster.wait(r0.replica.commit([configMap({ text, c: '1' }), other('wins')]).durable);
  expect(results).toEqual(['applied']);
  await cluster.wait(r1.stop());
  expect((await cluster.open(1)).keyspace.get(MAP)!.modRevision).toBe(r1.keyspace.get(MAP)!.modRevision);
});

test('a replay merges large siblings, with the same result', async () => {
  const cluster = await withSiblings();
  const { value, modRevision } = cluster.stores[0]!.keyspace.get(MAP)!;
  await cluster.wait(cluster.stores[0]!.stop());
  const replayed = (await cluster.open(0)).keyspace.get(MAP)!;
  expect([Buffer.compare(replayed.value, value), replayed.modRevision]).toEqual([0, modRevision]);
});
