/** Salvage of a directory whose logs have been retired: keys are created again, other writes are listed. */
import { expect, jest, test } from '@jest/globals';
import { limits } from '../../../base/limits.ts';
import { removing } from '../../../replication/membership/configuration.ts';
import type { Write } from '../../../replication/types.ts';
import { configMap, MAP, put, SalvageCluster, UNMERGED } from '../../../testing/salvage-cluster.ts';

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

/** r2 creates a key. Then r2 and r3 write it concurrently, r3 with the higher stamp, and exchange. */
const returnAfterConflict = (created: Write, atR2: Write, atR3: Write): Promise<SalvageCluster> =>
  returnAfter(async (away) => {
    await away.write(2, created);
    await away.exchange(1, 2, 3);
    await away.write(2, atR2);
    await away.raiseStamps(3, 5);
    await away.write(3, atR3);
    await away.exchange(1, 2, 3);
  });

test('an object is not created again if its deletion has won in the directory', async () => {
  const cluster = await returnAfterConflict(configMap({ a: '1' }), configMap({ a: '2' }), put(MAP, null));
  expect(cluster.get(MAP)).toBeNull();
});

test('an object is created again with the changes of both sides of a conflict', async () => {
  const cluster = await returnAfterConflict(configMap({}), configMap({ a: '1' }), configMap({ b: '2' }));
  expect(cluster.data()).toEqual({ a: '1', b: '2' });
});

test.each([
  ['k', 'wins'],
  ['k', null],
  ['/registry/secrets/d/x', 'wins'],
  ['/registry/secrets/d/x', null],
])('%s is not created again with a value that has lost to %s', async (key, winner) => {
  const cluster = await returnAfterConflict(put(key, 'first'), put(key, 'loses'), put(key, winner));
  expect(cluster.get(key)).toBe(winner);
});

test('a creation that has lost does not bring back an object that the cluster has deleted', async () => {
  const cluster = await returnAfter(async (away) => {
    await away.write(2, configMap({ a: 'site' }, 'site'));
    await away.write(0, configMap({ a: 'main' }, 'main'));
    await away.pull(away.stores[2]!, away.stores[0]!);
    expect(Buffer.from(away.stores[2]!.keyspace.get(MAP)!.value).toString()).toContain('main');
    await away.write(0, put(MAP, null));
    await away.evict();
    await away.collectUntil(() => away.stores[0]!.keyspace.state.keys.get(MAP)?.record == null);
  });
  expect(cluster.get(MAP)).toBeNull();
});

test('the deletion of a key that the cluster does not have does not hold up a drain', async () => {
  const cluster = await returnAfter((away) => away.write(2, put('k', '1'), put('k', null)));
  expect(await cluster.disk.exists(UNMERGED)).toBe(false);
  expect(cluster.listed()).toEqual(['k=null']);
  expect(cluster.stores[2]!.conflicts.entries.map(({ key }) => key)).toEqual(['k']);
});

test('the deletion of a key that the cluster still has is listed as unmerged', async () => {
  const cluster = await returnAfter(async (away) => {
    await away.write(0, put('k', '1'));
    await away.exchange(1, 0, 2);
    await away.write(2, put('k', null));
  });
  expect(cluster.listed(UNMERGED)).toEqual(['k=null']);
});

test('the heads of a merged object that is created again do not hold up a drain', async () => {
  const cluster = await returnAfterConflict(configMap({}), configMap({ a: '1' }), configMap({ b: '2' }));
  expect(await cluster.disk.exists(UNMERGED)).toBe(false);
  expect(cluster.listed()).toHaveLength(2);
});
