/** Merge records change nothing that clients see (protocol rule 4). */
import { expect, test } from '@jest/globals';
import { Space } from '../replication/types.ts';
import { configMap, put, SalvageCluster } from '../testing/salvage-cluster.ts';
import { twoStores } from '../testing/two-stores.ts';
import type { Store } from './store.ts';
import type { StoreOptions } from './types.ts';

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

test('another member writes the merge record if the owner of the highest sibling does not', async () => {
  const cluster = new SalvageCluster();
  await cluster.start();
  const restartR1 = async (options: Partial<StoreOptions>): Promise<void> => {
    await cluster.wait(cluster.stores[1]!.maintenance.defragment());
    await cluster.wait(cluster.stores[1]!.stop());
    cluster.stores[1] = await cluster.open(1, options);
    await cluster.wait(cluster.stores[1].resume());
  };
  // With merging turned off, r1 keeps only the highest of the two writes.
  await restartR1({ merging: null });
  await cluster.write(0, configMap({ a: '1' }));
  await cluster.raiseStamps(1, 5);
  await cluster.write(1, configMap({ b: '1' }));
  await cluster.exchange(1, 0, 1);
  await restartR1({});
  await cluster.exchange(2, 0, 1, 2);
  const pending = (): number[] => cluster.stores.map(({ keyspace }) => keyspace.siblings!.size);
  expect(pending()).toEqual([1, 0, 1]);

  await cluster.clock.run(700_000);
  await cluster.exchange(2, 0, 1, 2);
  expect(pending()).toEqual([0, 0, 0]);
  expect(cluster.data()).toEqual({ b: '1' });
});

test('the merge records of members that cannot reach each other are no conflict', async () => {
  const cluster = new SalvageCluster();
  await cluster.start();
  await cluster.write(0, put(key, 'a'));
  await cluster.write(1, put(key, 'b'));
  for (let round = 0; round < 2; round++)
    for (const to of cluster.stores)
      for (const from of cluster.stores)
        if (to !== from) await cluster.wait(to.replica.sync.applyResponse(await cluster.response(to, from)));
  await cluster.clock.run(1_000_000);
  await cluster.exchange(2, 0, 1, 2);
  expect(cluster.stores[0]!.conflicts.entries).toHaveLength(1);
});
