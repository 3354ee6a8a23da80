/** The steps of docs/operations/recovery.md#removing-a-faulty-member work against a member that resists. */
import { expect, test } from '@jest/globals';
import { encodeMessage } from '../../../replication/gossip/wire.ts';
import { forceRemove } from '../../../server/lifecycle/force-remove.ts';
import { encodeConfiguration } from '../../../replication/membership/codec.ts';
import { joining } from '../../../replication/membership/configuration.ts';
import { memberId } from '../cluster/node-settings.ts';
import { ScriptedCluster, storeOf } from './scripted-cluster.ts';

/** Cuts off the last member, removes these members by force, and checks that the others are one cluster. */
async function cutOffAndRemove(cluster: ScriptedCluster, ids: readonly bigint[]): Promise<void> {
  const honest = cluster.nodes.slice(0, -1);
  const names = honest.map(({ name }) => name);
  cluster.net.partition(names, [cluster.nodes.at(-1)!.name]);
  await cluster.advance(30_000);
  await cluster.answer(forceRemove(cluster.store(0), cluster.node(0).process!.replication!, ids));
  await cluster.advance(3_000);
  await cluster.write(0, 'key', 'value');
  cluster.node(0).kill('process');
  cluster.node(0).start();
  await cluster.everywhere('lacks the key', ({ keyspace }) => keyspace.get('key') !== null, honest);
  for (const node of honest)
    expect(storeOf(node).membership.configuration.members.map(({ name }) => name)).toEqual(names);
}

test('a member that has added voters which do not exist can only be removed by force', async () => {
  const cluster = await ScriptedCluster.start();
  await cluster.synchronize();
  const hostile = cluster.store(2).membership;
  const invented = [8, 9];
  for (const slot of invented) {
    const voter = { id: memberId(slot), name: `x${slot}`, slot, incarnation: 1, peerURLs: [], earlier: [] };
    await cluster.answer(hostile.propose(joining(voter)));
  }
  await cluster.advance(1_000);
  hostile.agreement.receive = () => {};
  await expect(cluster.answer(cluster.store(0).cluster.remove(memberId(2)))).rejects.toThrow('timed out');
  await cutOffAndRemove(cluster, [2, ...invented].map(memberId));
});

test('a member cannot prevent its removal by using up the numbers of configurations', async () => {
  // Of two members, neither is a majority that could object.
  const cluster = await ScriptedCluster.start({ replicas: 2 });
  await cluster.synchronize();
  const forged = { ...cluster.store(1).membership.configuration, number: Number.MAX_SAFE_INTEGER };
  cluster.net.inject('r1', 'r0', encodeMessage({ type: 'config', bytes: encodeConfiguration(forged) }));
  await cluster.advance(1_000);
  await cutOffAndRemove(cluster, [memberId(1)]);
});

test('a member that was removed by force cannot use up the numbers either', async () => {
  const cluster = await ScriptedCluster.start({ replicas: 2 });
  await cutOffAndRemove(cluster, [memberId(1)]);
  // What it would say in its hello. The alarm then advises removing it once more.
  cluster.store(0).forcedRemovals.seen(memberId(1), Number.MAX_SAFE_INTEGER);
  await cutOffAndRemove(cluster, [memberId(1)]);
});

test('force-remove does not split the others while the member prevents the vote', async () => {
  const cluster = await ScriptedCluster.start();
  await cluster.synchronize();
  const store = cluster.store(0);
  store.cluster.removeUndrained = () => Promise.reject(new Error('timed out'));
  const removal = forceRemove(store, cluster.node(0).process!.replication!, [memberId(2)]);
  await expect(cluster.answer(removal)).rejects.toThrow('r2 is still running');
  expect(store.membership.number).toBe(1);
  await cutOffAndRemove(cluster, [memberId(2)]);
});
