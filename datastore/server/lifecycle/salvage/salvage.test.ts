/** Protocol rules 16 and 17: what becomes of the writes of a replica that was evicted while it was away. */
import { expect, test } from '@jest/globals';
import { limits } from '../../../base/limits.ts';
import { deleteRecord, putRecord } from '../../../replication/log/lease-record.ts';
import { removing } from '../../../replication/membership/configuration.ts';
import type { Write } from '../../../replication/types.ts';
import type { Store } from '../../../store/store.ts';
import { configMap, CONFLICTS, MAP, put, SalvageCluster } from '../../../testing/salvage-cluster.ts';

test('a replica that was evicted while it was away loses none of its writes', async () => {
  const cluster = new SalvageCluster();
  await cluster.start();
  await cluster.write(0, put('changed', 'old'), put('deleted', 'old'), configMap({ a: '1' }));
  await cluster.exchange(3, 0, 1, 2);
  await cluster.write(2, put('changed', 'new'), put('deleted', null), put('created', '1'));
  await cluster.write(2, put('created', '2'), configMap({ a: '1', b: '2' }));
  await cluster.write(0, configMap({ a: '1', c: '3' }));
  await cluster.evict();
  // The log of the evicted member is not retired, since its disk may have more of it.
  expect(cluster.stores[0]!.replica.logs.retired.size).toBe(0);
  await cluster.returnWithOldDisk();
  expect(['changed', 'deleted', 'created'].map((key) => cluster.get(key))).toEqual(['new', null, '2']);
  expect(cluster.data()).toEqual({ a: '1', b: '2', c: '3' });
  expect(await cluster.disk.exists(CONFLICTS)).toBe(false);
});

test('of a damaged disk, everything before the damage is salvaged', async () => {
  const cluster = new SalvageCluster();
  await cluster.start();
  await cluster.write(2, put('before', '1'), put('damaged', 'unreadable'), put('after', '1'));
  await cluster.evict();
  await cluster.returnWithOldDisk('unreadable');
  expect(['before', 'damaged', 'after'].map((key) => cluster.get(key))).toEqual(['1', null, null]);
});

test('a key that was deleted while a replica was away does not return with it', async () => {
  const cluster = new SalvageCluster();
  await cluster.start();
  await cluster.write(0, put('k', 'old'), configMap({ a: '1' }));
  await cluster.exchange(3, 0, 1, 2);
  await cluster.write(2, put('k', 'edited'), put('k', 'edited again'), configMap({ a: '2' }));
  await cluster.write(0, put('k', null), put(MAP, null));
  await cluster.evict();
  // The others have forgotten the deletions.
  const { keys } = cluster.stores[0]!.keyspace.state;
  expect([keys.get('k')?.record ?? null, keys.get(MAP)?.record ?? null]).toEqual([null, null]);
  await cluster.returnWithOldDisk();
  expect([cluster.get('k'), cluster.get(MAP)]).toEqual([null, null]);
  const lost = cluster.stores[2]!.conflicts.entries.map(({ key, value }) => [key, value?.toString()]);
  expect(lost.map(([key]) => key)).toEqual(expect.arrayContaining(['k', MAP]));
});

test('a field changed while a replica was away is not undone by its older version', async () => {
  const cluster = new SalvageCluster();
  await cluster.start();
  await cluster.write(0, configMap({ a: 'old', b: '1' }));
  await cluster.exchange(3, 0, 1, 2);
  // The edit has a higher stamp than those of the others.
  for (let n = 0; n < 60; n++) await cluster.write(2, put('pad2', String(n)));
  await cluster.write(2, configMap({ a: 'old', b: '2' }));
  await cluster.write(0, configMap({ a: 'new', b: '1' }));
  await cluster.evict();
  // Both remaining members hold the change of `a`, but its dot keeps its name for the evicted one.
  await cluster.write(0, configMap({ a: 'new', b: '1', c: '1' }));
  await cluster.exchange(2, 0, 1);
  await cluster.returnWithOldDisk();
  expect(cluster.data()).toEqual({ a: 'new', b: '2', c: '1' });
});

test('if the log of a quarantined disk has been retired, keys created there are created again', async () => {
  const cluster = new SalvageCluster();
  await cluster.start();
  await cluster.write(0, put('changed', 'old'), put('deleted', 'old'));
  await cluster.exchange(3, 0, 1, 2);
  await cluster.write(
    2,
    put('created', '1'),
    put('created', '2'),
    put('changed', 'new'),
    put('deleted', 'new'),
  );
  await cluster.write(0, put('deleted', null));
  await cluster.evict();
  // An administrator has removed the member, so its log need not be kept for its return.
  await cluster.decide(removing(3n), 0, 1);
  await cluster.exchange(8, 0, 1);
  expect(cluster.stores[0]!.replica.logs.retired.size).toBe(1);
  await cluster.returnWithOldDisk();
  expect(['created', 'changed', 'deleted'].map((key) => cluster.get(key))).toEqual(['2', 'old', null]);
  const unseen = cluster.stores[2]!.conflicts.entries.filter(({ rule }) => rule === 'unseen');
  expect(unseen.map(({ key }) => key).sort()).toEqual(['changed', 'deleted']);
  const listed = Buffer.from(cluster.disk.peek('data/aside-1/unmerged.jsonl'));
  expect(listed.toString().trim().split('\n').sort()).toEqual(
    ['changed', 'deleted'].map((key) => JSON.stringify({ key: btoa(key), value: btoa('new') })),
  );
});

