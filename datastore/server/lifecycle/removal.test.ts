/** Members that are removed or evicted while their clients write. */
import { expect, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { Space } from '../../replication/types.ts';
import { systemCommitter } from '../../store/committer.ts';
import { putRequest } from '../../testing/simulation/clients/requests.ts';
import { memberId } from '../../testing/simulation/cluster/node-settings.ts';
import type { SimNode } from '../../testing/simulation/cluster/node.ts';
import { ScriptedCluster, storeOf } from '../../testing/simulation/scenarios/scripted-cluster.ts';
import { forceRemove } from './force-remove.ts';

async function start(replicas = 3): Promise<ScriptedCluster> {
  const cluster = await ScriptedCluster.start({ replicas });
  await cluster.synchronize();
  return cluster;
}

/** Writes at a replica whenever it serves. @returns the keys that it has acknowledged so far */
function keepWriting(cluster: ScriptedCluster, node: SimNode, everyMs = 2): string[] {
  const acknowledged: string[] = [];
  const put = (n: number): void => {
    const key = `${node.name}/${n}`;
    if (node.serving)
      Promise.resolve(node.process!.endpoint.kv.put(putRequest(key, Buffer.from('v'), 0n))).then(
        () => node.serving && acknowledged.push(key),
        () => {},
      );
    if (!node.left) cluster.clock.after(everyMs, () => put(n + 1));
  };
  put(0);
  return acknowledged;
}

async function expectGoneWithoutLoss(cluster: ScriptedCluster, node: SimNode, keys: string[]): Promise<void> {
  await cluster.advance(20_000);
  expect([node.left, keys.length > 0]).toEqual([true, true]);
  for (const other of cluster.nodes)
    expect(keys.filter((key) => storeOf(other).keyspace.get(key) === null)).toEqual([]);
}

const remove = (cluster: ScriptedCluster, at: number, slot: number) =>
  cluster.answer(cluster.store(at).cluster.remove(memberId(slot)));

test.each([
  { replicas: 3, at: 0 },
  { replicas: 3, at: 1 },
  { replicas: 2, at: 0 },
  { replicas: 2, at: 1 },
])(
  'a removed replica acknowledges no further writes: r1 of $replicas, told to r$at',
  async ({ replicas, at }) => {
    const cluster = await start(replicas);
    const node = cluster.node(1);
    const keys = keepWriting(cluster, node);
    await cluster.advance(100);
    const startMs = cluster.clock.monotonicMs();
    expect(await remove(cluster, at, 1)).toHaveLength(replicas - 1);
    // kubeadm waits no longer.
    expect(cluster.clock.monotonicMs() - startMs).toBeLessThan(2_000);
    expect(node.serving).toBe(false);
    await expectGoneWithoutLoss(cluster, node, keys);
  },
);

test('a member that is only in reach through a third one is drained, too', async () => {
  const cluster = await start();
  cluster.net.cut('r0', 'r2');
  await cluster.advance(20_000);
  const node = cluster.node(2);
  const keys = keepWriting(cluster, node, 20);
  await remove(cluster, 0, 2);
  expect(node.serving).toBe(false);
  await expectGoneWithoutLoss(cluster, node, keys);
});

test('so is one behind a metered link of that third member, which passes on few beats', async () => {
  const cluster = await ScriptedCluster.start({ peerBandwidths: [{ name: 'r2', bytesPerS: 20_000 }] });
  cluster.net.cut('r0', 'r2');
  // After a restart, r0 knows of no metered link.
  cluster.node(0).kill('process');
  cluster.node(0).start();
  await cluster.advance(40_000);
  const { replication } = cluster.node(0).process!;
  const isSilent = () => replication!.awayMs(cluster.store(2).self.slot) > limits.removal_silence_ms;
  await cluster.waitUntil(
    () => !isSilent(),
    60_000,
    () => 'no beat arrives',
  );
  await cluster.waitUntil(isSilent, 60_000, () => 'the beats are never late');
  const node = cluster.node(2);
  const keys = keepWriting(cluster, node, 20);
  await remove(cluster, 0, 2);
  expect(node.serving).toBe(false);
  await expectGoneWithoutLoss(cluster, node, keys);
});

test('two members that are told to remove each other lose nothing', async () => {
  const cluster = await start();
  const nodes = [cluster.node(1), cluster.node(2)];
  const keys = nodes.map((node) => keepWriting(cluster, node, 500));
  await cluster.advance(100);
  for (const [at, slot] of [
    [1, 2],
    [2, 1],
  ] as const)
    cluster
      .store(at)
      .cluster.remove(memberId(slot))
      .catch(() => {});
  await cluster.advance(limits.removal_hold_ms + 10_000);
  const written = keys.flat();
  await cluster.everywhere('lacks a key', ({ keyspace }) =>
    written.every((key) => keyspace.get(key) !== null),
  );
});

test('a member that has just died is removed within the 5 s that etcdctl waits', async () => {
  const cluster = await start();
  cluster.node(2).kill('process');
  const startMs = cluster.clock.monotonicMs();
  expect(await remove(cluster, 0, 2)).toHaveLength(2);
  expect(cluster.clock.monotonicMs() - startMs).toBeLessThan(5_000);
});

test('a running member is removed while another one is down', async () => {
  const cluster = await start(4);
  cluster.node(3).leave();
  const node = cluster.node(2);
  const keys = keepWriting(cluster, node);
  await cluster.advance(100);
  await remove(cluster, 2, 2);
  await expectGoneWithoutLoss(cluster, node, keys);
});

test('without a majority, the member is not even drained', async () => {
  const cluster = await start(4);
  for (const index of [2, 3]) cluster.node(index).kill('process');
  await cluster.advance(1_000);
  await expect(remove(cluster, 0, 1)).rejects.toThrow('timed out');
  expect(cluster.node(1).serving).toBe(true);
});

test('a member that cannot hand over its data is not removed, and serves again', async () => {
  const cluster = await start();
  cluster.node(2).process!.replication!.drainObstacle = () => 'a quarantined directory';
  await expect(remove(cluster, 0, 2)).rejects.toThrow('r2 is running, but has not handed over its writes');
  await cluster.advance(1_000);
  expect([cluster.serving.length, cluster.store(0).cluster.members().length]).toEqual([3, 3]);
});

test('a member that waits for its removal refuses clients after a restart, but not for ever', async () => {
  const cluster = await start();
  const node = cluster.node(2);
  // The requester hangs between the drain and the vote.
  await cluster.answer(cluster.store(0).cluster.safeRemoval!.takeOverData(memberId(2)));
  expect(() => node.process!.drainController!.undrain()).toThrow('being removed');
  node.kill('process');
  node.start();
  await cluster.advance(limits.removal_hold_ms / 2);
  expect(node.serving).toBe(false);
  const { number } = cluster.store(0).membership;
  await cluster.synchronize();
  // The new configuration rules out a late decision.
  expect(cluster.store(0).membership.number).toBe(number + 1);
});

test('a member of an earlier release is removed only once it has been drained', async () => {
  const cluster = await start();
  const node = cluster.node(2);
  const value = Buffer.from(JSON.stringify({ name: 'r2', clientURLs: [] }));
  const key = `member/${memberId(2).toString(16)}`;
  await cluster.answer(
    systemCommitter(storeOf(node).replica)([{ space: Space.system, key, value, lease: 0n }]),
  );
  const keys = keepWriting(cluster, node);
  await cluster.advance(100);
  await expect(remove(cluster, 0, 2)).rejects.toThrow('r2 runs an earlier release');
  await cluster.answer(node.process!.drainController!.drain());
  await remove(cluster, 0, 2);
  await expectGoneWithoutLoss(cluster, node, keys);
});

test.each([
  { majority: 'is connected', replicas: 3, lost: [] },
  { majority: 'is lost', replicas: 4, lost: [3, 2] },
])('force-remove drains a member that runs, if the majority $majority', async ({ replicas, lost }) => {
  const cluster = await start(replicas);
  for (const index of lost) cluster.node(index).leave();
  const node = cluster.node(1);
  const keys = keepWriting(cluster, node, lost.length > 0 ? 5 : 2);
  await cluster.advance(100);
  const ids = [1, ...lost].map(memberId);
  await cluster.answer(forceRemove(cluster.store(0), cluster.node(0).process!.replication!, ids));
  expect(node.serving).toBe(false);
  await expectGoneWithoutLoss(cluster, node, keys);
});

test('a member that is evicted while it is connected returns with all its writes', async () => {
  const cluster = await start();
  const keys = keepWriting(cluster, cluster.node(2), 5);
  await cluster.advance(100);
  await cluster.answer(cluster.store(0).cluster.evict(memberId(2)));
  await cluster.advance(1_000);
  const written = [...keys];
  await cluster.everywhere('lacks a key', ({ keyspace }) =>
    written.every((key) => keyspace.get(key) !== null),
  );
  expect(cluster.store(0).membership.number).toBeGreaterThan(2);
});
