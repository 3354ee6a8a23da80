/** The first member of a store that has grown loses its disk, and starts with its original flags. */
import { expect, test } from '@jest/globals';
import { limits } from '../../../base/limits.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

/** Resolves when r0 serves a second store, cut off from r1. */
async function foundedAgain(): Promise<ScriptedCluster> {
  const cluster = await ScriptedCluster.start({ replicas: 1 });
  await cluster.write(0, 'key', 'first store');
  const initial = new Map(Object.entries({ r0: 0, r1: 1 }));
  cluster.add({ name: 'r1', slot: 1, host: 'r1', initial, joining: true }).start();
  await cluster.synchronize();
  cluster.node(0).loseDisk(false);
  cluster.net.partition(['r0'], ['r1']);
  cluster.node(0).start();
  await cluster.everywhere('has no configuration', ({ membership }) => membership.number > 0);
  return cluster;
}

async function reconnect(cluster: ScriptedCluster): Promise<void> {
  cluster.net.partition(['r0', 'r1']);
  await cluster.advance(30_000);
}

test('a founder that has lost its disk joins its store again, and lists what it has written', async () => {
  const cluster = await foundedAgain();
  // These writes have higher stamps than that of the first store.
  for (let i = 0; i < 20; i++) await cluster.write(0, 'key', 'second store');
  await cluster.write(0, 'created', 'second store');
  await reconnect(cluster);
  await cluster.synchronize();
  cluster.expectEverywhere('key', 'first store');
  cluster.expectEverywhere('created', null);
  expect(
    cluster
      .store(0)
      .conflicts.entries.map(({ key }) => key)
      .sort(),
  ).toEqual(['created', 'key']);
  expect(await cluster.answer(cluster.node(0).disk.files.exists('data/aside-1/unmerged.jsonl'))).toBe(true);
});

test('a second store that has been in use for long raises an alarm, and keeps its data', async () => {
  const cluster = await foundedAgain();
  await cluster.write(0, 'created', 'second store');
  await cluster.advance(limits.new_store_ms);
  await reconnect(cluster);
  const replication = cluster.node(0).process!.replication!;
  expect(replication.alarms()).toEqual(['secondStore']);
  expect(replication.problems().join()).toContain('--initial-cluster-state=existing');
  expect(cluster.store(0).keyspace.get('created')).not.toBeNull();
  cluster.node(1).kill('process');
  await cluster.advance(limits.peer_alarm_ms + 1_000);
  expect(replication.alarms()).toEqual([]);
});

test('a member that has restarted does not give up its data for a second store', async () => {
  const cluster = await foundedAgain();
  for (const node of cluster.nodes) {
    node.kill('process');
    node.start();
  }
  await reconnect(cluster);
  expect(await cluster.answer(cluster.node(1).disk.files.exists('data/aside-1'))).toBe(false);
  expect(cluster.node(0).process!.replication!.alarms()).toEqual(['secondStore']);
});