test('the keys of a lease that has ended while its keeper was evicted are listed as lost', async () => {
  const cluster = new SalvageCluster();
  await cluster.start();
  await cluster.write(2, putRecord(7n, { keeper: 2, epoch: 0, ttl: 3_600 }), {
    ...put('lock', '1'),
    lease: 7n,
  });
  await cluster.exchange(3, 0, 1, 2);
  await cluster.write(0, put('lock', null), deleteRecord(7n));
  await cluster.evict();
  await cluster.returnWithOldDisk();
  expect([cluster.get('lock'), cluster.stores[2]!.leases.exists(7n)]).toEqual([null, false]);
  expect(cluster.stores[2]!.conflicts.entries.map(({ key }) => key)).toEqual(['lock']);
  expect(cluster.listed()).toEqual(['lock=1']);
});

test('a key of an expired lease is listed with its value, not with one that had lost', async () => {
  const cluster = new SalvageCluster();
  await cluster.start();
  const key = '/registry/masterleases/a';
  await cluster.write(2, putRecord(7n, { keeper: 2, epoch: 0, ttl: 3_600 }));
  await cluster.write(0, put(key, 'loses'));
  await cluster.pull(cluster.stores[1]!, cluster.stores[2]!);
  await cluster.raiseStamps(1, 5);
  await cluster.write(1, { ...put(key, 'wins'), lease: 7n });
  await cluster.pull(cluster.stores[2]!, cluster.stores[0]!);
  await cluster.pull(cluster.stores[2]!, cluster.stores[1]!);
  await cluster.exchange(1, 0, 1);
  await cluster.write(0, put(key, null), deleteRecord(7n));
  await cluster.evict();
  await cluster.returnWithOldDisk();
  expect(cluster.listed()).toEqual([`${key}=wins`]);
});

test('a key that was created with a lease that has ended meanwhile is listed as lost', async () => {
  const cluster = new SalvageCluster();
  await cluster.start();
  const grant = (id: bigint): Write => putRecord(id, { keeper: 2, epoch: 0, ttl: 3_600 });
  await cluster.write(2, grant(7n));
  await cluster.exchange(3, 0, 1, 2);
  await cluster.write(2, { ...put('ended', '1'), lease: 7n }, grant(8n), { ...put('new', '2'), lease: 8n });
  await cluster.write(0, deleteRecord(7n));
  await cluster.evict();
  await cluster.returnWithOldDisk();
  expect([cluster.get('ended'), cluster.get('new'), cluster.listed()]).toEqual([null, '2', ['ended=1']]);
});

/** A cluster whose third replica is evicted with one write that will win, and one that will lose. */
async function withBeatenWrite(): Promise<SalvageCluster> {
  const cluster = new SalvageCluster();
  await cluster.start();
  await cluster.write(2, put('beaten', 'away'), put('created', '1'));
  await cluster.evict();
  await cluster.write(0, put('beaten', 'here'));
  await cluster.joinAgain();
  return cluster;
}

test('writes that lose are listed in a file, and writes that win are not', async () => {
  const cluster = new SalvageCluster();
  await cluster.start();
  await cluster.write(
    0,
    put('edited', 'old'),
    put('deleted', 'old'),
    put('gone', 'old'),
    configMap({ a: '1' }),
  );
  await cluster.exchange(3, 0, 1, 2);
  await cluster.write(0, put('wins', 'here'));
  await cluster.write(
    2,
    put('edited', 'away'),
    put('deleted', null),
    put('gone', null),
    configMap({ a: '2' }),
  );
  await cluster.write(2, put('wins', 'away'));
  await cluster.evict();
  await cluster.write(
    0,
    put('edited', null),
    put('deleted', 'here'),
    put('gone', null),
    configMap({ a: '3' }),
  );
  await cluster.returnWithOldDisk();
  expect(['edited', 'deleted', 'wins'].map((key) => cluster.get(key))).toEqual([null, 'here', 'away']);
  expect(cluster.data()).toEqual({ a: '3' });
  const object = Buffer.from(configMap({ a: '2' }).value!).toString();
  expect(cluster.listed()).toEqual([`${MAP}=${object}`, 'deleted=null', 'edited=away']);
});

