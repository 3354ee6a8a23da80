/** Merge records change nothing that clients see (protocol rule 4). */
import { expect, test } from '@jest/globals';
import { evicting } from '../membership/configuration.ts';
import { Space } from '../replica/types.ts';
import { put, SalvageCluster } from '../testing/salvage-cluster.ts';
import { twoStores } from '../testing/two-stores.ts';
import type { Store } from './store.ts';

const key = '/registry/things/x';
const object = (apiVersion: string, kind: string, metadata: object, spec: object): string =>
  `${JSON.stringify({ apiVersion, kind, metadata: { name: 'x', uid: '1', ...metadata }, spec })}\n`;
const lease = (holderIdentity: string) => object('coordination.k8s.io/v1', 'Lease', {}, { holderIdentity });
const custom = (...finalizers: string[]) => object('a.example/v1', 'Foo', { finalizers }, {});

test.each([
  ['an update of a value that is no object', '1', 'a', 'b', 'last'],
  ['a deletion of a value that is no object', '1', 'a', 'b', null],
  ['an update of an object that merges as a whole', lease('1'), lease('a'), lease('b'), lease('last')],
  ['a new order of a list', custom('x', 'y'), custom('x', 'y', 'a'), custom('x', 'y', 'b'), custom('y', 'x')],
])('a merge record does not undo %s that it has not seen', async (_, first, atA, atB, last) => {
  const conflicts: unknown[] = [];
  const { a, b, wait, pull, simulated } = await twoStores((conflict) => void conflicts.push(conflict));
  const logs = [a, b].map(({ self, replica }) => ({ slot: self.slot, log: replica.log }));
  for (const { replica } of [a, b]) replica.setMembers(logs);
  const write = ({ replica }: Store, text: string | null, name = key) => {
    const value = text === null ? null : Buffer.from(text);
    return wait(replica.commit([{ space: Space.client, key: name, value, lease: 0n }]).durable);
  };
  const exchange = async (): Promise<void> => {
    await pull(a, b);
    await pull(b, a);
    await pull(a, b);
  };
  const expectLast = (): void => {
    for (const { keyspace } of [a, b]) {
      const version = keyspace.get(key);
      expect(version === null ? null : Buffer.from(version.value).toString()).toBe(last);
    }
  };
  await write(a, first);
  await exchange();
  await write(b, atB);
  // Writes of another key give a's sibling, and then a's merge record, the higher stamp.
  await write(a, '', 'other');
  await write(a, atA);
  // Both hold both siblings now, and a knows that.
  await pull(b, a);
  await pull(a, b);
  for (let i = 0; i < 5; i++) await write(a, '', 'other');
  await simulated.run(3_000);
  expect([a, b].map(({ keyspace }) => keyspace.siblings!.size)).toEqual([0, 1]);

  conflicts.length = 0;
  await write(b, last);
  await exchange();
  expectLast();
  expect(conflicts).toEqual([]);
  // The next merge record keeps the value.
  await simulated.run(3_000);
  await exchange();
  expectLast();
});

test('a merge record on a returning disk does not undo a deletion that is still stored', async () => {
  const cluster = new SalvageCluster();
  await cluster.start();
  const [r0, r1, r2] = cluster.stores as [Store, Store, Store];
  const raiseStamps = async (): Promise<void> => {
    for (let n = 0; n < 20; n++) await cluster.write(2, put('pad2', String(n)));
  };
  await cluster.write(0, put(key, 'a'));
  await raiseStamps();
  await cluster.write(2, put(key, 'b'));
  await cluster.pull(r0, r2);
  await cluster.pull(r1, r0);
  await raiseStamps();
  await cluster.pull(r2, r0);
  await cluster.pull(r2, r1);
  expect([r0, r2].map(({ keyspace }) => keyspace.siblings!.size)).toEqual([1, 0]);

  await cluster.write(0, put(key, null));
  await cluster.decide(evicting(3n), 0, 1);
  await cluster.exchange(3, 0, 1);
  await cluster.joinAgain();
  expect(cluster.stores[2]!.keyspace.state.keys.get(key)?.record ?? null).not.toBeNull();
  await cluster.salvage();
  await cluster.serve();
  expect(cluster.get(key)).toBeNull();
  // The key was deleted again, so the result does not depend on how long the first deletion is kept.
  expect(r0.keyspace.state.keys.get(key)?.record?.log).toBe(cluster.stores[2]!.replica.log);
});

test('a merge record of a deletion does not undo a later write on a returning disk', async () => {
  const cluster = new SalvageCluster();
  await cluster.start();
  const [r0, r1, r2] = cluster.stores as [Store, Store, Store];
  const raiseStamps = async (): Promise<void> => {
    for (let n = 0; n < 20; n++) await cluster.write(0, put('pad0', String(n)));
  };
  await cluster.write(0, put(key, 'first'));
  await cluster.exchange(1, 0, 1, 2);
  await cluster.write(2, put(key, 'loses'));
  await raiseStamps();
  await cluster.write(0, put(key, null));
  await cluster.pull(r2, r0);
  await cluster.pull(r1, r2);
  await raiseStamps();
  await cluster.pull(r0, r2);
  await cluster.pull(r0, r1);
  await cluster.clock.run(3_000);
  expect([r0, r2].map(({ keyspace }) => keyspace.siblings!.size)).toEqual([0, 1]);

  await cluster.write(2, put(key, 'created again'));
  await cluster.decide(evicting(3n), 0, 1);
  await cluster.exchange(1, 0, 1);
  await cluster.joinAgain();
  expect(cluster.stores[2]!.keyspace.state.keys.get(key)?.write?.merged).toBe(true);
  await cluster.salvage();
  await cluster.serve();
  expect(cluster.get(key)).toBe('created again');
});
