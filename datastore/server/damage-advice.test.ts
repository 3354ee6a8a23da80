import { expect, test } from '@jest/globals';
import type { MemoryDisk } from '../testing/memory-disk.ts';
import { put, SalvageCluster } from '../testing/salvage-cluster.ts';
import { damage } from '../testing/stored-files.ts';
import { Damage } from './damage.ts';
import type { ReplicaParts } from './replica-parts.ts';

test("a damaged record of a peer's log needs a defrag at that peer, and the status says so", async () => {
  const cluster = new SalvageCluster(2);
  const open = cluster.open.bind(cluster);
  cluster.open = (slot, options) => open(slot, { cacheBytes: 0, ...options });
  await cluster.start();
  const store = cluster.stores[0]!;
  const { storage } = store.keyspace.state;
  async function countAfterDefrag(slot: number): Promise<number> {
    await cluster.wait(cluster.stores[slot]!.maintenance.defragment());
    await cluster.exchange(1, 0, 1);
    await cluster.wait(storage.scrub(() => undefined));
    return (await storage.damagedRecords(() => undefined)).length;
  }
  await cluster.write(1, put('a', 'BROKEN'));
  await cluster.exchange(1, 0, 1);
  expect(await countAfterDefrag(0)).toBe(0);
  await damage(cluster.host(0).disk as MemoryDisk, 'BROKEN');
  await cluster.write(0, put('a', 'new'));
  await cluster.exchange(1, 0, 1);
  await cluster.wait(store.kv.compact(store.keyspace.visibleRevision, true));

  const status = new Damage({ settings: { recoverFromPeers: false }, store } as ReplicaParts, () => {});
  status.records = await countAfterDefrag(0);
  expect(status.problem).toMatch(/^1 record is damaged.*"etcdctl defrag" at every member$/);
  expect(await countAfterDefrag(1)).toBe(0);
});
