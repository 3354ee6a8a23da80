/** What is written again when a lease that clients renew has been expired elsewhere (protocol rule 21). */
import { afterEach, expect, test } from '@jest/globals';
import type { Write } from '../replication/types.ts';
import { defaultLayout } from '../replication/log/segment.ts';
import { configMap, MAP, put, SalvageCluster } from '../testing/salvage-cluster.ts';
import type { Store } from './store.ts';

const LEASE = 5n;
const OTHER_LEASE = 6n;
const KEEPER = 2;
const leased = (write: Write, lease = LEASE): Write => ({ ...write, lease });

class LeaseCluster extends SalvageCluster {
  /** The slot of the replica that hears nothing of the others. */
  isolated: number | null = null;
  layout = defaultLayout;

  override open(slot: number): Promise<Store> {
    const awayMs = (): number => (this.isolated === slot ? Infinity : 0);
    return super.open(slot, { logLayout: this.layout, awayMs });
  }

  async renew(slot: number, seconds: number): Promise<void> {
    for (let passed = 0; passed < seconds; passed += 5) {
      expect((await this.wait(this.stores[slot]!.leases.keepAlive(LEASE))).ttl).toBe(60);
      await this.clock.run(5_000);
    }
  }

  /** The replica expires the lease, while a client renews it at the keeper. */
  async takeOver(slot: number): Promise<void> {
    this.isolated = slot;
    await this.renew(KEEPER, 80);
    this.isolated = null;
    expect(this.stores[slot]!.leases.exists(LEASE)).toBe(false);
  }

  send(from: number, to: number): Promise<void> {
    return this.pull(this.stores[to]!, this.stores[from]!);
  }

  heal(): Promise<void> {
    return this.exchange(2, KEEPER, 0, 1);
  }

  hasLease(): boolean[] {
    return this.stores.map(({ leases }) => leases.exists(LEASE));
  }
}

let cluster: LeaseCluster;
afterEach(() => expect(cluster.failures).toEqual([]));

/** All replicas know the lease and these writes of its keeper. */
async function start(writes: Write[], layout = defaultLayout): Promise<void> {
  cluster = new LeaseCluster();
  cluster.layout = layout;
  await cluster.start();
  await cluster.wait(cluster.stores[KEEPER]!.leases.grant(LEASE, 60));
  await cluster.write(KEEPER, ...writes);
  await cluster.heal();
}

const kinds = [
  ['a plain key', 'k', (value: string) => put('k', value)],
  ['an object', MAP, (value: string) => configMap({ value })],
] as const;

test.each(kinds)(
  '%s that a client created and deleted after the expiry stays deleted',
  async (_, key, of) => {
    await start([leased(of('1')), leased(put('other', '1'))]);
    await cluster.takeOver(0);
    await cluster.write(0, of('2'), put(key, null));
    await cluster.heal();
    expect([cluster.get(key), cluster.get('other')]).toEqual([null, '1']);
  },
);

test.each(kinds)(
  '%s that a client deleted concurrently with the expiry stays deleted',
  async (_, key, of) => {
    await start([leased(of('1')), leased(put('other', '1'))]);
    await cluster.takeOver(0);
    await cluster.raiseStamps(1, 20);
    await cluster.write(1, put(key, null));
    await cluster.send(1, 0);
    await cluster.heal();
    expect([cluster.get(key), cluster.get('other')]).toEqual([null, '1']);
  },
);

test('a key that was detached before the expiry and deleted after it stays deleted', async () => {
  await start([leased(put('k', '1'))]);
  await cluster.write(0, put('k', '2'));
  await cluster.takeOver(0);
  await cluster.write(0, put('k', null));
  await cluster.raiseStamps(0, 5_000);
  await cluster.heal();
  expect(cluster.get('k')).toBeNull();
});

test('a revocation that arrives with the expiry is not undone', async () => {
  await start([leased(put('k', '1'))]);
  await cluster.takeOver(0);
  await cluster.raiseStamps(1, 20);
  await cluster.wait(cluster.stores[1]!.leases.revoke(LEASE));
  await cluster.send(1, 0);
  await cluster.heal();
  expect(cluster.get('k')).toBeNull();
  expect(cluster.hasLease()).toEqual([false, false, false]);
});

