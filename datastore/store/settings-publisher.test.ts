import { expect, jest, test } from '@jest/globals';
import { removing } from '../membership/configuration.ts';
import { Space } from '../replica/types.ts';
import { put, SalvageCluster } from '../testing/salvage-cluster.ts';

test('a member publishes its settings again if another one has taken it for a former member', async () => {
  const cluster = new SalvageCluster();
  await cluster.start();
  await cluster.write(0, { ...put('merge/2', null), space: Space.system });
  await cluster.exchange(2, 0, 1, 2);
  expect(cluster.stores[0]!.mergeTables.valueOf(2)).toBe(cluster.stores[2]!.mergeTables.value);
});

test('the removal of a member does not force a sync batch to end in one turn', async () => {
  const cluster = new SalvageCluster();
  await cluster.start();
  const { replica, mergeTables } = cluster.stores[0]!;
  const batch = Promise.withResolvers<void>();
  const pending = jest.spyOn(replica.sync, 'pendingBatch').mockReturnValue(batch.promise);
  await cluster.decide(removing(3n), 0);
  expect(mergeTables.valueOf(2)).toBeDefined();
  pending.mockRestore();
  batch.resolve();
  await cluster.clock.run(1_000);
  expect(mergeTables.valueOf(2)).toBeUndefined();
});
