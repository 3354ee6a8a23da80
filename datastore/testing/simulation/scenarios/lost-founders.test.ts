/** Several founding members lose their disks at once, and start with their original flags. */
import { expect, test } from '@jest/globals';
import { memberId } from '../cluster/node-settings.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

/** r0 and r1 found a second store and write to it. Then r2 reaches them. */
async function foundAgain(cluster: ScriptedCluster): Promise<void> {
  await cluster.write(0, 'key', 'first store');
  await cluster.synchronize();
  const founders = cluster.nodes.slice(0, 2);
  for (const node of founders) node.loseDisk(false);
  cluster.net.partition(['r0', 'r1'], ['r2']);
  for (const node of founders) node.start();
  await cluster.everywhere('', () => true);
  await cluster.write(0, 'created', 'second store');
  await cluster.advance(5_000);
  cluster.net.partition(['r0', 'r1', 'r2']);
  await cluster.advance(30_000);
}

test('the writes of a second store that two of three founders have served are only listed', async () => {
  const cluster = await ScriptedCluster.start();
  await foundAgain(cluster);
  await cluster.answer(cluster.store(2).cluster.forceRemove([memberId(0), memberId(1)]));
  await cluster.synchronize();
  cluster.expectEverywhere('key', 'first store');
  cluster.expectEverywhere('created', null);
  expect(cluster.store(0).conflicts.entries.map(({ key }) => key)).toEqual(['created']);
});

test('if all founders of a grown store have founded a second one, the alarm says how to join', async () => {
  const cluster = await ScriptedCluster.start({ replicas: 2 });
  const initial = new Map(Object.entries({ r0: 0, r1: 1, r2: 2 }));
  cluster.add({ name: 'r2', slot: 2, host: 'r2', initial, joining: true }).start();
  await foundAgain(cluster);
  const problems = cluster.node(0).process!.replication!.problems().join();
  expect(problems).toContain('--initial-cluster-state=existing');
});

/** Starts r0 and r1. Resolves as soon as r1 has the hello of r0, and so a majority. */
async function startUntilHello(cluster: ScriptedCluster): Promise<void> {
  for (const index of [0, 1]) cluster.node(index).start();
  while ((cluster.node(1).process?.store?.membership.configuration.members[0]!.log ?? null) === null)
    await cluster.advance(0.1);
}

test('the writes of a founder whose log the others never learned are merged after its eviction', async () => {
  const cluster = await ScriptedCluster.start({ late: [0, 1, 2] });
  const logOfR1 = (index: number) => cluster.store(index).membership.configuration.members[1]!.log;
  await startUntilHello(cluster);
  cluster.net.partition(['r1'], ['r0', 'r2']);
  cluster.node(0).kill('power');
  for (const index of [0, 2]) cluster.node(index).start();
  await cluster.advance(10_000);
  await cluster.write(1, 'key', 'acknowledged');
  expect([logOfR1(0), logOfR1(2)]).toEqual([null, null]);
  await cluster.answer(cluster.store(0).cluster.evict(memberId(1)));
  cluster.net.partition(['r0', 'r1', 'r2']);
  await cluster.advance(30_000);
  await cluster.synchronize();
  cluster.expectEverywhere('key', 'acknowledged');
});

test('a second store is only listed even if its founders never exchanged a frame', async () => {
  const cluster = await ScriptedCluster.start();
  await cluster.synchronize();
  for (const index of [0, 1]) cluster.node(index).loseDisk(false);
  cluster.net.partition(['r0', 'r1'], ['r2']);
  await startUntilHello(cluster);
  cluster.net.partition(['r0'], ['r1'], ['r2']);
  cluster.node(0).loseDisk(false);
  await cluster.advance(10_000);
  await cluster.write(1, 'created', 'second store');
  expect(cluster.store(1).replica.logs.docs.size).toBe(1);
  cluster.net.partition(['r0'], ['r1', 'r2']);
  await cluster.advance(30_000);
  await cluster.answer(cluster.store(2).cluster.forceRemove([memberId(0), memberId(1)]));
  await cluster.advance(60_000);
  expect(cluster.store(1).conflicts.entries.map(({ key }) => key)).toEqual(['created']);
  expect(cluster.store(2).keyspace.get('created')).toBeNull();
});
