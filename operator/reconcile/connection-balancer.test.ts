import { expect, test } from '@jest/globals';
import { silent } from '../../datastore/host/log.ts';
import { SimClock } from '../../datastore/testing/sim-clock.ts';
import { SimRandom } from '../../datastore/testing/sim-random.ts';
import type { ReplicaAddress } from '../replica/replica-api.ts';
import { balancedAddresses, sumOf } from '../scale/balance.ts';
import { edgestore } from '../testing.ts';
import { ConnectionBalancer } from './connection-balancer.ts';

const HOUR_MS = 3_600_000;
const READER_RATE = 200;
const service = { ...edgestore().spec.service, sessionAffinity: 'None' } as const;
const metadata = { name: 'shop-client', namespace: 'edge' };

/** Replicas with `counts` connections, behind a Service that chooses one at random. `readers` are busy. */
function setUp(counts: number[], seed = 1, readers = counts.map(() => 0)) {
  const [clock, random] = [new SimClock(), new SimRandom(seed)];
  const state = { closed: 0, sticky: false, watching: false, unreachable: false, events: [] as string[] };
  const status = { conditions: [{ type: 'Ready', status: 'True' }] };
  const balancer = new ConnectionBalancer({
    clock,
    log: silent,
    clusterDomain: 'cluster.local',
    events: { record: (_, { reason }) => void state.events.push(reason) },
    informers: {
      of: () => new Map([[metadata.name, { metadata }]]),
      byOrdinal: () =>
        new Map(counts.map((_, i) => [i, { metadata: { name: `${i}`, uid: `${i}` }, status }])),
    },
    poller: { address: async (_, pod) => ({ host: pod.metadata.name }) as ReplicaAddress },
    replicas: {
      async connections({ host }) {
        if (state.unreachable) throw new Error('unreachable');
        return { connections: counts[Number(host)]!, readsPerSecond: readers[Number(host)]! * READER_RATE };
      },
      async shedReads({ host }, _, reads) {
        const moved = Math.floor(reads / READER_RATE);
        state.closed += moved;
        readers[Number(host)]! -= moved;
        for (let i = 0; i < moved; i++) readers[Math.floor(random.float() * readers.length)]!++;
        return moved;
      },
      async shed({ host }, _, count) {
        if (state.watching) return 0;
        state.closed += count;
        for (let i = 0; i < count && !state.sticky; i++) {
          counts[Number(host)]!--;
          counts[Math.floor(random.float() * counts.length)]!++;
        }
        return count;
      },
    },
  });
  const run = (ms: number, store = edgestore({ service }), isDisrupted = false): Promise<void> => {
    balancer.check('edge/shop', store, isDisrupted);
    return clock.run(ms);
  };
  return { state, run };
}

test.each([[[3, 17, 0, 0]], [[17, 17, 17, 17, 0]], [[500, 500, 0, 0, 0]], [[2, 0]]])(
  'new replicas have their share within 30 s: %j',
  async (before) => {
    for (let seed = 0; seed < 50; seed++) {
      const counts = [...before];
      const { state, run } = setUp(counts, seed);
      await run(30_000);
      expect(Math.min(...counts)).toBeGreaterThan((0.7 * sumOf(counts)) / counts.length);
      expect(state.events).toEqual(['ConnectionsBalanced']);
    }
  },
);

test('no connection is closed until the replicas change', async () => {
  const counts = [9, 11];
  const { state, run } = setUp(counts);
  await run(HOUR_MS);
  counts[0] = 30;
  await run(HOUR_MS);
  expect(state).toMatchObject({ closed: 0, events: [] });
  counts.push(0);
  await run(30_000);
  expect(counts[2]).toBeGreaterThan(9);
});

test.each([
  ['session affinity', edgestore(), false],
  ['traffic distribution', edgestore({ service: { ...service, trafficDistribution: 'PreferClose' } }), false],
  ['a pause', edgestore({ service, paused: true }), false],
  ['a drain or an update', edgestore({ service }), true],
])('balancing stops for %s', async (_, store, isDisrupted) => {
  const { state, run } = setUp([100, 0]);
  await run(1_500);
  await run(HOUR_MS, store, isDisrupted);
  expect(state.closed).toBe(25);
});

test('clients that always return to their replica are left alone after three attempts', async () => {
  const { state, run } = setUp([100, 0]);
  state.sticky = true;
  await run(HOUR_MS);
  await run(HOUR_MS);
  expect(state).toMatchObject({ closed: 750, events: Array(3).fill('ConnectionsUnbalanced') });
});

test('clients with watches stay, which is no reason for a warning', async () => {
  const { state, run } = setUp([100, 0]);
  state.watching = true;
  await run(HOUR_MS);
  expect(state.events).toEqual([]);
});

test('a replica that does not answer delays the balancing', async () => {
  const { state, run } = setUp([100, 0]);
  state.unreachable = true;
  await run(5_000);
  state.unreachable = false;
  await run(25_000);
  expect(state.events).toEqual(['ConnectionsBalanced']);
});

test('the addresses are those of the Service for all replicas, and its aliases', () => {
  const store = edgestore({ service: { ...service, aliases: ['node-1:30379'] } });
  const status = { loadBalancer: { ingress: [{ hostname: 'lb.example' }] } };
  expect(balancedAddresses(store, { metadata, spec: { clusterIPs: ['fd00::1'] }, status }, 'local')).toEqual([
    ...['', '.edge', '.edge.svc', '.edge.svc.local', '.edge.svc.local.'].map(
      (rest) => `shop-client${rest}:2379`,
    ),
    ...['[fd00::1]:2379', 'lb.example:2379', 'node-1:30379'],
  ]);
});

const group = edgestore({ group: 'a' }, { group: 'a' });

test.each([[[3, 2, 0, 0, 0]], [[5, 5, 0, 0, 0]], [[40, 24, 0, 0, 0]]])(
  'in a group, a few readers among many idle connections are spread, too: %j',
  async (before) => {
    for (let seed = 0; seed < 50; seed++) {
      const readers = [...before];
      await setUp([50, 50, 50, 50, 50], seed, readers).run(120_000, group);
      expect(Math.min(...readers)).toBeGreaterThanOrEqual((0.75 * sumOf(before)) / 5);
    }
  },
);

test('a single reader is not chased from replica to replica', async () => {
  const { state, run } = setUp([5, 5], 1, [1, 0]);
  await run(HOUR_MS, group);
  expect(state.closed).toBe(0);
});
