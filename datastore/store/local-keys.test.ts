/** Keys that were replicated before their prefix became local at r2. */
import { expect, test } from '@jest/globals';
import { checkInvariants } from '../testing/keyspace-invariants.ts';
import { removing } from '../replication/membership/configuration.ts';
import type { Write } from '../replication/types.ts';
import { configMap, MAP, put, SalvageCluster } from '../testing/salvage-cluster.ts';

const PREFIXES = [MAP, 'l/'];

class Cluster extends SalvageCluster {
  get local() {
    return this.stores[2]!;
  }

  async restart(localKeys = PREFIXES): Promise<void> {
    await this.wait(this.local.stop());
    this.stores[2] = await this.open(2, { localKeys });
    for (const [slot, { replica }] of this.stores.entries()) this.local.membership.bindLog(slot, replica.log);
    await this.wait(this.local.resume());
  }

  writeLocally(write: Write): Promise<void> {
    return this.wait(this.local.replica.commitLocal([write]).durable);
  }

  shown(key: string, slot = 2): string | null {
    const version = this.stores[slot]!.keyspace.get(key);
    return version === null ? null : Buffer.from(version.value).toString();
  }

  async snapshot(): Promise<void> {
    await this.wait(this.local.kv.compact(this.local.keyspace.visibleRevision, true));
    await this.wait(this.local.maintenance.defragment());
  }

  /** Checks the value at r2 now, after a replay of the journal, and after a start from a snapshot. */
  async expectForGood(key: string, value: string | null): Promise<void> {
    expect(this.shown(key)).toBe(value);
    await this.restart();
    expect(this.shown(key)).toBe(value);
    await this.raiseStamps(2, 1);
    await this.snapshot();
    await this.restart();
    expect(this.shown(key)).toBe(value);
    checkInvariants(this.local.keyspace);
    expect(this.failures).toEqual([]);
  }
}

async function started(): Promise<Cluster> {
  const cluster = new Cluster();
  await cluster.start();
  await cluster.write(0, configMap({}), put('l/k', 'first'));
  await cluster.exchange(2, 0, 1, 2);
  return cluster;
}

/** r2 has two siblings, written in these slots. */
async function withConflict(lower: number, higher: number): Promise<Cluster> {
  const cluster = await started();
  await cluster.write(lower, configMap({ a: '1' }));
  await cluster.raiseStamps(higher, 20);
  await cluster.write(higher, configMap({ b: '2' }));
  for (const slot of [0, 1]) await cluster.pull(cluster.local, cluster.stores[slot]!);
  await cluster.restart();
  expect(cluster.local.keyspace.siblings!.size).toBe(1);
  return cluster;
}

test.each(['local', null])('a merge record does not replace a local write: %s', async (value) => {
  const cluster = await withConflict(0, 1);
  await cluster.writeLocally(put(MAP, value));
  await cluster.snapshot();
  await cluster.restart();
  await cluster.exchange(4, 0, 1, 2);
  expect(cluster.local.keyspace.state.keys.get(MAP)!.write!.merged).toBe(true);
  await cluster.expectForGood(MAP, value);
});

test.each([
  ['lower', 2, 1],
  ['higher', 1, 2],
])('a local write does not keep the peers from merging its %s sibling', async (_, lower, higher) => {
  const cluster = await withConflict(lower, higher);
  await cluster.writeLocally(put(MAP, 'local'));
  await cluster.raiseStamps(2, 100);
  await cluster.exchange(4, 0, 1, 2);
  expect(JSON.parse(cluster.shown(MAP, 0)!)).toMatchObject({ data: { a: '1', b: '2' } });
  expect(cluster.stores[0]!.keyspace.siblings!.size).toBe(0);
  await cluster.expectForGood(MAP, 'local');
});

test.each([
  ['a put', put('l/k', 'late'), 'local'],
  ['a put after a local deletion', put('l/k', 'late'), null],
  ['a deletion', put('l/k', null), 'local'],
  ['another object', configMap({}, 'other'), 'local'],
])('a late write of a peer does not replace a local one: %s', async (_, late, value) => {
  const cluster = await started();
  await cluster.wait(cluster.stores[0]!.replica.commit([late, put('replicated', '1')]).durable);
  await cluster.write(1, late);
  await cluster.restart();
  await cluster.writeLocally(put(late.key, value));
  await cluster.exchange(4, 0, 1, 2);
  expect(cluster.get('replicated')).toBe('1');
  await cluster.expectForGood(late.key, value);
});

test('a local write stays while the siblings behind it are moved and their log is retired', async () => {
  const cluster = await withConflict(1, 0);
  await cluster.writeLocally(put(MAP, 'local'));
  await cluster.raiseStamps(1, 100);
  await cluster.pull(cluster.local, cluster.stores[1]!);
  await cluster.decide(removing(2n), 0, 2);
  await cluster.exchange(10, 0, 2);
  expect(cluster.local.replica.logs.retired.size).toBe(1);
  expect([cluster.shown(MAP), cluster.failures]).toEqual(['local', []]);
});

test('an earlier release may collect the siblings behind a local write', async () => {
  const cluster = await withConflict(0, 1);
  await cluster.writeLocally(put(MAP, 'local'));
  const { keyspace } = cluster.local;
  const entry = keyspace.state.keys.get(MAP)!;
  while (entry.record !== null) keyspace.sink.dropped(entry.record, [entry.write!]);
  expect(cluster.shown(MAP)).toBe('local');
  checkInvariants(keyspace);
});

test('a key that is replicated again takes the next write, and a replay does not undo that', async () => {
  const cluster = await started();
  await cluster.restart();
  await cluster.writeLocally(put('l/k', 'local'));
  await cluster.restart([]);
  await cluster.write(0, put('l/k', 'replicated'));
  await cluster.exchange(1, 0, 2);
  await cluster.expectForGood('l/k', 'replicated');
});

test('a merged value is not salvaged as a local write', async () => {
  const cluster = await withConflict(0, 1);
  await cluster.snapshot();
  await cluster.evict();
  await cluster.write(0, put(MAP, null));
  cluster.localKeys = PREFIXES;
  await cluster.returnWithOldDisk();
  expect(cluster.get(MAP)).toBeNull();
});

test.each([
  ['an update', configMap({ a: '1' })],
  ['a deletion', put(MAP, null)],
])('the replay of an old journal does not bring back a forgotten sibling: %s', async (_, sibling) => {
  const cluster = await started();
  await cluster.write(0, sibling);
  await cluster.raiseStamps(1, 20);
  await cluster.write(1, configMap({ b: '2' }));
  for (const slot of [0, 1]) await cluster.pull(cluster.local, cluster.stores[slot]!);
  // Earlier releases noted no prefixes, forgot the lower sibling here, and showed the next write as it was.
  await cluster.writeLocally(configMap({ local: '3' }));
  const next = configMap({ b: '4' });
  await cluster.write(1, next);
  await cluster.pull(cluster.local, cluster.stores[1]!);
  await cluster.restart();
  await cluster.expectForGood(MAP, Buffer.from(next.value!).toString());
});
