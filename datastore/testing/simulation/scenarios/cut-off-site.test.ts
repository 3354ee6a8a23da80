/** A replica without links forgets the keys that come and go (protocol rule 8), and no others. */
import { expect, test } from '@jest/globals';
import { memberId } from '../cluster/node-settings.ts';
import { ScriptedCluster, storeOf } from './scripted-cluster.ts';

const kept = (cluster) => cluster.node(0).process.replication.figures().tombstones;

function cutOff(cluster) {
  const others = cluster.nodes.slice(1).map(({ name }) => name);
  cluster.net.partition(['r0'], others);
  for (const name of others) cluster.net.breakLinks('r0', name);
  return cluster.advance(1_000);
}

async function heal(cluster) {
  cluster.net.partition(cluster.nodes.map(({ name }) => name));
  await cluster.advance(30_000);
  await cluster.synchronize();
}

/** Each round leaves what kube-apiserver does: an expired lease with an Event, and a deleted Pod. */
async function churn(cluster, from, to) {
  for (let i = from; i < to; i++) {
    const { id } = await cluster.answer(cluster.store(0).leases.grant(0n, 2));
    await cluster.write(0, `/registry/events/${i}`, 'event', id);
    for (const value of ['pending', 'running', null]) await cluster.write(0, `/registry/pods/${i}`, value);
    await cluster.advance(500);
  }
}

test('a cut-off site keeps no more deletions as time passes, refuses nothing, and heals', async () => {
  // Room for about 60 deletions.
  const cluster = await ScriptedCluster.start({ replicas: 2, quotaBytes: 100_000 });
  for (const key of ['deleted', 'changed']) await cluster.write(1, key, 'old');
  await cluster.write(0, 'own', 'old');
  await cluster.synchronize();
  await cutOff(cluster);
  for (const key of ['deleted', 'own']) for (const value of ['new', null]) await cluster.write(0, key, value);
  await cluster.write(1, 'changed', 'new');
  await cluster.write(1, '/registry/pods/3', 'same name');
  await cluster.write(0, 'created', 'new');
  await churn(cluster, 0, 100);
  expect(kept(cluster)).toBeLessThan(40);
  expect(cluster.store(0).raisedAlarms).toEqual([]);
  const { replica } = cluster.store(1);

  await heal(cluster);
  expect(cluster.store(1).replica).toBe(replica);
  for (const key of ['deleted', 'own', '/registry/pods/4']) cluster.expectEverywhere(key, null);
  for (const key of ['changed', 'created']) cluster.expectEverywhere(key, 'new');
  cluster.expectEverywhere('/registry/pods/3', 'same name');
});

test('a key that a link may have sent keeps its deletion', async () => {
  const cluster = await ScriptedCluster.start({ replicas: 2 });
  await cutOff(cluster);
  await cluster.write(0, 'key', 'value');
  await heal(cluster);
  const { replica } = cluster.store(1);
  await cutOff(cluster);
  await cluster.write(0, 'key', null);
  await churn(cluster, 0, 20);
  await heal(cluster);
  expect(cluster.store(1).replica).toBe(replica);
  cluster.expectEverywhere('key', null);
});

test('a lease that others renew is rescued, however long ago the site let it expire', async () => {
  const cluster = await ScriptedCluster.start({ replicas: 2 });
  const { id } = await cluster.answer(cluster.store(1).leases.grant(0n, 5));
  await cluster.write(1, 'held', 'value', id);
  await cluster.synchronize();
  cluster.background(async () => {
    for (;;) {
      await cluster.store(1).leases.keepAlive(id);
      await cluster.sleep(1_000);
    }
  });
  await cutOff(cluster);
  await cluster.advance(60_000);
  expect(cluster.store(0).keyspace.get('held')).toBeNull();
  await churn(cluster, 0, 20);
  await heal(cluster);
  cluster.expectEverywhere('held', 'value');
});

test('after a restart, the site goes on forgetting, and an eviction loses none of its keys', async () => {
  const cluster = await ScriptedCluster.start();
  await cutOff(cluster);
  await cluster.answer(cluster.store(1).cluster.evict(memberId(0)));
  for (const key of ['stays', 'goes']) await cluster.write(0, key, 'value');
  await churn(cluster, 0, 20);
  cluster.node(0).kill('power');
  cluster.node(0).start();
  await cluster.everywhere('', () => true);
  await cluster.write(0, 'goes', null);
  await churn(cluster, 20, 40);
  const before = kept(cluster);
  await churn(cluster, 40, 100);
  expect(kept(cluster)).toBeLessThan(before + 20);
  await heal(cluster);
  cluster.expectEverywhere('stays', 'value');
  for (const key of ['goes', '/registry/pods/3', '/registry/events/3']) cluster.expectEverywhere(key, null);
});

test('a key stays deleted if a disk from before the deletion is restored after the heal', async () => {
  const cluster = await ScriptedCluster.start();
  await cutOff(cluster);
  await cluster.write(0, 'key', 'value');
  cluster.node(0).backUpDisk();
  await cluster.write(0, 'key', null);
  await churn(cluster, 0, 20);
  await heal(cluster);
  cluster.node(0).restoreDisk();
  cluster.node(0).start();
  await heal(cluster);
  cluster.expectEverywhere('key', null);
});

test('a key stays deleted if a clone has passed it on while the site was cut off', async () => {
  const cluster = await ScriptedCluster.start({ replicas: 5 });
  await cutOff(cluster);
  await cluster.write(0, 'key', 'value');
  // Without this member, the clone neither continues the log of its original, nor is that log retired.
  cluster.node(4).kill('process');
  const clone = cluster.addClone(cluster.node(0));
  clone.start();
  const others = cluster.nodes.slice(1, 4);
  await cluster.everywhere('lacks the key', ({ keyspace }) => keyspace.get('key') !== null, others);
  await cluster.advance(10_000);
  await cluster.write(0, 'key', null);
  await cluster.write(0, 'later', 'value');
  await churn(cluster, 0, 20);
  const replicas = others.map((node) => storeOf(node).replica);
  clone.leave();
  cluster.net.partition(cluster.nodes.map(({ name }) => name));
  await cluster.advance(30_000);
  cluster.node(4).start();
  await heal(cluster);
  cluster.expectEverywhere('key', null);
  cluster.expectEverywhere('later', 'value');
  expect(others.map((node, i) => storeOf(node).replica === replicas[i])).toEqual([true, true, true]);
});

test('the other members keep their data if a copy of the disk has only shown them a key', async () => {
  const cluster = await ScriptedCluster.start();
  await cutOff(cluster);
  await cluster.write(0, 'key', 'value');
  const clone = cluster.addClone(cluster.node(0));
  await cluster.write(0, 'key', null);
  await cluster.write(0, 'later', 'value');
  await churn(cluster, 0, 20);
  // Its verification fails, and it is stopped before it has started a log of its own.
  cluster.net.cut(clone.host, 'r2');
  clone.start();
  const others = cluster.nodes.slice(1);
  await cluster.everywhere('lacks the key', ({ keyspace }) => keyspace.get('key') !== null, [others[0]]);
  clone.leave();
  await cluster.advance(5_000);
  const replicas = others.map((node) => storeOf(node).replica);
  await heal(cluster);
  cluster.expectEverywhere('key', null);
  cluster.expectEverywhere('later', 'value');
  expect(others.map((node, i) => storeOf(node).replica === replicas[i])).toEqual([true, true]);
});
