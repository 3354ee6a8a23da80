/** Values that become objects, because encryption at rest is turned off and the objects are written again. */
import { expect, test } from '@jest/globals';
import { put, SalvageCluster } from '../testing/salvage-cluster.ts';

const key = '/registry/things/x';
const encrypted = (text: string) => put(key, `k8s:enc:aescbc:v1:${text}`);
const plain = (apiVersion: string, kind: string) =>
  put(key, JSON.stringify({ apiVersion, kind, metadata: { name: 'x', uid: 'u' } }));
const OBJECTS = [
  ['Secret', plain('v1', 'Secret')],
  ['Lease', plain('coordination.k8s.io/v1', 'Lease')],
] as const;

async function withEncryptedValue(): Promise<SalvageCluster> {
  const cluster = new SalvageCluster();
  await cluster.start();
  await cluster.write(0, encrypted('1'));
  await cluster.exchange(2, 0, 1, 2);
  return cluster;
}

test.each(OBJECTS)('decrypting a %s does not undo its concurrent deletion', async (_, object) => {
  const cluster = await withEncryptedValue();
  await cluster.write(1, encrypted('2'), object);
  await cluster.write(0, put(key, null));
  await cluster.exchange(2, 0, 1, 2);
  expect(cluster.get(key)).toBeNull();
});

test('decrypting an object that has siblings does not undo its concurrent deletion', async () => {
  const cluster = await withEncryptedValue();
  await cluster.write(1, encrypted('a'));
  await cluster.write(2, encrypted('b'));
  await cluster.pull(cluster.stores[1]!, cluster.stores[2]!);
  await cluster.write(1, plain('v1', 'Secret'));
  await cluster.write(0, put(key, null));
  await cluster.exchange(2, 0, 1, 2);
  expect(cluster.get(key)).toBeNull();
});

test('an object that an evicted replica has decrypted stays deleted when that replica returns', async () => {
  const cluster = await withEncryptedValue();
  await cluster.write(2, plain('v1', 'Secret'));
  await cluster.write(0, put(key, null));
  await cluster.evict();
  await cluster.returnWithOldDisk();
  expect(cluster.get(key)).toBeNull();
  expect(cluster.listed()).toHaveLength(1);
});
