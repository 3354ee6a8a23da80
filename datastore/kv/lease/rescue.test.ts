import { expect, test } from '@jest/globals';
import { FakeCluster } from './testing.ts';

test('a lease that ends while its rescue waits is not written again', async () => {
  const cluster = new FakeCluster(2);
  const [old, renewer] = [cluster.at(0), cluster.at(1)];
  await old.lessor.grant(1n, 10);
  old.put('lock', 1n);
  cluster.exchange();
  await cluster.time.run(9_500);
  await renewer.lessor.keepAlive(1n);
  await cluster.time.run(100);
  await renewer.lessor.keepAlive(1n);
  // The timer for the first deadline waits for a sync batch, which brings the expiry of the old keeper.
  const endBatch = renewer.queue.hold();
  await cluster.time.run(9_950);
  cluster.deliver(0, 1);
  await cluster.time.run(100);
  endBatch();
  await cluster.run(60_000);
  for (const replica of cluster.replicas) {
    expect(replica.keys()).toEqual([]);
    expect(replica.lessor.exists(1n)).toBe(false);
  }
});
