/** Salvage of writes whose keys were deleted meanwhile, when replicas have forgotten the deletion. */
import { describe, expect, test } from '@jest/globals';
import { recordKey } from '../../../replication/log/lease-record.ts';
import { evicting, removing } from '../../../replication/membership/configuration.ts';
import { defaultMergerOptions } from '../../../merge/merger.ts';
import { Space, type Write } from '../../../replication/types.ts';
import { configMap, MAP, put, SalvageCluster } from '../../../testing/salvage-cluster.ts';

async function started(size = 3): Promise<SalvageCluster> {
  const cluster = new SalvageCluster(size);
  await cluster.start();
  return cluster;
}

function hasHead({ stores }: SalvageCluster, slot: number, { space, key }: Write): boolean {
  const { state, system } = stores[slot]!.keyspace;
  return (space === Space.client ? state.keys : system.heads).get(key)?.record != null;
}

describe('a deletion that r0 has forgotten, and r1 has not', () => {
  /** r2 creates a key while it is away. r0 creates and deletes the same key, with higher stamps. */
  async function halfForgotten(atR2: Write, atR0 = atR2): Promise<SalvageCluster> {
    const cluster = await started();
    await cluster.write(2, atR2);
    await cluster.raiseStamps(0, 5);
    await cluster.write(0, atR0, { ...atR0, value: null });
    await cluster.decide(evicting(3n), 0, 1);
    await cluster.collectUntil(() => !hasHead(cluster, 0, atR0));
    expect(hasHead(cluster, 1, atR0)).toBe(true);
    return cluster;
  }

  /** r1 receives the salvaged write before it has any more contact with r0. */
  async function returnThrough(cluster: SalvageCluster, slot: number): Promise<void> {
    await cluster.joinAgain(undefined, (store) => cluster.pull(store, cluster.stores[slot]!));
    await cluster.salvage();
    await cluster.pull(cluster.stores[1]!, cluster.stores[2]!);
    await cluster.serve();
  }

  test.each([
    ['a plain key', 'k', 0, 'new'],
    ['a plain key', 'k', 1, null],
    ['an opaque value', '/registry/secrets/d/x', 0, 'new'],
    ['an opaque value', '/registry/secrets/d/x', 1, null],
  ])('the replicas agree on %s (%s) after a return through r%i', async (_, key, slot, expected) => {
    const cluster = await halfForgotten(put(key, 'new'));
    await returnThrough(cluster, slot);
    expect(cluster.get(key)).toBe(expected);
    await cluster.wait(cluster.stores[1]!.stop());
    cluster.stores[1] = await cluster.open(1);
    expect(cluster.get(key)).toBe(expected);
  });

  test('the replicas agree if the collection and the write arrive in a large sync batch', async () => {
    const cluster = await halfForgotten(put('k', 'new'));
    await cluster.write(0, ...Array.from({ length: 20 }, (_, i) => put(`large${i}`, 'x'.repeat(100_000))));
    await returnThrough(cluster, 0);
    expect(cluster.get('k')).toBe('new');
  });

  test.each([0, 1])('the replicas agree on an alarm after a return through r%i', async (slot) => {
    const alarm: Write = { ...put('alarm/0/NOSPACE', '1'), space: Space.system };
    const cluster = await halfForgotten(alarm);
    await returnThrough(cluster, slot);
    const raised = cluster.stores.map(({ keyspace }) => keyspace.system.get(alarm.key) !== null);
    expect(raised).toEqual(raised.map(() => slot === 0));
  });

  test('a revoked lease stays revoked, although the returning replica had become its keeper', async () => {
    const cluster = await started();
    const record: Write = { ...put(recordKey(5n), null), space: Space.system };
    await cluster.wait(cluster.stores[0]!.leases.grant(5n, 9_999));
    await cluster.exchange(1, 0, 1, 2);
    await cluster.wait(cluster.stores[2]!.leases.keepAlive(5n));
    await cluster.raiseStamps(0, 10);
    await cluster.wait(cluster.stores[0]!.leases.revoke(5n));
    await cluster.decide(evicting(3n), 0, 1);
    await cluster.collectUntil(() => !hasHead(cluster, 0, record));
    await returnThrough(cluster, 1);
    expect(cluster.stores.map(({ leases }) => leases.exists(5n))).toEqual([false, false, false]);
  });

  test('an object that has won over it survives a restart with another merge policy', async () => {
    const cluster = await halfForgotten(configMap({ a: 'new' }, 'new'), configMap({ a: 'old' }, 'old'));
    await returnThrough(cluster, 1);
    await cluster.wait(cluster.stores[1]!.stop());
    const { policy } = defaultMergerOptions;
    const merging = { ...defaultMergerOptions, policy: { ...policy, kinds: policy.kinds.slice(1) } };
    cluster.stores[1] = await cluster.open(1, { merging });
    expect(cluster.data()).toEqual({ a: 'new' });
  });
});

