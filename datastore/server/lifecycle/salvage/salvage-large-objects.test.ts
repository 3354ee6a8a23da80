/** The salvage of large objects. */
import { expect, test } from '@jest/globals';
import { removing } from '../../../replication/membership/configuration.ts';
import { configMap, SalvageCluster } from '../../../testing/salvage-cluster.ts';

const text = 'x'.repeat(40_000);

test.each([
  ['when they meet', false],
  ['in the snapshot of the directory', true],
])('large siblings %s are merged', async (_, inSnapshot) => {
  const cluster = new SalvageCluster();
  await cluster.start();
  await cluster.write(0, configMap({ text }));
  await cluster.exchange(1, 0, 1, 2);
  await cluster.write(0, configMap({ text, a: '1' }));
  await cluster.write(inSnapshot ? 1 : 2, configMap({ text, b: '1' }));
  if (inSnapshot) {
    for (const from of [0, 1]) await cluster.pull(cluster.stores[2]!, cluster.stores[from]!);
    await cluster.wait(cluster.stores[2]!.maintenance.defragment());
  }
  await cluster.evict();
  await cluster.joinAgain();
  await cluster.salvage();
  await cluster.serve();
  expect(cluster.data()).toEqual({ text, a: '1', b: '1' });
});

/** Only r2 holds a large object, and its log has been retired. */
async function withRetiredLog(): Promise<SalvageCluster> {
  const cluster = new SalvageCluster();
  await cluster.start();
  await cluster.write(2, configMap({ text, more: text }));
  await cluster.evict();
  await cluster.decide(removing(3n), 0, 1);
  await cluster.exchange(8, 0, 1);
  expect(cluster.stores[0]!.replica.logs.retired.size).toBe(1);
  return cluster;
}

test('a large object of a retired log is created again', async () => {
  const cluster = await withRetiredLog();
  await cluster.returnWithOldDisk();
  expect(cluster.data()).toEqual({ text, more: text });
});