test('a second expiry with a lower stamp is undone, too', async () => {
  await start([]);
  await cluster.write(KEEPER, leased(put('k', '1')));
  await cluster.send(KEEPER, 1);
  await cluster.raiseStamps(0, 20);
  await cluster.takeOver(0);
  await cluster.takeOver(1);
  await cluster.heal();
  expect(cluster.get('k')).toBe('1');
});

test.each(kinds.flatMap((kind) => [0n, OTHER_LEASE].map((lease) => [kind[0], lease, kind] as const)))(
  '%s that the keeper had moved to lease %s is restored with that lease',
  async (_, lease, [, key, of]) => {
    await start([leased(of('1'))]);
    await cluster.wait(cluster.stores[KEEPER]!.leases.grant(OTHER_LEASE, 9_999));
    await cluster.write(KEEPER, leased(of('2'), lease));
    await cluster.raiseStamps(0, 20);
    await cluster.takeOver(0);
    await cluster.heal();
    expect(cluster.get(key)).toBe(Buffer.from(of('2').value!).toString());
    expect(cluster.stores[0]!.keyspace.get(key)?.lease).toBe(lease);
  },
);

test('a key that the other side attached to the lease does not return without it', async () => {
  await start([put('k', '1')]);
  await cluster.write(0, leased(put('k', '2')));
  await cluster.takeOver(0);
  await cluster.raiseStamps(0, 5_000);
  await cluster.heal();
  expect(cluster.get('k')).toBeNull();
});

test('an expiry of several records is undone, but not the deletion that follows it', async () => {
  const keys = Array.from({ length: 12 }, (_, i) => `k${i}`);
  await start(
    keys.map((key) => leased(put(key, '1'))),
    { ...defaultLayout, recordWrites: 4 },
  );
  await cluster.takeOver(0);
  await cluster.write(0, put('k0', null));
  await cluster.heal();
  expect(keys.filter((key) => cluster.get(key) !== null)).toEqual(keys.slice(1));
});

test('a renewal wins over the expiry by a replica that became the keeper in a partition', async () => {
  await start([leased(put('k', '1'))]);
  await cluster.renew(1, 5);
  await cluster.renew(KEEPER, 70);
  expect(cluster.hasLease()).toEqual([true, false, true]);
  await cluster.send(1, KEEPER);
  await cluster.heal();
  expect(cluster.get('k')).toBe('1');
  // Without further renewals it ends once, and for good.
  await cluster.clock.run(50_000);
  await cluster.heal();
  expect(cluster.hasLease()).toEqual([false, false, false]);
  expect(cluster.stores.map(({ leases }) => leases.stats.rescued)).toEqual([0, 0, 1]);
});

test('the lease of a client that moved to another replica and stopped there is not rescued', async () => {
  await start([leased(put('k', '1'))]);
  await cluster.renew(KEEPER, 5);
  await cluster.renew(1, 5);
  await cluster.send(1, KEEPER);
  await cluster.clock.run(55_000);
  await cluster.send(1, KEEPER);
  await cluster.heal();
  expect(cluster.get('k')).toBeNull();
  expect(cluster.stores.map(({ leases }) => leases.stats.rescued)).toEqual([0, 0, 0]);
});

test('keys that are swept as orphans before the rescue arrives are restored', async () => {
  await start([]);
  await cluster.write(KEEPER, leased(put('k', '1')));
  await cluster.takeOver(0);
  await cluster.send(KEEPER, 0);
  await cluster.send(0, KEEPER);
  await cluster.renew(KEEPER, 15);
  expect(cluster.stores[0]!.keyspace.get('k')).toBeNull();
  await cluster.heal();
  expect(cluster.get('k')).toBe('1');
});

test('a sweep of several records is undone, even after its replica has collected what it could', async () => {
  const keys = Array.from({ length: 600 }, (_, i) => `k${i}`);
  await start([]);
  await cluster.wait(
    cluster.stores[KEEPER]!.replica.commit(keys.map((key) => leased(put(key, '1')))).durable,
  );
  await cluster.takeOver(0);
  await cluster.send(KEEPER, 0);
  await cluster.renew(KEEPER, 15);
  expect(keys.filter((key) => cluster.stores[0]!.keyspace.get(key) !== null)).toEqual([]);
  await cluster.raiseStamps(0, 8_000);
  await cluster.renew(KEEPER, 40);
  await cluster.heal();
  expect(keys.filter((key) => cluster.get(key) === null).length).toBe(0);
});

