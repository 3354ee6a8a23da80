/** The other member loses its copy of the data between a drain and the removal of the drained replica. */
import { expect, test } from '@jest/globals';
import { memberId } from '../cluster/node-settings.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

async function drainedOneOfTwo() {
  const cluster = await ScriptedCluster.start({ replicas: 2 });
  await cluster.write(0, 'key', 'acknowledged');
  await cluster.synchronize();
  const drain = cluster.node(1).process!.drainController!;
  await cluster.answer(drain.drain());
  return { cluster, drain };
}

test('a drained replica does not leave before a member with a new disk has caught up', async () => {
  const { cluster, drain } = await drainedOneOfTwo();
  const { membership } = cluster.store(1);
  cluster.node(0).loseDisk();
  cluster.node(0).start();
  // The request arrives while the new disk is being admitted, and is decided after that.
  const leaving = Promise.withResolvers<unknown>();
  const answerJoin = membership.answerJoin.bind(membership);
  membership.answerJoin = (request) => {
    const response = answerJoin(request);
    leaving.resolve(drain.leave());
    return response;
  };
  await expect(cluster.answer(leaving.promise)).rejects.toThrow('it is draining');
  await cluster.answer(drain.drain());
  await cluster.answer(drain.leave());
  await cluster.everywhere(
    'is not alone with the data',
    (store) => store.soleMember && store.keyspace.get('key') !== null,
    [cluster.node(0)],
  );
});

test('a replica is no longer drained when the only other member is evicted', async () => {
  const { cluster, drain } = await drainedOneOfTwo();
  await cluster.answer(cluster.store(1).cluster.evict(memberId(0)));
  expect(drain.state).toBe('draining');
});
