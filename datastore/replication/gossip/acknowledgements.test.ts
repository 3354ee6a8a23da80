/** In virtual time, on toy replicas. */
import { expect, test } from '@jest/globals';
import { GossipCluster } from '../../testing/gossip-cluster.ts';
import { toys } from '../../testing/toy-replica.ts';

test('writes from before a restart count as unacknowledged until a peer has them', async () => {
  const cluster = new GossipCluster(toys, 1, 2);
  const before = await cluster.start('m0');
  for (const key of ['a', 'b', 'c']) before.replica.put(key, 'v');
  await cluster.clock.run(1_000);
  const { gossip, replica } = await cluster.start('m0', { disk: cluster.crash('m0').replica.disk() });
  await cluster.clock.run(10_000);
  replica.put('d', 'v');
  await cluster.clock.run(1_000);
  expect(gossip.singleCopy()).toMatchObject({ records: 4, ageMs: 11_000 });
  await cluster.start('m1');
  await cluster.clock.run(30_000);
  expect(gossip.singleCopy()).toMatchObject({ records: 0, ageMs: 0 });
  await cluster.stop();
});
