import { expect, jest, test } from '@jest/globals';
import { silent } from '../../datastore/host/log.ts';
import { SimClock } from '../../datastore/testing/sim-clock.ts';
import { SimRandom } from '../../datastore/testing/sim-random.ts';
import { ApiError } from './client.ts';
import { accountOf } from './connection.ts';
import { Election } from './election.ts';
import { formatMicroTime, formatTime } from './timestamps.ts';
import type { KubeObject } from './objects.ts';
import { FakeApiserver, conflict, notFound } from './testing.ts';

/** An apiserver with one Lease and optimistic concurrency. */
function leases(): { api: () => FakeApiserver; holder: () => string; cut: Set<FakeApiserver> } {
  let lease: KubeObject | null = null;
  let version = 0;
  const cut = new Set<FakeApiserver>();
  const api = (): FakeApiserver => {
    const fake = new FakeApiserver();
    fake.answer = ({ method, body }) => {
      if (cut.has(fake)) throw new Error('no route to host');
      if (method === 'GET') {
        if (lease === null) throw notFound();
        return lease;
      }
      const given = body as KubeObject;
      if (method === 'POST' && lease !== null) throw new ApiError(409, 'AlreadyExists', 'exists');
      if (method === 'PUT' && given.metadata.resourceVersion !== lease?.metadata.resourceVersion)
        throw conflict();
      return (lease = { ...given, metadata: { ...given.metadata, resourceVersion: String(++version) } });
    };
    return fake;
  };
  return {
    api,
    cut,
    holder: () => (lease?.['spec'] as { holderIdentity?: string } | undefined)?.holderIdentity ?? '',
  };
}

function operator(name: string, api: FakeApiserver, clock: SimClock, token = '') {
  const log: string[] = [];
  const election = new Election({
    client: api,
    clock: clock.machine(),
    random: new SimRandom(name.length),
    log: silent,
    namespace: 'n',
    name: 'l',
    identity: name,
    account: accountOf(token),
    onGained: () => log.push('gained'),
    onLost: () => log.push('lost'),
  });
  election.run();
  return { election, log };
}

test.each([
  ['n', [{ apiVersion: 'v1', kind: 'ServiceAccount', name: 'operator', uid: 'u' }]],
  ['other', undefined],
])('the lease is deleted with an account of the same namespace: %s', async (namespace, owners) => {
  const [clock, api] = [new SimClock(), leases().api()];
  const claims = { 'kubernetes.io': { namespace, serviceaccount: { name: 'operator', uid: 'u' } } };
  operator('a', api, clock, `e30.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.x`);
  await clock.run(5_000);
  expect((await api.call({ method: 'GET', path: '' })).metadata.ownerReferences).toEqual(owners);
});

test('renewals make no combined signals, which Node would keep for ever', async () => {
  const any = jest.spyOn(AbortSignal, 'any');
  const clock = new SimClock();
  const { log } = operator('a', leases().api(), clock);
  await clock.run(10_000);
  expect([log, any.mock.calls.length]).toEqual([['gained'], 0]);
  any.mockRestore();
});

test('one of two leads; the other takes over only after the lease has expired', async () => {
  const clock = new SimClock();
  const { api, cut, holder } = leases();
  const [apiA, apiB] = [api(), api()];
  const a = operator('a', apiA, clock);
  await clock.run(100);
  const b = operator('bb', apiB, clock);
  await clock.run(60_000);
  expect([a.log, b.log, holder()]).toEqual([['gained'], [], 'a']);
  cut.add(apiA);
  const from = clock.monotonicMs();
  // The leader that cannot renew the lease stops before the other one starts.
  await clock.until(() => a.log.includes('lost'), 20_000);
  const lost = clock.monotonicMs() - from;
  expect(b.log).toEqual([]);
  await clock.until(() => b.log.includes('gained'), 30_000);
  expect(lost).toBeLessThanOrEqual(10_000);
  expect(clock.monotonicMs() - from).toBeGreaterThan(lost);
  await b.election.stop();
});

test('a leader whose requests hang stops 10 s after it began its last renewal', async () => {
  const clock = new SimClock();
  const api = leases().api();
  const call = api.call.bind(api);
  const a = operator('a', api, clock);
  // The first renewal begins at 2 s, and is answered at 6 s. No other is answered.
  await clock.run(1_000);
  let renewals = 0;
  api.call = async (request) => {
    const response = await call(request);
    if (request.method !== 'PUT') return response;
    return new Promise((resolve, reject) => {
      if (renewals++ === 0) clock.machine().after(4_000, () => resolve(response));
      request.signal?.addEventListener('abort', () => reject(new Error('aborted')));
    });
  };
  await clock.run(10_900);
  expect(a.log).toEqual(['gained']);
  await clock.run(200);
  expect([a.log, a.election.leading]).toEqual([['gained', 'lost'], false]);
});

test('a leader stays while each renewal takes 4.5 s', async () => {
  const clock = new SimClock();
  const api = leases().api();
  const call = api.call.bind(api);
  const a = operator('a', api, clock);
  api.call = async (request) => {
    if (request.method === 'PUT') await new Promise<void>((resolve) => clock.machine().after(4_500, resolve));
    return call(request);
  };
  await clock.run(60_000);
  expect(a.log).toEqual(['gained']);
});

test('a leader that stops releases the lease, and its successor takes over at once', async () => {
  const clock = new SimClock();
  const { api, holder } = leases();
  const a = operator('a', api(), clock);
  await clock.run(100);
  const b = operator('bb', api(), clock);
  await clock.run(10_000);
  await clock.wait(a.election.stop(), 5_000);
  expect(holder()).toBe('');
  expect(await clock.until(() => b.log.includes('gained'), 10_000)).toBeLessThan(5_000);
  await b.election.stop();
});

test('a lease with times in the future expires after it was unchanged for its duration', async () => {
  const clock = new SimClock();
  const { api } = leases();
  const writer = api();
  const ahead = formatMicroTime(clock.wallMs() + 86_400_000);
  await writer.call({
    method: 'POST',
    path: '',
    body: {
      metadata: { name: 'l', namespace: 'n' },
      spec: { holderIdentity: 'gone', leaseDurationSeconds: 15, acquireTime: ahead, renewTime: ahead },
    },
  });
  const a = operator('a', api(), clock);
  await clock.run(14_000);
  expect(a.log).toEqual([]);
  await clock.run(5_000);
  expect(a.log).toEqual(['gained']);
  await a.election.stop();
});

test('timestamps in the formats of Kubernetes', () => {
  expect(formatMicroTime(1_700_000_000_123)).toBe('2023-11-14T22:13:20.123000Z');
  expect(formatTime(1_700_000_000_123)).toBe('2023-11-14T22:13:20Z');
});