test('an expiry of several records is undone if only the marker is left of its first record', async () => {
  const keys = Array.from({ length: 12 }, (_, i) => `k${String(i).padStart(2, '0')}`);
  await start(
    keys.map((key) => leased(put(key, '1'))),
    { ...defaultLayout, recordWrites: 4 },
  );
  await cluster.takeOver(0);
  await cluster.write(0, ...keys.slice(0, 4).map((key) => put(key, '2')));
  await cluster.raiseStamps(0, 5_000);
  await cluster.renew(KEEPER, 40);
  await cluster.heal();
  expect(keys.map((key) => cluster.get(key)).join('')).toBe('222211111111');
});

test('a drained replica does not rescue a lease that it no longer kept when it was drained', async () => {
  await start([leased(put('k', '1'))]);
  await cluster.renew(1, 5);
  await cluster.renew(KEEPER, 30);
  await cluster.send(1, KEEPER);
  expect(await cluster.wait(cluster.stores[KEEPER]!.leases.handOver(0))).toBe(0);
  await cluster.clock.run(30_000);
  expect(cluster.hasLease()).toEqual([true, false, true]);
  await cluster.heal();
  expect(cluster.stores.map(({ leases }) => leases.stats.rescued)).toEqual([0, 0, 0]);
});

test('a rescued lease ends one TTL after its last renewal, not after the last record', async () => {
  await start([leased(put('k', '1'))]);
  await cluster.renew(1, 5);
  await cluster.renew(KEEPER, 30);
  await cluster.clock.run(20_000);
  await cluster.send(1, KEEPER);
  await cluster.clock.run(5_000);
  await cluster.send(1, KEEPER);
  expect(cluster.stores[KEEPER]!.leases.stats.rescued).toBe(1);
  // The last renewal was 32 s ago.
  await cluster.clock.run(27_000);
  expect(cluster.hasLease()[KEEPER]).toBe(true);
  await cluster.clock.run(2_000);
  expect(cluster.hasLease()[KEEPER]).toBe(false);
});

test('a lease that is handed over together with an expiry gets its full TTL', async () => {
  await start([leased(put('k', '1'))]);
  await cluster.renew(1, 5);
  await cluster.renew(KEEPER, 30);
  await cluster.send(1, KEEPER);
  await cluster.renew(1, 5);
  cluster.isolated = 0;
  await cluster.renew(1, 35);
  expect(cluster.hasLease()).toEqual([false, true, true]);
  await cluster.raiseStamps(1, 20);
  await cluster.wait(cluster.stores[1]!.leases.handOver(KEEPER));
  await cluster.send(0, 1);
  await cluster.send(1, KEEPER);
  expect(cluster.stores[KEEPER]!.leases.stats.rescued).toBe(1);
  expect(cluster.stores[KEEPER]!.leases.timeToLive(LEASE, false).ttl).toBeGreaterThan(55);
});

test.each([
  ['after a revocation', true],
  ['at the same time', false],
])('a grant does not protect a shorter lease that got its id %s', async (_, isRevoked) => {
  cluster = new LeaseCluster();
  await cluster.start();
  const { leases } = cluster.stores[0]!;
  await cluster.wait(cluster.stores[KEEPER]!.leases.grant(LEASE, 3_600));
  if (isRevoked) {
    await cluster.heal();
    await cluster.wait(leases.revoke(LEASE));
  } else await cluster.raiseStamps(0, 20);
  await cluster.wait(leases.grant(LEASE, 30));
  await cluster.write(0, leased(put('k', '1')));
  // The revocation is collected.
  if (isRevoked) await cluster.raiseStamps(0, 5_000);
  await cluster.heal();
  await cluster.clock.run(30_000);
  await cluster.heal();
  expect(cluster.hasLease()).toEqual([false, false, false]);
  expect(cluster.get('k')).toBeNull();
});
