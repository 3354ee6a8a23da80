/** A watcher never sees one object turn into another of the same name. */
import { expect, test } from '@jest/globals';
import { defaultMergerOptions, type MergerOptions } from '../merge/merger.ts';
import { configMap, MAP, put, SalvageCluster } from '../testing/salvage-cluster.ts';

async function started(): Promise<SalvageCluster> {
  const cluster = new SalvageCluster();
  await cluster.start();
  return cluster;
}

/** The types of the events of the object at r0 when it pulls from r1. */
async function eventsOfPull(cluster: SalvageCluster): Promise<string[]> {
  const [r0, r1] = cluster.stores;
  const from = r0!.keyspace.visibleRevision + 1;
  await cluster.pull(r0!, r1!);
  return [...r0!.keyspace.changes(from)].filter(({ kv }) => kv.key === MAP).map(({ type }) => type);
}

async function restart(cluster: SalvageCluster, slot: number, merging: MergerOptions | null) {
  await cluster.wait(cluster.stores[slot]!.maintenance.defragment());
  await cluster.wait(cluster.stores[slot]!.stop());
  cluster.stores[slot] = await cluster.open(slot, { merging });
  await cluster.wait(cluster.stores[slot].resume());
}

const { policy } = defaultMergerOptions;
const otherTables = { ...defaultMergerOptions, policy: { ...policy, kinds: policy.kinds.slice(1) } };

async function withSiblings(): Promise<SalvageCluster> {
  const cluster = await started();
  await cluster.write(0, configMap({ a: '0', b: '0' }));
  await cluster.exchange(1, 0, 1, 2);
  await cluster.write(0, configMap({ a: '1', b: '0' }));
  await cluster.raiseStamps(1, 4);
  await cluster.write(1, configMap({ a: '0', b: '1' }));
  await cluster.exchange(1, 0, 1);
  return cluster;
}

test('an object with siblings is deleted before its successor appears, if no deletion arrives', async () => {
  const cluster = await withSiblings();
  await cluster.write(1, put(MAP, null), configMap({}, 'new'));
  await cluster.raiseStamps(1, 20);
  expect(await eventsOfPull(cluster)).toEqual(['delete', 'put']);
});

test('an update of an object with siblings is one event', async () => {
  const cluster = await withSiblings();
  await cluster.write(1, configMap({ a: '2' }));
  expect(await eventsOfPull(cluster)).toEqual(['put']);
});

test.each([
  [1, 'another table', otherTables],
  [2, 'merging off', null],
])('while r%i has %s, an object that loses is deleted first', async (slot, _, merging) => {
  const cluster = await started();
  await restart(cluster, slot, merging);
  await cluster.exchange(1, 0, 1, 2);
  await cluster.write(0, configMap({}, 'loses'));
  await cluster.raiseStamps(1, 5);
  await cluster.write(1, configMap({}, 'wins'));
  expect(await eventsOfPull(cluster)).toEqual(['delete', 'put']);
});
