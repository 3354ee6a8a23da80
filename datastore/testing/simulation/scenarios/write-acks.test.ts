/** `--write-acks` together with drains, lost disks and repeated requests. */
import { expect, test } from '@jest/globals';
import { ScriptedCluster } from './scripted-cluster.ts';

test('a drained replica does not count if its report arrives through another member', async () => {
  const cluster = await ScriptedCluster.start({ writeAcks: 3 });
  await cluster.synchronize();
  cluster.net.cut('r0', 'r2');
  await cluster.answer(cluster.node(2).process!.drainController!.drain());
  // Reports are relayed only now and then.
  for (let n = 0; n < 20; n++) await expect(cluster.write(0, 'k', `${n}`)).rejects.toThrow('timed out');
});

test('a joiner counts only once it could give the data to others', async () => {
  const cluster = await ScriptedCluster.start({ writeAcks: 2, replicas: 2 });
  await cluster.synchronize();
  const joiner = cluster.node(1);
  joiner.loseDisk();
  joiner.start();
  await cluster.clock.until(() => joiner.process!.store !== null, 60_000);
  const store = cluster.store(1);
  const becomeReady = store.becomeReady.bind(store);
  const salvage = Promise.withResolvers<void>();
  store.becomeReady = (caughtUp) => salvage.promise.then(() => becomeReady(caughtUp));
  await expect(cluster.write(0, 'k', '1')).rejects.toThrow('timed out');
  expect(store.keyspace.get('k')).not.toBeNull();
  cluster.clock.after(1_000, salvage.resolve);
  await cluster.write(0, 'k', '2');
});

test('a deletion that is repeated after a timeout waits for the copies of the first one', async () => {
  const cluster = await ScriptedCluster.start({ writeAcks: 2, replicas: 2, localKeys: ['local'] });
  await cluster.write(0, 'k', '1');
  cluster.net.cut('r0', 'r1');
  await expect(cluster.write(0, 'k', null)).rejects.toThrow('timed out');
  await expect(cluster.write(0, 'k', null)).rejects.toThrow('timed out');
  await cluster.write(0, 'local', null);
  cluster.net.heal('r0', 'r1');
  await cluster.everywhere('has the key', ({ keyspace }) => keyspace.get('k') === null);
  await cluster.write(0, 'k', null);
});