test.each([
  ['the deletion', [put('k', null)]],
  ['an update before the deletion', [put('k', 'later')]],
])('a write that had already lost to %s does not bring a key back', async (_, seen) => {
  const cluster = await started();
  await cluster.write(0, put('k', 'first'));
  await cluster.exchange(2, 0, 1, 2);
  await cluster.write(2, put('k', 'lost'));
  await cluster.raiseStamps(0, 5);
  await cluster.write(0, ...seen);
  await cluster.pull(cluster.stores[2]!, cluster.stores[0]!);
  if (seen[0]!.value !== null) await cluster.write(0, put('k', null));
  await cluster.evict();
  await cluster.collectUntil(() => [0, 1].every((slot) => !hasHead(cluster, slot, seen[0]!)));
  await cluster.returnWithOldDisk();
  expect(cluster.get('k')).toBeNull();
  expect(cluster.listed()).toEqual(['k=lost']);
});

describe('two replicas that return one after the other', () => {
  async function returnNext(cluster: SalvageCluster): Promise<void> {
    cluster.returning++;
    await cluster.returnWithOldDisk();
  }

  test('keep a key that both had created', async () => {
    const cluster = await started(4);
    await cluster.write(2, put('k', 'loses'));
    await cluster.raiseStamps(3, 3);
    await cluster.write(3, put('k', 'wins'));
    await cluster.exchange(1, 2, 3);
    await cluster.evict();
    await cluster.returnWithOldDisk();
    await returnNext(cluster);
    expect(cluster.get('k')).toBe('wins');
  });

  test('do not replace the object that the first has created by a deleted one of the second', async () => {
    const cluster = await started(4);
    await cluster.write(2, configMap({ a: 'created' }, 'new'));
    await cluster.write(0, configMap({ a: 'first' }, 'deleted'));
    await cluster.exchange(2, 0, 1, 3);
    await cluster.write(3, configMap({ a: 'edited' }, 'deleted'));
    await cluster.write(0, put(MAP, null));
    await cluster.evict();
    await cluster.collectUntil(() => [0, 1].every((slot) => !hasHead(cluster, slot, put(MAP, null))));
    await cluster.returnWithOldDisk();
    await returnNext(cluster);
    expect(cluster.data()).toEqual({ a: 'created' });
    expect(cluster.listed()).toEqual([expect.stringContaining('edited')]);
  });

  test('do not bring back an object that one has deleted while the other edited it', async () => {
    const cluster = await started(4);
    await cluster.write(2, configMap({ a: 'created' }, 'site'));
    await cluster.exchange(1, 2, 3);
    await cluster.write(3, put(MAP, null));
    await cluster.raiseStamps(2, 2);
    await cluster.write(2, configMap({ a: 'edited' }, 'site'));
    await cluster.exchange(1, 2, 3);
    // The highest sibling will be a deletion that r0 has collected.
    await cluster.raiseStamps(0, 10);
    await cluster.write(0, configMap({ a: 'x' }, 'main'), put(MAP, null));
    for (const id of [3n, 4n]) await cluster.decide(evicting(id), 0, 1);
    await cluster.collectUntil(() => !hasHead(cluster, 0, put(MAP, null)));
    await cluster.returnWithOldDisk(undefined, (store) => cluster.pull(store, cluster.stores[1]!));
    expect(cluster.get(MAP)).toBeNull();
  });

  test('do not create a key again from a retired log if a client deletes it in between', async () => {
    const cluster = await started(4);
    await cluster.write(2, put('k', 'created'));
    await cluster.exchange(1, 2, 3);
    for (const id of [3n, 4n]) await cluster.decide(removing(id), 0, 1);
    await cluster.exchange(8, 0, 1);
    await cluster.returnWithOldDisk();
    expect(cluster.get('k')).toBe('created');
    await cluster.write(0, put('k', null));
    await returnNext(cluster);
    expect(cluster.get('k')).toBeNull();
  });
});

test('changes of users and roles in a retired log are listed, without their values', async () => {
  const cluster = await started();
  const fact: Write = { ...put('auth/removed/user//alice/1', 'secret'), space: Space.system };
  await cluster.write(2, fact);
  await cluster.decide(removing(3n), 0, 1);
  await cluster.exchange(8, 0, 1);
  await cluster.returnWithOldDisk();
  const listed = Buffer.from(cluster.disk.peek('data/aside-1/unmerged.jsonl')).toString();
  expect(JSON.parse(listed)).toEqual({ key: btoa(fact.key), value: '' });
});
