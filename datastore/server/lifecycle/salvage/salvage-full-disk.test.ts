/** A full disk delays a salvage, but must not make it give up: the others would retire the old logs. */
import { expect, test } from '@jest/globals';
import { removing } from '../../../replication/membership/configuration.ts';
import { put, SalvageCluster } from '../../../testing/salvage-cluster.ts';

async function withUnseenWrites(): Promise<SalvageCluster> {
  const cluster = new SalvageCluster();
  await cluster.start();
  await cluster.write(0, put('changed', 'old'));
  await cluster.exchange(1, 0, 1, 2);
  await cluster.write(2, put('changed', 'new'), put('damaged', 'unreadable'), put('after', '1'));
  return cluster;
}

/** Leaves a few bytes free for five minutes of the salvage. */
async function salvageOnFullDisk(cluster: SalvageCluster): Promise<void> {
  const { clock, disk } = cluster;
  const { usedBytes } = disk;
  disk.options.capacityBytes = usedBytes + 10;
  const salvage = await cluster.findQuarantined();
  const done = salvage.run();
  await clock.run(300_000);
  expect([salvage.failed, disk.usedBytes]).toEqual([false, usedBytes]);
  delete disk.options.capacityBytes;
  await cluster.wait(done);
  await cluster.serve();
}

test('the salvage waits for room to set the damaged part of a journal aside', async () => {
  const cluster = await withUnseenWrites();
  await cluster.evict();
  await cluster.joinAgain('unreadable');
  await salvageOnFullDisk(cluster);
  expect(cluster.get('changed')).toBe('new');
});

test('the salvage waits for room to list the writes that cannot be merged', async () => {
  const cluster = await withUnseenWrites();
  await cluster.decide(removing(3n), 0, 1);
  await cluster.exchange(8, 0, 1);
  await cluster.joinAgain();
  await salvageOnFullDisk(cluster);
  const list = Buffer.from(cluster.disk.peek('data/aside-1/unmerged.jsonl')).toString();
  expect(list).toContain(btoa('changed'));
  expect(cluster.stores[2]!.conflicts.entries.filter(({ key }) => key === 'changed')).toHaveLength(1);
});

test('the empty directory that a failed quarantine has left needs no room', async () => {
  const cluster = await withUnseenWrites();
  await cluster.evict();
  await cluster.disk.makeDir('data/aside-1');
  await cluster.joinAgain();
  cluster.disk.options.capacityBytes = cluster.disk.usedBytes;
  expect((await cluster.salvage()).failed).toBe(false);
});
