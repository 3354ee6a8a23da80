import { expect, test } from '@jest/globals';
import { defaultLayout } from '../replication/log/segment.ts';
import { Space } from '../replication/types.ts';
import type { MemoryDisk } from '../testing/memory-disk.ts';
import { put, SalvageCluster } from '../testing/salvage-cluster.ts';
import { filesWith } from '../testing/stored-files.ts';

/** With segments of the usual size, in which a few superseded records are never worth collecting. */
async function startCluster(size: number) {
  const cluster = new SalvageCluster(size);
  const open = cluster.open.bind(cluster);
  cluster.open = (slot) => open(slot, { logLayout: defaultLayout });
  await cluster.start();
  const defragment = async (slot: number): Promise<void> => {
    const { kv, keyspace, maintenance } = cluster.stores[slot]!;
    if (keyspace.compactedRevision < keyspace.visibleRevision)
      await cluster.wait(kv.compact(keyspace.visibleRevision, false));
    await cluster.wait(maintenance.defragment());
  };
  const files = (slot: number): string[] => filesWith(cluster.host(slot).disk as MemoryDisk, 'SECRET');
  return { cluster, defragment, files };
}

test('deleted and overwritten values are in no file after a compaction and a defragmentation', async () => {
  const { cluster, defragment, files } = await startCluster(1);
  const { replica } = cluster.stores[0]!;
  const others = Array.from({ length: 1_500 }, (_, n) => `other${n}`);
  await cluster.write(0, put('in a sealed segment', 'SECRET'));
  for (const key of others) replica.commit([put(key, key)]);
  replica.commit([put('beside a key that stays', 'SECRET'), put('stays', 'here')]);
  replica.commitLocal([{ space: Space.client, key: 'local', value: put('', 'SECRET').value, lease: 0n }]);
  await cluster.write(0, put('overwritten', 'SECRET'), put('overwritten', 'harmless'));
  await cluster.write(0, put('in a sealed segment', null), put('beside a key that stays', null));
  await cluster.wait(replica.commitLocal([put('local', null)]).durable);
  expect(files(0)).not.toEqual([]);

  await defragment(0);
  expect(files(0)).toEqual([]);
  await cluster.write(0, put('later', 'too'));
  await cluster.wait(cluster.stores[0]!.stop());
  cluster.stores[0] = await cluster.open(0);
  expect(['stays', 'overwritten', 'later'].map((key) => cluster.get(key))).toEqual([
    'here',
    'harmless',
    'too',
  ]);
  expect(others.map((key) => cluster.get(key))).toEqual(others);
  expect(cluster.failures).toEqual([]);
});

test('in a cluster, a value is in no file after two rounds of defragmentation', async () => {
  const { cluster, defragment, files } = await startCluster(3);
  for (const slot of [0, 1, 2])
    await cluster.write(slot, put(`k${slot}`, 'SECRET'), put(`stays${slot}`, 'here'));
  await cluster.exchange(1, 0, 1, 2);
  await cluster.write(0, put('k0', null), put('k1', null), put('k2', 'harmless'));
  for (const slot of [0, 1, 2, 0, 1, 2]) {
    await cluster.exchange(1, 0, 1, 2);
    await defragment(slot);
  }
  expect([0, 1, 2].flatMap(files)).toEqual([]);
  expect(['k0', 'k2', 'stays0', 'stays2'].map((key) => cluster.get(key))).toEqual([
    null,
    'harmless',
    'here',
    'here',
  ]);
  expect(cluster.failures).toEqual([]);
});
