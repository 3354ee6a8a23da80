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
