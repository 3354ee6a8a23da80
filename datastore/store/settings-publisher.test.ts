import { expect, test } from '@jest/globals';
import { removing } from '../replication/membership/configuration.ts';
import { Space } from '../replication/types.ts';
import { put, SalvageCluster } from '../testing/salvage-cluster.ts';

test('a member publishes its settings again if another one has taken it for a former member', async () => {
  const cluster = new SalvageCluster();
  await cluster.start();
  await cluster.write(0, { ...put('merge-rules/2', null), space: Space.system });
  await cluster.exchange(2, 0, 1, 2);
  expect(cluster.stores[0]!.keyspace.system.get('merge-rules/2')).not.toBeNull();
});

test('the removal of a member does not force a sync batch to end in one turn', async () => {
  const cluster = new SalvageCluster();
  await cluster.start();
  const { replica, keyspace } = cluster.stores[0]!;
  const release = replica.writeQueue.hold();
  await cluster.decide(removing(3n), 0);
  expect(keyspace.system.get('merge-rules/2')).not.toBeNull();
  release();
  await cluster.clock.run(1_000);
  expect(keyspace.system.get('merge-rules/2')).toBeNull();
});
