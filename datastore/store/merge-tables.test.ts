/** What clients have seen stays when the merge rules or the table of a replica change. */
import { createHash } from 'node:crypto';
import { describe, expect, test } from '@jest/globals';
import { decodeTable } from '../merge/foreign-metadata.ts';
import { defaultMergerOptions, Merger, type MergerOptions } from '../merge/merger.ts';
import { parsePolicy } from '../merge/policy/file.ts';
import { releasedPolicy } from '../merge/policy/released-policy.ts';
import { hashOfTable, RELEASED_TABLES } from '../merge/tables.ts';
import { Space } from '../replication/types.ts';
import { withEarlierRules } from '../testing/earlier-rules.ts';
import { configMap, MAP, put, SalvageCluster } from '../testing/salvage-cluster.ts';
import type { Store } from './store.ts';

const wholeMaps: MergerOptions = {
  ...defaultMergerOptions,
  policy: parsePolicy('{ extends: default, kinds: [{ kinds: [ConfigMap], merge: whole }] }'),
};
const base = { a: '0', b: '0', c: '0', both: '0' };

async function restart(cluster: SalvageCluster, slot: number, merging: MergerOptions | null): Promise<Store> {
  await cluster.wait(cluster.stores[slot]!.stop());
  const store = (cluster.stores[slot] = await cluster.open(slot, { merging }));
  await cluster.wait(store.resume());
  return store;
}

async function started(merging: MergerOptions): Promise<SalvageCluster> {
  const cluster = new SalvageCluster();
  await cluster.start();
  for (const slot of [0, 1, 2]) await restart(cluster, slot, merging);
  await cluster.exchange(2, 0, 1, 2);
  await cluster.write(0, configMap(base));
  await cluster.exchange(2, 0, 1, 2);
  return cluster;
}

/** r0 and r1 have merged their writes, of which that of r1 is the later one. r2 is offline. */
async function withSiblings(merging: MergerOptions): Promise<SalvageCluster> {
  const cluster = await started(merging);
  await cluster.write(0, configMap({ ...base, a: '1', both: 'r0' }));
  await cluster.raiseStamps(1, 4);
  await cluster.write(1, configMap({ ...base, b: '1', both: 'r1' }));
  await cluster.exchange(2, 0, 1);
  return cluster;
}

/** All versions of the object that a client can read at a replica. */
const historyOf = ({ keyspace }: Store): unknown[] =>
  [...keyspace.changes(Math.max(0, keyspace.compactedRevision))]
    .filter(({ kv }) => kv.key === MAP)
    .map(({ kv }) => [kv.modRevision, kv.createRevision, kv.version, Buffer.from(kv.value).toString()]);

const pending = ({ stores }: SalvageCluster): number[] =>
  stores.map(({ keyspace }) => keyspace.siblings!.size);

describe.each([
  ['from the journal', false],
  ['from a snapshot', true],
])('siblings %s, while a site is offline', (_, isSnapshot) => {
  const merged = { ...base, a: '1', b: '1', both: 'r1' };
  test.each([
    ['other rules', withEarlierRules(), defaultMergerOptions, { ...base, a: '1', both: 'r0' }],
    ['a table that merges less', defaultMergerOptions, wholeMaps, merged],
    ['a table that merges more', wholeMaps, defaultMergerOptions, { ...base, b: '1', both: 'r1' }],
  ])('keep their value, history and revisions under %s', async (_, before, after, seen) => {
    const cluster = await withSiblings(before);
    const histories = [0, 1].map((slot) => historyOf(cluster.stores[slot]!));
    for (const slot of [0, 1]) {
      if (isSnapshot) await cluster.wait(cluster.stores[slot]!.maintenance.defragment());
      await restart(cluster, slot, after);
      await cluster.exchange(2, 0, 1);
    }
    expect(cluster.stores[0]!.raisedAlarms).toEqual(['MERGE-TABLES']);
    await cluster.exchange(4, 0, 1, 2);
    expect([cluster.data(), pending(cluster)]).toEqual([seen, [0, 0, 0]]);
    histories.push(historyOf(cluster.stores[2]!));
    for (const slot of [2, 1, 0]) await restart(cluster, slot, after);
    await cluster.exchange(2, 0, 1, 2);
    expect(cluster.stores.map(historyOf)).toEqual(histories);
    expect(cluster.stores.flatMap(({ raisedAlarms }) => raisedAlarms)).toEqual([]);
  });
});

test('a site that was upgraded offline shows what the others have seen, before all is stable', async () => {
  const cluster = await withSiblings(withEarlierRules());
  await restart(cluster, 0, defaultMergerOptions);
  await restart(cluster, 2, defaultMergerOptions);
  await cluster.pull(cluster.stores[2]!, cluster.stores[0]!);
  expect(cluster.data()).toEqual({ ...base, a: '1', both: 'r0' });
});

