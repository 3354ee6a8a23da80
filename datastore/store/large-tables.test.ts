import { expect, test } from '@jest/globals';
import { silent } from '../host/log.ts';
import { decodeCheckpoint } from '../lease/checkpoint.ts';
import { Lessor } from '../lease/lessor.ts';
import type { LeasePorts } from '../lease/ports.ts';
import { Space } from '../replica/types.ts';
import { largestTableDuring } from '../testing/largest-table.ts';
import { SimClock } from '../testing/sim-clock.ts';
import { SimRandom } from '../testing/sim-random.ts';
import { twoStores } from '../testing/two-stores.ts';
import { FakeOutput, watchOf } from '../watch/testing.ts';
import { leasePorts } from './lease-ports.ts';

const COUNT = 6_000;

const put = (key: string, lease: bigint) => ({ space: Space.client, key, value: new Uint8Array(), lease });

test('no Map or Set holds all keys or leases, since it would grow in one step', async () => {
  const { a, wait } = await twoStores();
  const largest = await largestTableDuring(async () => {
    for (let at = 1; at <= COUNT; at += 1_000) {
      const ids = Array.from({ length: 1_000 }, (_, i) => BigInt(at + i));
      await wait(Promise.all(ids.map((id) => a.leases.grant(id, 3_600))));
      await wait(a.replica.commit(ids.map((id) => put(`key/${id}`, id))).durable);
    }
    (await wait(a.maintenance.snapshot())).release();
    // This writes a checkpoint.
    await wait(a.leases.stop());
  });
  expect(largest).toBeGreaterThan(1_000);
  expect(largest).toBeLessThan(5_000);
});

test('no Map or Set holds all keys of users and roles', async () => {
  const { a, wait } = await twoStores();
  const writes = Array.from({ length: COUNT }, (_, i) => ({ ...put(`auth/${i}`, 0n), space: Space.system }));
  expect(await largestTableDuring(() => wait(a.replica.commit(writes).durable))).toBeLessThan(5_000);
});

test('no table has the IDs of leases or watchers as bigints, which a client can make collide', async () => {
  const { a, wait } = await twoStores();
  const ids = Array.from({ length: 100 }, (_, i) => BigInt(i + 1));
  const useIds = async (): Promise<void> => {
    const stream = a.watch.open(new FakeOutput());
    for (const watchId of ids) stream.create(watchOf('watched', { watchId }));
    await wait(Promise.all(ids.map((id) => a.leases.grant(id, 3_600))));
    await wait(a.replica.commit(ids.map((id) => put(`key/${id}`, id))).durable);
    (await wait(a.maintenance.snapshot())).release();
    await wait(a.leases.stop());
    expect(decodeCheckpoint(a.notes.get('lease')!)?.deadlines.size).toBe(ids.length);
  };
  expect(await largestTableDuring(useIds, (key) => typeof key === 'bigint')).toBeLessThan(10);
});

test('no Map or Set holds all leases that have just ended', async () => {
  const { a, wait } = await twoStores();
  const ids = Array.from({ length: COUNT }, (_, i) => BigInt(i + 1));
  await wait(Promise.all(ids.map((id) => a.leases.grant(id, 3_600))));
  const revoke = async (): Promise<void> => {
    for (let at = 0; at < COUNT; at += 1_000)
      await wait(Promise.all(ids.slice(at, at + 1_000).map((id) => a.leases.revoke(id))));
  };
  expect(await largestTableDuring(revoke)).toBeLessThan(5_000);
});

test('the end of a lease tells local keys from others in steps', async () => {
  const { a, wait } = await twoStores();
  await wait(a.leases.grant(1n, 3_600));
  await wait(a.replica.commit(Array.from({ length: COUNT }, (_, i) => put(`key/${i}`, 1n))).durable);
  let inStep = 0;
  let most = 0;
  const isLocal = (): boolean => {
    most = Math.max(most, ++inStep);
    return false;
  };
  const ports = leasePorts({ ...a, isLocal });
  const runExclusively: LeasePorts['runExclusively'] = (steps, completed) => {
    while (steps.next().done !== true) inStep = 0;
    completed();
  };
  const lessor = new Lessor(
    { clock: new SimClock(), random: new SimRandom(1) },
    { ...ports, runExclusively },
    silent,
  );
  lessor.run(null);
  await wait(lessor.revoke(1n));
  expect([...a.keyspace.leases.keysOf(1n)]).toEqual([]);
  expect(most).toBeGreaterThan(0);
  expect(most).toBeLessThanOrEqual(1_024);
});
