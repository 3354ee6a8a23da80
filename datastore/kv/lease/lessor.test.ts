import { describe, expect, jest, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { LeaseTable } from './lease-table.ts';
import type { Lessor } from './lessor.ts';
import { FakeCluster } from './testing.ts';

const one = () => {
  const cluster = new FakeCluster(1);
  return { cluster, replica: cluster.at(0) };
};

describe('like etcd', () => {
  test("grant chooses an id if none is given, raises a short TTL, and fails with etcd's errors", async () => {
    const { replica } = one();
    const { lessor } = replica;
    expect(await lessor.grant(7n, 1)).toMatchObject({ id: 7n, ttl: 2 });
    await expect(lessor.grant(7n, 10)).rejects.toThrow('etcdserver: lease already exists');
    await expect(lessor.grant(0n, 9_000_000_001)).rejects.toThrow('etcdserver: too large lease TTL');
    expect((await lessor.grant(8n, 9_000_000_000)).ttl).toBe(9_000_000_000);
    const { id } = await lessor.grant(0n, 10);
    expect(id).toBeGreaterThan(0n);
    expect(id).toBeLessThan(2n ** 63n);
    expect(id & 0xffn).toBe(0n);
    expect(replica.revision).toBe(1);
    await lessor.grant(-5n, 10);
    expect(lessor.exists(-5n)).toBe(true);
    replica.full = true;
    await expect(lessor.grant(0n, 10)).rejects.toThrow('etcdserver: mvcc: database space exceeded');
  });

  test('requests for a lease that does not exist', async () => {
    const { lessor } = one().replica;
    await expect(lessor.revoke(9n)).rejects.toThrow('etcdserver: requested lease not found');
    expect(await lessor.keepAlive(9n)).toEqual({ id: 9n, ttl: 0 });
    expect(lessor.timeToLive(9n, true)).toEqual({ id: 9n, ttl: -1, grantedTTL: 0, keys: [] });
  });

  test('a revocation deletes all keys in one revision, and uses none if there are no keys', async () => {
    const { replica } = one();
    await replica.lessor.grant(1n, 100);
    for (let i = 0; i < 1_000; i++) replica.put(`k${i}`, 1n);
    replica.put('other', 0n);
    const before = replica.revision;
    expect(replica.lessor.timeToLive(1n, true).keys).toHaveLength(1_000);
    await replica.lessor.revoke(1n);
    expect(replica.revision).toBe(before + 1);
    expect(replica.keys()).toEqual(['other']);
    await replica.lessor.grant(2n, 100);
    await replica.lessor.revoke(2n);
    expect(replica.revision).toBe(before + 1);
    expect(replica.lessor.stats).toMatchObject({ leases: 0, granted: 2, revoked: 2, expired: 0 });
  });

  test('a lease ends at its deadline, a renewal postpones it, and list() is ordered by it', async () => {
    const { cluster, replica } = one();
    const { lessor } = replica;
    await lessor.grant(1n, 10);
    await lessor.grant(2n, 5);
    await lessor.grant(3n, 20);
    replica.put('a', 1n);
    replica.put('b', 2n);
    expect(lessor.list()).toEqual([2n, 1n, 3n]);
    await cluster.time.run(4_000);
    expect(lessor.timeToLive(2n, false)).toMatchObject({ ttl: 1, grantedTTL: 5 });
    expect(await lessor.keepAlive(2n)).toEqual({ id: 2n, ttl: 5 });
    await cluster.time.run(4_900);
    expect(replica.keys()).toEqual(['a', 'b']);
    await cluster.time.run(200);
    expect(replica.keys()).toEqual(['a']);
    await cluster.time.run(1_000);
    expect(replica.keys()).toEqual([]);
    expect(lessor.list()).toEqual([3n]);
  });

  test('leases end at a limited rate, and a full disk only delays them', async () => {
    const { cluster, replica } = one();
    for (let i = 1; i <= 350; i++) await replica.lessor.grant(BigInt(i), 10);
    await cluster.time.run(10_000);
    expect(replica.lessor.stats.leases).toBe(250);
    await cluster.time.run(150);
    expect(replica.lessor.stats.leases).toBe(150);
    replica.failingCommits = 1;
    await cluster.time.run(2_000);
    expect(replica.lessor.stats.leases).toBe(0);
  });

  test('a new lease does not inherit the deadline of an earlier one with its id', async () => {
    const { cluster, replica } = one();
    await replica.lessor.grant(1n, 5);
    await replica.lessor.revoke(1n);
    await replica.lessor.grant(1n, 20);
    await cluster.time.run(19_000);
    expect(replica.lessor.exists(1n)).toBe(true);
    await cluster.time.run(1_100);
    expect(replica.lessor.exists(1n)).toBe(false);
  });
});

test.each<[string, (lessor: Lessor) => Promise<unknown>]>([
  ['a grant', (lessor) => lessor.grant(3n, 100)],
  ['a revocation', (lessor) => lessor.revoke(1n)],
  ['a renewal at another replica', (lessor) => lessor.keepAlive(2n)],
])('%s that has waited for a change commits before another one begins', async (_name, request) => {
  const cluster = new FakeCluster(2);
  const replica = cluster.at(0);
  await replica.lessor.grant(1n, 100);
  await cluster.at(1).lessor.grant(2n, 100);
  cluster.exchange();
  const release = replica.queue.hold();
  const done = request(replica.lessor);
  // Another request waits, too, and begins a change as soon as it can.
  void replica.queue.enqueue(() => replica.queue.hold());
  release();
  await done;
});

test('a lease with very many keys is revoked in one transaction, with its keys in order', async () => {
  const { replica } = one();
  await replica.lessor.grant(1n, 10);
  const keys = Array.from({ length: 5_000 }, (_, i) => `k${5_000 - i}`);
  for (const key of keys) replica.put(key, 1n);
  await replica.lessor.revoke(1n);
  expect(replica.keys()).toEqual([]);
  const [, ...deletions] = replica.records.at(-1)!.writes;
  expect(deletions.map(({ key }) => key)).toEqual(keys.sort());
});

test('no lease is granted beyond the limit, but those of peers are taken', async () => {
  const { leases_max } = limits;
  Object.assign(limits, { leases_max: 1 });
  try {
    const cluster = new FakeCluster(2);
    const { lessor } = cluster.at(0);
    await lessor.grant(1n, 10);
    await expect(lessor.grant(2n, 10)).rejects.toThrow('too many leases');
    await cluster.at(1).lessor.grant(3n, 10);
    cluster.exchange();
    expect(lessor.list().sort()).toEqual([1n, 3n]);
  } finally {
    Object.assign(limits, { leases_max });
  }
});

describe('restart', () => {
  test('the remaining time survives a restart', async () => {
    const { cluster, replica } = one();
    await replica.lessor.grant(1n, 60);
    await replica.lessor.grant(2n, 60);
    await cluster.time.run(30_000);
    await replica.lessor.keepAlive(2n);
    await cluster.time.run(limits.lease_checkpoint_ms);
    replica.restart();
    const left = replica.lessor.timeToLive(1n, false).ttl;
    expect(left).toBeGreaterThanOrEqual(25);
    expect(left).toBeLessThanOrEqual(30);
    expect(replica.lessor.timeToLive(2n, false).ttl).toBeGreaterThanOrEqual(54);
    await cluster.time.run(31_000);
    expect(replica.lessor.exists(1n)).toBe(false);
    expect(replica.lessor.exists(2n)).toBe(true);
  });

  test('after a restart a lease has at least the minimum TTL, or all if no checkpoint has it', async () => {
    const { cluster, replica } = one();
    await replica.lessor.grant(1n, 20);
    await cluster.time.run(19_500);
    await replica.lessor.grant(2n, 20);
    replica.restart();
    expect(replica.lessor.timeToLive(1n, false).ttl).toBeGreaterThanOrEqual(2);
    expect(replica.lessor.timeToLive(2n, false).ttl).toBeGreaterThanOrEqual(18);
  });

  test('a lease granted again does not get the deadline that a checkpoint has for its id', async () => {
    const { cluster, replica } = one();
    await replica.lessor.grant(1n, 60);
    await cluster.time.run(limits.lease_checkpoint_ms + 1_000);
    await replica.lessor.revoke(1n);
    await replica.lessor.grant(1n, 3_600);
    replica.restart();
    expect(replica.lessor.timeToLive(1n, false).ttl).toBeGreaterThanOrEqual(3_595);
  });

  test('leases that are granted again at the same time share their checkpoints', async () => {
    const { cluster, replica } = one();
    const ids = Array.from({ length: 20 }, (_, i) => BigInt(i + 1));
    await Promise.all(ids.map((id) => replica.lessor.grant(id, 60)));
    await cluster.time.run(limits.lease_checkpoint_ms + 1_000);
    await Promise.all(ids.flatMap((id) => [replica.lessor.revoke(id), replica.lessor.grant(id, 3_600)]));
    expect(replica.checkpoints.length).toBeLessThanOrEqual(3);
    replica.restart();
    for (const id of ids) expect(replica.lessor.timeToLive(id, false).ttl).toBeGreaterThanOrEqual(3_595);
  });

  test('checkpoints are rare while no deadline changes', async () => {
    const { cluster, replica } = one();
    await replica.lessor.grant(1n, 3_600);
    await cluster.time.run(5_000);
    expect(replica.checkpoints).toHaveLength(1);
    await cluster.time.run(170_000);
    expect(replica.checkpoints).toHaveLength(1);
    await cluster.time.run(20_000);
    expect(replica.checkpoints).toHaveLength(2);
  });

  test('to decide that no checkpoint is due, the leases are not visited', async () => {
    const { cluster, replica } = one();
    await replica.lessor.grant(1n, 3_600);
    await cluster.time.run(5_000);
    const all = jest.spyOn(LeaseTable.prototype, 'all');
    await cluster.time.run(60_000);
    const visits = all.mock.calls.length;
    all.mockRestore();
    expect(visits).toBe(0);
  });

  test('after a restart, checkpoints continue while no deadline changes', async () => {
    const { cluster, replica } = one();
    await replica.lessor.grant(1n, 3_600);
    await cluster.time.run(5_000);
    replica.restart();
    const before = replica.checkpoints.length;
    await cluster.time.run(190_000);
    expect(replica.checkpoints).toHaveLength(before + 1);
  });

  test('keys whose lease does not exist are deleted', async () => {
    const { cluster, replica } = one();
    replica.put('k', 99n);
    replica.restart();
    await cluster.time.run(11_000);
    expect(replica.keys()).toEqual([]);
  });
});

describe('several replicas', () => {
  test('only the keeper ends a lease, and a renewal at another replica makes that the keeper', async () => {
    const cluster = new FakeCluster(3);
    await cluster.at(0).lessor.grant(1n, 10);
    cluster.at(0).put('k', 1n);
    cluster.exchange();
    await cluster.run(5_000);
    const records = cluster.at(1).records.length;
    expect(await cluster.at(1).lessor.keepAlive(1n)).toEqual({ id: 1n, ttl: 10 });
    await cluster.at(1).lessor.keepAlive(1n);
    expect(cluster.at(1).records).toHaveLength(records + 1);
    await cluster.run(9_000);
    expect(cluster.at(0).keys()).toEqual(['k']);
    await cluster.run(2_000);
    for (const replica of cluster.replicas) {
      expect(replica.keys()).toEqual([]);
      expect(replica.lessor.exists(1n)).toBe(false);
    }
    expect(cluster.replicas.map((replica) => replica.lessor.stats.expired)).toEqual([0, 1, 0]);
  });

  test('the leases of an unreachable keeper end after the TTL and a grace period', async () => {
    const cluster = new FakeCluster(3);
    await cluster.at(0).lessor.grant(1n, 10);
    cluster.at(0).put('k', 1n);
    cluster.exchange();
    await cluster.run(3_000);
    await cluster.at(0).lessor.stop();
    cluster.cut(0, 1);
    cluster.cut(0, 2);
    await cluster.run(19_000);
    expect(cluster.at(1).keys()).toEqual(['k']);
    await cluster.run(20_000);
    expect(cluster.at(1).keys()).toEqual([]);
    expect(cluster.at(1).lessor.stats.takenOver + cluster.at(2).lessor.stats.takenOver).toBe(1);
  });

  test.each([
    [1, 2],
    [2, 1],
  ])('a renewal wins over a concurrent expiry (slots %i and %i)', async (old, renewer) => {
    const cluster = new FakeCluster(3);
    await cluster.at(old).lessor.grant(1n, 10);
    cluster.at(old).put('k', 1n, 'value');
    cluster.at(old).put('l', 1n);
    cluster.exchange();
    await cluster.time.run(9_500);
    await cluster.at(renewer).lessor.keepAlive(1n); // not replicated to the keeper yet
    await cluster.time.run(1_000);
    expect(cluster.at(old).keys()).toEqual([]);
    cluster.exchange();
    expect(cluster.at(renewer).lessor.exists(1n)).toBe(true);
    await cluster.run(2_000);
    for (const replica of cluster.replicas) {
      expect(replica.keys()).toEqual(['k', 'l']);
      expect(Buffer.from(replica.get('k')?.value ?? []).toString()).toBe('value');
      expect(replica.lessor.exists(1n)).toBe(true);
    }
    expect(new Set(cluster.replicas.map((replica) => replica.state())).size).toBe(1);
    expect(cluster.at(renewer).lessor.stats.rescued).toBe(1);
    // It still ends a TTL after its last renewal.
    await cluster.run(8_000);
    for (const replica of cluster.replicas) expect(replica.keys()).toEqual([]);
  });

  test('the keys of a large lease are written again', async () => {
    const cluster = new FakeCluster(2);
    const [old, renewer] = [cluster.at(0), cluster.at(1)];
    await old.lessor.grant(1n, 10);
    const keys = Array.from({ length: 5_000 }, (_, i) => `k${i}`);
    for (const key of keys) old.put(key, 1n);
    cluster.exchange();
    await cluster.time.run(9_500);
    await renewer.lessor.keepAlive(1n);
    await cluster.time.run(1_000);
    // A real replica gets the expiry as several records.
    cluster.deliver(0, 1);
    await cluster.run(2_000);
    expect(old.keys()).toEqual(keys.sort());
  });

  test('a keeper that was only disconnected writes its renewed leases again', async () => {
    const cluster = new FakeCluster(2);
    await cluster.at(0).lessor.grant(1n, 5);
    cluster.at(0).put('k', 1n);
    cluster.exchange();
    cluster.cut(0, 1);
    for (let i = 0; i < 15; i++) {
      await cluster.run(2_000);
      await cluster.at(0).lessor.keepAlive(1n);
    }
    expect(cluster.at(1).keys()).toEqual([]);
    expect(cluster.at(0).keys()).toEqual(['k']);
    cluster.heal();
    await cluster.run(3_000);
    for (const replica of cluster.replicas) expect(replica.keys()).toEqual(['k']);
    expect(cluster.at(0).state()).toBe(cluster.at(1).state());
  });

  test('a restarted keeper accepts an expiry: no client has renewed the lease since', async () => {
    const cluster = new FakeCluster(2);
    await cluster.at(0).lessor.grant(1n, 5);
    cluster.at(0).put('k', 1n);
    cluster.exchange();
    cluster.cut(0, 1);
    await cluster.run(4_000);
    await cluster.at(0).lessor.keepAlive(1n);
    await cluster.run(4_000);
    await cluster.at(0).lessor.keepAlive(1n);
    while (cluster.at(1).keys().length > 0) {
      await cluster.run(4_000);
      await cluster.at(0).lessor.keepAlive(1n);
    }
    cluster.at(0).restart();
    expect(cluster.at(0).keys()).toEqual(['k']);
    cluster.heal();
    await cluster.run(1_000);
    for (const replica of cluster.replicas) expect(replica.keys()).toEqual([]);
  });

  test('writing a lease again keeps keys that were put in the meantime', async () => {
    const cluster = new FakeCluster(2);
    await cluster.at(0).lessor.grant(1n, 10);
    cluster.at(0).put('k', 1n, 'old');
    cluster.exchange();
    await cluster.time.run(9_500);
    await cluster.at(1).lessor.keepAlive(1n);
    await cluster.time.run(1_000);
    cluster.deliver(0, 1);
    cluster.at(1).put('k', 0n, 'new');
    await cluster.run(1_000);
    for (const replica of cluster.replicas)
      expect(Buffer.from(replica.get('k')?.value ?? []).toString()).toBe('new');
  });

  test('a revocation is final, even if clients renew the lease at its keeper', async () => {
    const cluster = new FakeCluster(2);
    await cluster.at(0).lessor.grant(1n, 10);
    cluster.at(0).put('k', 1n);
    cluster.exchange();
    await cluster.at(1).lessor.revoke(1n);
    await cluster.at(0).lessor.keepAlive(1n);
    cluster.exchange();
    await cluster.run(1_000);
    for (const replica of cluster.replicas) {
      expect(replica.keys()).toEqual([]);
      expect(replica.lessor.exists(1n)).toBe(false);
    }
  });

  test('a revocation is final while the lease is being written again', async () => {
    const cluster = new FakeCluster(2);
    await cluster.at(0).lessor.grant(1n, 10);
    cluster.exchange();
    await cluster.time.run(9_500);
    await cluster.at(1).lessor.keepAlive(1n);
    await cluster.time.run(1_000);
    cluster.deliver(0, 1);
    await cluster.at(1).lessor.revoke(1n);
    await cluster.run(2_000);
    for (const replica of cluster.replicas) expect(replica.lessor.exists(1n)).toBe(false);
  });

  test('a key put while its lease ends at another replica is deleted later', async () => {
    const cluster = new FakeCluster(2);
    await cluster.at(0).lessor.grant(1n, 5);
    cluster.exchange();
    await cluster.time.run(4_900);
    cluster.at(1).put('k', 1n);
    await cluster.time.run(200);
    expect(cluster.at(0).lessor.exists(1n)).toBe(false);
    cluster.exchange();
    expect(cluster.at(0).keys()).toEqual(['k']);
    await cluster.run(14_000);
    for (const replica of cluster.replicas) expect(replica.keys()).toEqual([]);
  });
});