test('a value that is kept does not undo a later write at another replica', async () => {
  const cluster = await withSiblings(withEarlierRules());
  await cluster.write(1, configMap({ ...base, both: 'later' }));
  await cluster.raiseStamps(0, 9);
  await restart(cluster, 0, defaultMergerOptions);
  await cluster.exchange(4, 0, 1, 2);
  expect(cluster.data()).toEqual({ ...base, both: 'later' });
});

test('until all members have a new table, writes merge with those of an offline site', async () => {
  const cluster = await withSiblings(defaultMergerOptions);
  await cluster.write(2, configMap({ ...base, c: '1' }));
  for (const slot of [0, 1]) await restart(cluster, slot, wholeMaps);
  await cluster.write(0, configMap({ ...base, a: '2', b: '1', both: 'r1' }));
  await cluster.exchange(4, 0, 1, 2);
  expect(cluster.data()).toEqual({ a: '2', b: '1', c: '1', both: 'r1' });

  await restart(cluster, 2, wholeMaps);
  await cluster.exchange(2, 0, 1, 2);
  await cluster.write(0, configMap({ ...base, a: 'loses' }));
  await cluster.raiseStamps(1, 4);
  await cluster.write(1, configMap({ ...base, b: 'wins' }));
  await cluster.exchange(2, 0, 1, 2);
  expect(cluster.data()).toEqual({ ...base, b: 'wins' });
});

test('of writes under different tables the later one wins everywhere, and the other is listed', async () => {
  const cluster = await started(defaultMergerOptions);
  for (const slot of [2, 1, 0]) await restart(cluster, slot, wholeMaps);
  // Only r0 knows that all members have the new table.
  for (const slot of [1, 2]) await cluster.pull(cluster.stores[0]!, cluster.stores[slot]!);
  await cluster.write(0, configMap({ ...base, a: '1' }));
  await cluster.raiseStamps(1, 9);
  await cluster.write(1, configMap({ ...base, b: '1' }));
  await cluster.exchange(1, 0, 1, 2);
  expect(cluster.data()).toEqual({ ...base, b: '1' });
  expect(cluster.stores[0]!.conflicts.entries).toMatchObject([{ rule: 'last-writer' }]);
});

test('a replica publishes no hash at which earlier releases would stop merging', async () => {
  const cluster = await withSiblings(defaultMergerOptions);
  const ofFirstRelease = hashOfTable(2, { ...defaultMergerOptions, policy: releasedPolicy });
  const system = (key: string, value: string | null) => ({ ...put(key, value), space: Space.system });
  await cluster.write(0, system('merge/0', ofFirstRelease), system('merge/2', ofFirstRelease));
  const { keyspace, raisedAlarms } = await restart(cluster, 0, defaultMergerOptions);
  expect([keyspace.system.get('merge/0'), keyspace.siblings!.merger.lastWriterWins]).toEqual([null, false]);
  expect(raisedAlarms).toEqual(['MERGE-TABLES']);
  // Those releases would take an object of another table for an opaque value.
  const created = keyspace.siblings!.merger.metadataForWrite(null, configMap(base).value!, () => false);
  expect(decodeTable(created)).toBe(0x859b3688);
});

test('a policy that extends the default has the table that a release made of it, too', () => {
  const kinds = [...releasedPolicy.kinds, { kinds: ['ConfigMap'], merge: 'whole' as const }];
  const then = new Merger({ prefix: '/other/', policy: { ...releasedPolicy, kinds } });
  const now = new Merger({ ...wholeMaps, prefix: '/other/' });
  expect([now.hasTableOf(then.hash), now.tables.released.id]).toEqual([true, then.tables.own.id]);
  expect(now.tables.own.id).not.toBe(then.tables.own.id);
});

test.each([
  ['another prefix', { ...defaultMergerOptions, prefix: '/other/' }],
  ['merging turned off', null],
])('after a start with %s, clients list again', async (_, merging) => {
  const cluster = await started(defaultMergerOptions);
  const seen = cluster.stores[0]!.keyspace.visibleRevision;
  const { compactedRevision } = (await restart(cluster, 0, merging)).keyspace;
  expect(compactedRevision).toBeGreaterThan(seen);
  expect((await restart(cluster, 0, merging)).keyspace.compactedRevision).toBe(compactedRevision);
  await cluster.pull(cluster.stores[1]!, cluster.stores[0]!);
  expect(cluster.stores[1]!.keyspace.siblings!.merger.lastWriterWins).toBe(true);
});

test('the table of the releases is still known', () => {
  const policy = JSON.stringify(RELEASED_TABLES.get(0x859b3688));
  expect(createHash('sha256').update(policy).digest('hex').slice(0, 16)).toBe('0eb988aea375013a');
  // Of 0.1.0 and of 0.4.0. They include the schema: when that changes, name them in `hasTableOf`.
  expect(['859b368871112209', 'e14dbc6428994329'].filter((hash) => !new Merger().hasTableOf(hash))).toEqual(
    [],
  );
});
