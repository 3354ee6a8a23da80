/** In virtual time, on toy replicas. */
import { expect, test } from '@jest/globals';
import { GossipCluster } from '../../testing/gossip-cluster.ts';
import { toys, type ToyReplica } from '../../testing/toy-replica.ts';
import { ReplicationDelay } from './replication-delay.ts';

async function pair(seed: number, wallSkewMs: number) {
  const cluster = new GossipCluster<ToyReplica>(toys, seed, 2, { delayMs: 25, jitterMs: 0 });
  const seconds: number[] = [];
  const m0 = await cluster.start('m0');
  await cluster.start('m1', { wallSkewMs, gossip: { onConverged: (s) => seconds.push(s) } });
  await cluster.clock.until(() => cluster.stats('m1', 'm0').connected, 60_000);
  // Pings measure the difference between the clocks.
  await cluster.clock.run(5_000);
  return { cluster, m0, seconds };
}

test.each([0, 3_600_000, -3_600_000])(
  'the measured delay is that of the link, even if the wall clocks differ (by %d ms)',
  async (skewMs) => {
    const { cluster, m0, seconds } = await pair(1, skewMs);
    for (let i = 0; i < 5; i++) {
      m0.replica.put(`k${i}`, 'v');
      await cluster.clock.run(1_000);
    }
    expect(seconds).toHaveLength(5);
    for (const s of seconds) expect(Math.abs(s - 0.025)).toBeLessThan(0.003);
    await cluster.stop();
  },
);

test('there are at most ten samples per second', async () => {
  const { cluster, m0, seconds } = await pair(2, 0);
  for (let i = 0; i < 400; i++) {
    m0.replica.put('k', String(i));
    await cluster.clock.run(5);
  }
  expect(seconds.length).toBeGreaterThanOrEqual(19);
  expect(seconds.length).toBeLessThanOrEqual(21);
  await cluster.stop();
});

test('the time during which a link is cut counts', async () => {
  const { cluster, m0, seconds } = await pair(3, 1_000);
  cluster.net.cut('m0', 'm1');
  cluster.net.breakLinks('m0', 'm1');
  m0.replica.put('k', 'old');
  await cluster.clock.run(100_000);
  m0.replica.put('k', 'new');
  await cluster.clock.run(1_000);
  cluster.net.heal('m0', 'm1');
  await cluster.converge();
  await cluster.clock.run(1_000);
  expect(Math.max(...seconds)).toBeGreaterThan(100);
  expect(Math.max(...seconds)).toBeLessThan(125);
  await cluster.stop();
});

test('records that have arrived before are not counted, nor those of an earlier log of the peer', () => {
  const convergence = new ReplicationDelay();
  convergence.expect(1, { clock: 5, wallMs: 1_000 }, 5);
  expect(convergence.arrived(9, 2_000)).toEqual([]);
  convergence.expect(1, { clock: 10, wallMs: 1_000 }, 5);
  convergence.expect(2, { clock: 3, wallMs: 1_500 }, 0);
  expect(convergence.arrived(20, 2_000)).toEqual([0.5]);
});

test('a write that was lost with the disk of the peer does not leave this replica behind', async () => {
  const { cluster, m0 } = await pair(4, 0);
  const { gossip, replica } = cluster.nodes.get('m1')!;
  // As with a full disk.
  Object.defineProperty(replica.port, 'writable', { value: false, configurable: true });
  m0.replica.put('k', 'lost');
  await cluster.clock.run(2_000);
  expect(gossip.behindMs()).toBeGreaterThan(1_000);
  cluster.crash('m0');
  Object.defineProperty(replica.port, 'writable', { value: true });
  await cluster.start('m0', { incarnation: 2_000 });
  await cluster.clock.run(30_000);
  expect(cluster.stats('m1', 'm0').connected).toBe(true);
  expect(gossip.behindMs()).toBe(0);
  await cluster.stop();
});
