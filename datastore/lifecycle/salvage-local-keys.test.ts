/** What becomes of the local keys (`--local-keys`) of a replica that has to join again. */
import { expect, test } from '@jest/globals';
import { deleteRecord, putRecord } from '../lease/record.ts';
import { removing } from '../membership/configuration.ts';
import type { Write } from '../replica/types.ts';
import { COMPACT_KEY } from '../store/compact-key.ts';
import { CONFLICTS, put, SalvageCluster } from '../testing/salvage-cluster.ts';

async function withLocalKeys(...writes: Write[]): Promise<SalvageCluster> {
  const cluster = new SalvageCluster();
  await cluster.start();
  await writeLocally(cluster, ...writes);
  return cluster;
}

async function writeLocally(cluster: SalvageCluster, ...writes: Write[]): Promise<void> {
  for (const write of writes) await cluster.wait(cluster.stores[2]!.replica.commitLocal([write]).durable);
}

/** The value of a key at each replica. */
const valuesOf = ({ stores }: SalvageCluster, key: string): (string | null)[] =>
  stores.map(({ keyspace }) => {
    const version = keyspace.get(key);
    return version === null ? null : Buffer.from(version.value).toString();
  });

const grant = (id: bigint): Write => putRecord(id, { keeper: 2, epoch: 0, ttl: 3_600 });

test('an evicted replica has its local keys again when it returns, and no other gets them', async () => {
  const cluster = await withLocalKeys(
    put('kept', 'old'),
    put('kept', 'new'),
    put('empty', ''),
    put('deleted', '1'),
    put('deleted', null),
    put(COMPACT_KEY, '12345'),
  );
  await cluster.evict();
  await cluster.returnWithOldDisk();
  expect(valuesOf(cluster, 'kept')).toEqual([null, null, 'new']);
  expect(valuesOf(cluster, 'empty')).toEqual([null, null, '']);
  expect(valuesOf(cluster, 'deleted')).toEqual([null, null, null]);
  // It names a revision of the old directory.
  expect(valuesOf(cluster, COMPACT_KEY)[2]).not.toBe('12345');
  expect(await cluster.disk.exists(CONFLICTS)).toBe(false);
});

test('local keys return even if the logs of the directory have been retired', async () => {
  const cluster = await withLocalKeys(put('local', '1'));
  await cluster.write(2, put('unseen', '1'));
  await cluster.evict();
  await cluster.decide(removing(3n), 0, 1);
  await cluster.exchange(8, 0, 1);
  expect(cluster.stores[0]!.replica.logs.retired.size).toBe(1);
  await cluster.returnWithOldDisk();
  expect(valuesOf(cluster, 'local')).toEqual([null, null, '1']);
});

test('a local key returns with its lease, and is listed if the lease has ended', async () => {
  const cluster = await withLocalKeys();
  await cluster.write(2, grant(7n));
  await cluster.exchange(3, 0, 1, 2);
  await cluster.write(2, grant(8n));
  await writeLocally(cluster, { ...put('ended', '1'), lease: 7n }, { ...put('leased', '2'), lease: 8n });
  await cluster.write(0, deleteRecord(7n));
  await cluster.evict();
  await cluster.returnWithOldDisk();
  expect(valuesOf(cluster, 'ended')).toEqual([null, null, null]);
  expect(cluster.stores[2]!.keyspace.get('leased')?.lease).toBe(8n);
  expect(cluster.listed()).toEqual(['ended=1']);
});

test('a local key whose lease has expired does not stop the salvage', async () => {
  const cluster = await withLocalKeys();
  await cluster.write(2, grant(7n));
  await cluster.exchange(3, 0, 1, 2);
  await writeLocally(cluster, { ...put('/registry/masterleases/10.0.0.2', '1'), lease: 7n });
  await cluster.write(2, put('unseen', '1'));
  await cluster.write(0, deleteRecord(7n));
  await cluster.evict();
  await cluster.returnWithOldDisk();
  expect(cluster.get('unseen')).toBe('1');
});

test('a salvage that is repeated does not undo later writes of local keys', async () => {
  const cluster = await withLocalKeys(put('same', '1'), put('changed', 'old'), put('deleted', 'old'));
  await cluster.evict();
  await cluster.returnWithOldDisk();
  await writeLocally(cluster, put('changed', 'new'), put('deleted', null));
  await cluster.wait(cluster.disk.remove('data/aside-1/offered'));
  await cluster.salvage();
  expect(['same', 'changed', 'deleted'].map((key) => valuesOf(cluster, key)[2])).toEqual(['1', 'new', null]);
  expect(cluster.listed()).toEqual(['changed=old', 'deleted=old']);
});

test('a replica that was started on a copy of the disk of another does not get its local keys', async () => {
  const cluster = await withLocalKeys();
  await cluster.wait(cluster.stores[1]!.replica.commitLocal([put('address', 'r1')]).durable);
  await cluster.evict();
  cluster.cloneDisk(1);
  await cluster.returnWithOldDisk();
  expect(valuesOf(cluster, 'address')).toEqual([null, 'r1', null]);
});

test('thousands of local keys return', async () => {
  const cluster = await withLocalKeys();
  const writes = Array.from({ length: 2_500 }, (_, n) => put(`local/${n}`, String(n)));
  await cluster.wait(cluster.stores[2]!.replica.commitLocal(writes).durable);
  await cluster.evict();
  await cluster.returnWithOldDisk();
  expect(writes.map(({ key }) => valuesOf(cluster, key)[2])).toEqual(writes.map((_, n) => String(n)));
});
