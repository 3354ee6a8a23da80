import { expect, test } from '@jest/globals';
import { SimCluster } from '../../testing/simulation/cluster/cluster.ts';
import { noBug } from '../../testing/simulation/cluster/planted-bug.ts';
import type { SimNode } from '../../testing/simulation/cluster/node.ts';
import { Counters } from '../../testing/simulation/counters.ts';
import { putRequest } from '../../testing/simulation/clients/requests.ts';
import { memberId } from '../../testing/simulation/cluster/node-settings.ts';
import { ScriptedCluster } from '../../testing/simulation/scenarios/scripted-cluster.ts';
import type { Store } from '../../store/store.ts';

function makeCluster(replicas: number): SimCluster {
  const cluster = new SimCluster({ seed: 1, counters: new Counters(), bug: noBug, print: null }, replicas);
  Object.assign(cluster.options, { writeAcks: 1, localKeys: [], quotaBytes: -1, evictAfterMs: 0 });
  return cluster;
}

const storeOf = (node: SimNode): Store => node.process!.store!;
const wait = <T>(cluster: SimCluster, promise: Promise<T>): Promise<T> => cluster.clock.wait(promise, 60_000);
const allServe = (cluster: SimCluster): Promise<void> =>
  cluster.waitUntil(
    () => cluster.serving.length === cluster.nodes.length,
    60_000,
    () => 'not all replicas serve',
  );

test('two sites that have removed each other by force say so, and one joins the other', async () => {
  const cluster = makeCluster(4);
  for (const node of cluster.nodes) node.start();
  await allServe(cluster);
  await cluster.advance(3_000);
  const [a, b] = [cluster.nodes.slice(0, 2), cluster.nodes.slice(2)];
  const idsOf = (nodes: readonly SimNode[]): bigint[] => nodes.map(({ slot }) => memberId(slot));
  cluster.net.partition(
    a.map(({ name }) => name),
    b.map(({ name }) => name),
  );
  await wait(cluster, storeOf(a[0]!).cluster.forceRemove(idsOf(b)));
  await wait(cluster, storeOf(b[0]!).cluster.forceRemove(idsOf(a)));
  await wait(cluster, storeOf(a[0]!).kv.put(putRequest('a', Buffer.from('of a'))));
  await wait(cluster, storeOf(b[0]!).kv.put(putRequest('b', Buffer.from('of b'))));
  // They accept it when their links to the other site have timed out.
  await cluster.waitUntil(
    () => cluster.nodes.every((node) => storeOf(node).membership.configuration.members.length === 2),
    120_000,
    () => 'not all replicas know the removal at their site',
  );
  expect(cluster.nodes.map((node) => storeOf(node).raisedAlarms)).toEqual([[], [], [], []]);
  cluster.net.partition(cluster.nodes.map(({ name }) => name));
  await cluster.advance(130_000);
  for (const node of cluster.nodes) {
    expect(storeOf(node).raisedAlarms).toEqual(['SPLIT-CLUSTER']);
    const others = (a.includes(node) ? b : a).map(({ slot }) => memberId(slot).toString(16));
    expect(storeOf(node).problems.join()).toContain(`edgestore member force-remove ${others.join(' ')}`);
  }

  // The command in the message, at the site to keep.
  await wait(cluster, storeOf(a[0]!).cluster.forceRemove(idsOf(b)));
  await cluster.advance(130_000);
  await allServe(cluster);
  for (const node of cluster.nodes) {
    const { membership, keyspace, raisedAlarms } = storeOf(node);
    expect(raisedAlarms).toEqual([]);
    expect(membership.configuration.members.map(({ name }) => name)).toEqual(['r0', 'r1', 'r2', 'r3']);
    expect(['a', 'b'].map((key) => Buffer.from(keyspace.get(key)!.value).toString())).toEqual([
      'of a',
      'of b',
    ]);
  }
});

test('a site of one member brings back no deleted key after a split, and keeps its local keys', async () => {
  const cluster = await ScriptedCluster.start({ localKeys: ['j'] });
  await cluster.write(1, 'deleted', 'old');
  await cluster.write(0, 'j0', 'local');
  await cluster.synchronize();
  cluster.net.partition(['r0'], ['r1', 'r2']);
  await cluster.answer(cluster.store(0).cluster.forceRemove([memberId(1), memberId(2)]));
  await cluster.answer(cluster.store(1).cluster.forceRemove([memberId(0)]));
  await cluster.write(0, 'deleted', 'updated');
  await cluster.write(1, 'deleted', null);
  for (let i = 0; i < 200; i++) await cluster.write(1 + (i % 2), 'garbage', String(i));
  cluster.net.partition(['r0', 'r1', 'r2']);
  await cluster.advance(130_000);
  await cluster.answer(cluster.store(1).cluster.forceRemove([memberId(0)]));
  await cluster.advance(130_000);
  await cluster.synchronize();
  cluster.expectEverywhere('deleted', null);
  expect(cluster.store(0).keyspace.get('j0')).not.toBeNull();
});

test('replicas with different --local-keys raise an alarm that names both values', async () => {
  const cluster = makeCluster(3);
  cluster.nodes[0]!.start();
  await cluster.advance(1_000);
  Object.assign(cluster.options, { localKeys: ['x/', 'events/'] });
  for (const node of cluster.nodes) node.start();
  await allServe(cluster);
  await cluster.advance(3_000);
  for (const node of cluster.nodes) {
    const { raisedAlarms, problems } = storeOf(node);
    expect(raisedAlarms).toEqual(['LOCAL-KEYS']);
    expect(problems.join()).toContain('--local-keys is "');
    for (const value of ['""', '"events/,x/"']) expect(problems.join()).toContain(value);
  }
  cluster.nodes[0]!.kill('process');
  cluster.nodes[0]!.start();
  await allServe(cluster);
  await cluster.advance(3_000);
  expect(cluster.nodes.map((node) => storeOf(node).raisedAlarms)).toEqual([[], [], []]);
});
