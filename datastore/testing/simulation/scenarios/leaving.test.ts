/** Replicas that must not leave the cluster yet, because they hold data that no other member has. */
import { expect, test } from '@jest/globals';
import { memberId } from '../cluster/node-settings.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

test('the data of a replica does not count as replicated before its salvage has ended', async () => {
  const cluster = await ScriptedCluster.start();
  await cluster.synchronize();
  const replication = cluster.node(2).process!.replication!;
  cluster.store(2).replica.incomplete = true;
  expect(await cluster.answer(replication.waitForReplication(5_000))).toBe(false);
  cluster.store(2).replica.incomplete = false;
  expect(await cluster.answer(replication.waitForReplication(5_000))).toBe(true);
});

test('the last member that is not evicted cannot be removed', async () => {
  const cluster = await ScriptedCluster.start();
  await cluster.synchronize();
  const members = cluster.store(0).cluster;
  cluster.node(2).kill('process');
  await cluster.answer(members.evict(memberId(2)));
  await cluster.answer(members.remove(memberId(1)));
  await expect(cluster.answer(members.remove(memberId(0)))).rejects.toThrow('not enough started members');
});
