import { expect, test } from '@jest/globals';
import { SimClock } from '../../datastore/testing/sim-clock.ts';
import type { ReplicaAddress } from '../replica/replica-api.ts';
import type { KubeObject } from '../runtime/objects.ts';
import type { ProbeState } from '../status/input.ts';
import { edgestore } from '../testing.ts';
import { replicationProbe } from './replication-probe.ts';

/** Replicas whose keys the test copies between them. */
function setUp() {
  const clock = new SimClock();
  const keys = new Map<string, Map<string, string>>();
  const connected = { all: true, refusal: '' };
  let writes = 0;
  const unused = (): Promise<never> => Promise.reject(new Error('not used'));
  const replicas = {
    status: unused,
    connections: unused,
    disconnectClients: unused,
    flush: unused,
    shed: unused,
    drain: unused,
    undrain: unused,
    leave: unused,
    forceRemove: unused,
    put: ({ host }: ReplicaAddress, key: string, value: string) => {
      writes++;
      if (connected.refusal !== '') return Promise.reject(new Error(connected.refusal));
      for (const name of connected.all ? keys.keys() : [host]) keys.get(name)?.set(key, value);
      return Promise.resolve();
    },
    list: ({ host }: ReplicaAddress) => Promise.resolve(keys.get(host) ?? new Map<string, string>()),
  };
  const address = (_: unknown, pod: KubeObject) =>
    Promise.resolve({ host: pod.metadata.name } as ReplicaAddress);
  let ask: () => ProbeState = () => ({ result: 'unknown', message: '' });
  let latest = ask();
  // As the operator does, which reconciles the EdgeStore again after a test.
  const probe = replicationProbe(replicas, { address }, clock, () => (latest = ask()));
  const pods = new Map([0, 1].map((i) => [i, { metadata: { name: `shop-${i}`, uid: `u${i}` } }]));
  for (const pod of pods.values()) keys.set(pod.metadata.name, new Map());
  return {
    clock,
    connected,
    pods,
    writes: () => writes,
    /** What the replicas do when they are connected again. */
    deliver(): void {
      const all = [...keys].flatMap(([name, own]) =>
        [...own].filter(([key]) => key.endsWith(name)).map((entry) => entry),
      );
      for (const own of keys.values()) for (const [key, value] of all) own.set(key, value);
    },
    async check(store = edgestore(), isSettled = true) {
      ask = () => probe.check('edge/shop', store, pods, new Map(), isSettled);
      latest = ask();
      await clock.run(6_000);
      return latest;
    },
  };
}

test('a write at each replica is read at the others, once in probeInterval', async () => {
  const { clock, writes, pods, check } = setUp();
  expect(await check(edgestore(), false)).toMatchObject({ result: 'unknown' });
  expect([await check(), writes()]).toMatchObject([{ result: 'passed' }, 2]);
  expect([await check(), writes()]).toMatchObject([{ result: 'passed' }, 2]);
  await clock.run(600_000);
  await check();
  expect(writes()).toBe(4);
  // A replaced pod is tested at once.
  pods.set(1, { metadata: { name: 'shop-1', uid: 'u2' } });
  await check();
  expect(writes()).toBe(6);
});

test('writes that do not reach another replica: the second failure in a row counts', async () => {
  const { clock, connected, check } = setUp();
  await check();
  connected.all = false;
  const often = edgestore({ probeInterval: '1s' });
  expect(await check(often)).toMatchObject({ result: 'passed' });
  await clock.run(2_000);
  expect(await check(often)).toEqual({
    result: 'failed',
    message: 'a write at shop-1 has not reached shop-0',
  });
});

test('a failure that was due to a replica that has been removed since does not count', async () => {
  const { connected, pods, check } = setUp();
  await check();
  connected.refusal = 'draining';
  pods.set(2, { metadata: { name: 'shop-2', uid: 'u2' } });
  await check();
  pods.delete(2);
  connected.refusal = 'timeout';
  expect(await check()).toMatchObject({ result: 'passed' });
  expect(await check()).toMatchObject({ result: 'failed' });
});

test('while a write does not arrive, further tests only read, until probeInterval is over', async () => {
  const { clock, connected, writes, deliver, check } = setUp();
  connected.all = false;
  await check();
  await clock.run(3_000);
  expect(await check()).toMatchObject({ result: 'failed' });
  await clock.run(60_000);
  expect([await check(), writes()]).toMatchObject([{ result: 'failed' }, 2]);
  deliver();
  await clock.run(15_000);
  expect([await check(), writes()]).toMatchObject([{ result: 'passed' }, 2]);
  // The keys may have been deleted meanwhile.
  await clock.run(600_000);
  await check();
  await clock.run(600_000);
  expect([await check(), writes()]).toMatchObject([{ result: 'failed' }, 6]);
});

test.each([
  ['that requires users', 'etcdserver: user name is empty'],
  ['without the JSON gateway', 'invalid response to /v3/kv/put: HTTP 404, not JSON'],
])('a store %s cannot be tested, which is no problem', async (_, refusal) => {
  const { connected, writes, check } = setUp();
  connected.refusal = refusal;
  expect(await check()).toMatchObject({ result: 'off' });
  expect(await check()).toMatchObject({ result: 'off' });
  expect(writes()).toBe(2);
});

test('no test if it is disabled, or if its keys are not replicated', async () => {
  const { writes, check } = setUp();
  expect(await check(edgestore({ probeInterval: '0s' }))).toMatchObject({ result: 'off' });
  expect(await check(edgestore({ localKeys: ['/'] }))).toMatchObject({ result: 'off' });
  expect(writes()).toBe(0);
});
