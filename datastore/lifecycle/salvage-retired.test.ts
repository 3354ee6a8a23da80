/** Salvage of a directory whose logs have been retired: keys are created again, other writes are listed. */
import { expect, jest, test } from '@jest/globals';
import { limits } from '../base/limits.ts';
import { removing } from '../membership/configuration.ts';
import { put, SalvageCluster } from '../testing/salvage-cluster.ts';

/** r2 and r3 are removed for good after `work`. Then r2 returns. */
async function returnAfter(work: (cluster: SalvageCluster) => Promise<void>): Promise<SalvageCluster> {
  const cluster = new SalvageCluster(4);
  await cluster.start();
  await work(cluster);
  for (const id of [3n, 4n]) await cluster.decide(removing(id), 0, 1);
  await cluster.exchange(8, 0, 1);
  await cluster.returnWithOldDisk();
  return cluster;
}

test('a salvage that starts over pauses between the keys that it has created again', async () => {
  const writes = Array.from({ length: 100 }, (_, n) => put(`k${n}`, '1'));
  const cluster = await returnAfter((away) => away.write(2, ...writes));
  const { clock, disk, stores } = cluster;
  await cluster.wait(disk.remove('data/aside-1/offered'));
  const { keys } = stores[2]!.keyspace.state;
  const get = keys.get.bind(keys);
  let turnMs = 0;
  let longestMs = 0;
  // Each lookup of a key takes a millisecond.
  jest.spyOn(keys, 'get').mockImplementation((key) => {
    if (turnMs === 0) clock.soon(() => (turnMs = 0));
    clock.spend(1);
    longestMs = Math.max(longestMs, ++turnMs);
    return get(key);
  });
  await cluster.salvage();
  expect(longestMs).toBeGreaterThan(0);
  expect(longestMs).toBeLessThanOrEqual(2 * limits.slice_ms);
});
