/**
 * Damaged records in files that a checkpoint covers: in a store that goes on, and in one that is salvaged.
 */
import { expect, test } from '@jest/globals';
import { DamagedError } from '../../../disk/journal/errors.ts';
import type { MemoryDisk } from '../../../testing/memory-disk.ts';
import { configMap, MAP, put, SalvageCluster } from '../../../testing/salvage-cluster.ts';
import { damage, filesWith } from '../../../testing/stored-files.ts';
import type { WatchMessage } from '../../../kv/watch/types.ts';

async function startCluster(size: number) {
  const cluster = new SalvageCluster(size);
  const open = cluster.open.bind(cluster);
  cluster.open = (slot, options) => open(slot, { cacheBytes: 0, ...options });
  await cluster.start();
  const slot = size - 1;
  const store = () => cluster.stores[slot]!;
  const disk = cluster.host(slot).disk as MemoryDisk;
  const defragment = (): Promise<void> => cluster.wait(store().maintenance.defragment());
  async function damagedKeys(): Promise<string[]> {
    const { storage } = store().keyspace.state;
    await cluster.wait(storage.scrub(() => undefined));
    const records = await storage.damagedRecords(() => undefined);
    return records.flatMap(({ writes }) => writes.map(({ key }) => key)).sort();
  }
  return { cluster, store, disk, defragment, damagedKeys };
}

test('a single member serves no damaged value, collects around it, and is cured by new writes', async () => {
  const { cluster, store, disk, defragment, damagedKeys } = await startCluster(1);
  await cluster.write(0, put('a', 'BROKEN'), put('churn', '0'), put('b', 'BROKEN'), put('intact', 'fine'));
  await defragment();
  expect(await damagedKeys()).toEqual([]);
  await damage(disk, 'BROKEN');
  expect(await damagedKeys()).toEqual(['a', 'b']);
  expect(() => cluster.get('a')).toThrow(DamagedError);
  await expect(cluster.wait(store().maintenance.hash())).rejects.toThrow(DamagedError);
  const backup = await cluster.wait(store().maintenance.snapshot());
  await expect(cluster.wait(Array.fromAsync(backup.chunks))).rejects.toThrow(DamagedError);
  backup.release();

  const messages: WatchMessage[] = [];
  const stream = store().watch.open({
    send(message) {
      if (message.type === 'events') for (const { kv } of message.changes) void kv.value;
      messages.push(message);
    },
    ...{ bufferedBytes: 0, onDrain() {}, end() {} },
  });
  const flags = { progressNotify: false, noPut: false, noDelete: false, prevKv: false, fragment: false };
  const startRevision = store().keyspace.get('a')!.modRevision;
  stream.create({ range: { start: 'a' }, startRevision, watchId: 0n, ...flags });
  await cluster.clock.run(100);
  expect(messages).toMatchObject([
    { type: 'created' },
    { type: 'canceled', reason: expect.stringContaining('damaged') },
  ]);

  for (let n = 0; n < 40; n++) await cluster.write(0, put('churn', String(n)));
  await defragment();
  expect(store().replica.logs.docs.get(store().replica.log)!.records).toBeLessThan(15);
  await cluster.write(0, put('a', 'new'), put('b', null));
  await cluster.wait(store().kv.compact(store().keyspace.visibleRevision, true));
  await defragment();
  expect(await damagedKeys()).toEqual([]);
  expect(filesWith(disk, 'ROKEN')).toEqual([]);
  expect(['a', 'b', 'intact'].map((key) => cluster.get(key))).toEqual(['new', null, 'fine']);
  expect(cluster.failures).toEqual([]);
});

test.each([0, 2])('in a cluster, r%d can overwrite and delete what is damaged at r2', async (writer) => {
  const { cluster, store, disk, defragment } = await startCluster(3);
  await cluster.write(1, configMap({ a: 'BROKEN' }), put('opaque', 'BROKEN'), put(`${MAP}2`, 'BROKEN'));
  await cluster.exchange(1, 0, 1, 2);
  await defragment();
  await damage(disk, 'BROKEN');
  await cluster.write(writer, configMap({ a: 'new' }), put('opaque', 'new'), put(`${MAP}2`, null));
  await cluster.exchange(2, 0, 1, 2);
  await cluster.wait(store().stop());
  cluster.stores[2] = await cluster.open(2);
  expect([cluster.data(), cluster.get('opaque'), cluster.get(`${MAP}2`)]).toEqual([
    { a: 'new' },
    'new',
    null,
  ]);
  expect(cluster.failures).toEqual([]);
});

test('a salvage loses only the damaged records that no peer has', async () => {
  const { cluster, disk, defragment } = await startCluster(3);
  await cluster.write(2, put('replicated', 'BROKEN 1'), put('updated', 'old'), configMap({ a: 'BROKEN 2' }));
  await cluster.exchange(2, 0, 1, 2);
  await cluster.write(
    2,
    put('before', 'b'),
    put('lost', 'BROKEN 3'),
    put('updated', 'BROKEN 4'),
    put('after', 'a'),
  );
  await defragment();
  await cluster.write(2, put('in the journal', 'j'), configMap({ a: 'new' }));
  await damage(disk, 'BROKEN');
  await cluster.returnWithOldDisk();
  const keys = ['replicated', 'before', 'lost', 'updated', 'after', 'in the journal'];
  expect(keys.map((key) => cluster.get(key))).toEqual(['BROKEN 1', 'b', null, 'old', 'a', 'j']);
  expect(cluster.data()).toEqual({ a: 'new' });
});

test('a salvage loses only the records of a missing file', async () => {
  const { cluster, disk, defragment } = await startCluster(3);
  await cluster.write(2, put('replicated', 'r'));
  await cluster.exchange(2, 0, 1, 2);
  await cluster.write(2, put('lost', 'MISSING'));
  await defragment();
  await cluster.write(2, put('after', 'a'));
  for (const path of filesWith(disk, 'MISSING')) await disk.remove(path);
  await cluster.returnWithOldDisk();
  expect(['replicated', 'lost', 'after'].map((key) => cluster.get(key))).toEqual(['r', null, 'a']);
});