test('lost writes beyond the limits of the conflict log outlast the data and a power loss', async () => {
  const cluster = new SalvageCluster();
  await cluster.start();
  const keys = Array.from({ length: limits.conflict_entries + 10 }, (_, n) => `k${n}`);
  const valueOf = (key: string): string => (key === 'k0' ? 'x'.repeat(limits.conflict_value_bytes + 1) : key);
  await cluster.wait(cluster.stores[2]!.replica.commit(keys.map((key) => put(key, valueOf(key)))).durable);
  await cluster.evict();
  await cluster.wait(cluster.stores[0]!.replica.commit(keys.map((key) => put(key, 'here'))).durable);
  await cluster.returnWithOldDisk();
  const keeper = await cluster.removeData();
  expect((await cluster.disk.list('data/aside-1')).filter((name) => name.endsWith('.journal'))).toEqual([]);
  // Conflicts are no fault, so nobody is called. The status goes on showing the directory.
  expect([keeper.problem, keeper.dirs.map(({ salvaged }) => salvaged)]).toEqual([null, [true]]);
  cluster.disk.powerLoss();
  expect(cluster.listed()).toEqual(keys.map((key) => `${key}=${valueOf(key)}`).sort());
});

test('a salvage that starts over after its writes were applied keeps the list', async () => {
  const cluster = await withBeatenWrite();
  let attempts = 0;
  cluster.disk.options.fault = ({ kind, path }) =>
    kind === 'open' && path.endsWith('/offered') && ++attempts < 3 ? 'EIO' : undefined;
  expect([(await cluster.salvage()).failed, attempts]).toEqual([false, 3]);
  expect(cluster.listed()).toEqual(['beaten=away']);
});

test('without room for the list, the salvage waits, so that the writes that win are not lost', async () => {
  const cluster = new SalvageCluster();
  await cluster.start();
  await cluster.write(0, put('changed', 'old'));
  await cluster.exchange(1, 0, 1, 2);
  await cluster.write(2, put('beaten', 'away'), put('changed', 'new'));
  await cluster.evict();
  await cluster.write(0, put('beaten', 'here'));
  await cluster.joinAgain();
  const { clock, disk } = cluster;
  disk.options.fault = ({ kind, path }) => (kind === 'write' && path === CONFLICTS ? 'ENOSPC' : undefined);
  const salvage = await cluster.findQuarantined();
  const done = salvage.run();
  await clock.run(300_000);
  // A replica that served now would let the others retire the old log.
  await cluster.exchange(8, 0, 1, 2);
  expect((await cluster.removeData()).problem).toContain('have not been salvaged');
  delete disk.options.fault;
  await cluster.wait(done);
  if (salvage.failed) await cluster.salvage();
  await cluster.serve();
  expect([cluster.get('changed'), cluster.listed()]).toEqual(['new', ['beaten=away']]);
});

test('a retirement that arrives during the salvage does not make it drop writes', async () => {
  const cluster = new SalvageCluster();
  await cluster.start();
  await cluster.write(2, put('created', '1'));
  await cluster.decide(removing(3n), 0, 1);
  const [adopter, behind] = cluster.stores as [Store, Store];
  for (let n = 0; n < 8 && adopter.replica.logs.retired.size === 0; n++) await cluster.exchange(1, 1, 0);
  expect([adopter, behind].map(({ replica }) => replica.logs.retired.size)).toEqual([1, 0]);
  await cluster.returnWithOldDisk(undefined, async (store) => {
    await cluster.pull(store, behind);
    const retirement = await cluster.response(store, adopter);
    const { sync } = store.replica;
    const apply = sync.applyResponse.bind(sync);
    // The response of the second peer arrives just before the directory's batch.
    sync.applyResponse = (pieces) => {
      sync.applyResponse = apply;
      void apply(retirement);
      return apply(pieces);
    };
  });
  expect(cluster.get('created')).toBe('1');
});

test('nothing is salvaged from the directory of another cluster, as after a restore', async () => {
  const cluster = new SalvageCluster();
  await cluster.start();
  await cluster.write(2, put('former', '1'));
  await cluster.evict();
  await cluster.joinAgain();
  Object.defineProperty(cluster.stores[2]!.membership, 'clusterId', { value: 'another' });
  expect((await cluster.salvage()).failed).toBe(true);
  expect(cluster.stores[2]!.keyspace.get('former')).toBeNull();
  // With this marker, its data would be removed after the retention time.
  expect(await cluster.disk.exists('data/aside-1/offered')).toBe(false);
});

test('a salvage that starts over does not list the keys that it has created again', async () => {
  const cluster = new SalvageCluster();
  await cluster.start();
  await cluster.write(2, put('created', '1'));
  await cluster.decide(removing(3n), 0, 1);
  await cluster.exchange(8, 0, 1);
  await cluster.returnWithOldDisk();
  await cluster.wait(cluster.disk.remove('data/aside-1/offered'));
  await cluster.salvage();
  expect(cluster.get('created')).toBe('1');
  expect((await cluster.removeData()).drainObstacle).toBeNull();
});
