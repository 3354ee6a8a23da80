/** Links with `--peer-bandwidth` (protocol rule 26). */
import { expect, test } from '@jest/globals';
import { limits } from '../../../base/limits.ts';
import type { LeaseFields } from '../../lease-object.ts';
import { arrivalMs, peersOf, put, renewal, start, TRANSIT_MS } from './metered-cluster.ts';
import type { ScriptedCluster } from './scripted-cluster.ts';

async function trafficOfSixNodes(cluster: ScriptedCluster) {
  const before = { ...cluster.net.stats };
  for (let beat = 0; beat < 120; beat++) {
    await put(cluster, beat % 2, ...renewal(cluster, { name: `node-${beat % 6}`, durationS: 40 }));
    await cluster.advance(10_000 / 6);
  }
  const { bytes, messages } = cluster.net.stats;
  return { bytes: bytes - before.bytes, messages: messages - before.messages };
}

test('heartbeats need a fraction of the messages and bytes of an ordinary link', async () => {
  const ordinary = await trafficOfSixNodes(await start({ peerBandwidths: [] }));
  const metered = await trafficOfSixNodes(await start());
  expect(metered.messages).toBeLessThan(ordinary.messages / 10);
  expect(metered.bytes).toBeLessThan(ordinary.bytes / 4);
});

test('a heartbeat waits for at most a third of its duration, and other writes do not wait', async () => {
  const cluster = await start();
  const delay = (lease: Omit<LeaseFields, 'renewedMs'>) => arrivalMs(cluster, ...renewal(cluster, lease));
  expect(await arrivalMs(cluster, 'pod', Buffer.from('new'))).toBeLessThan(TRANSIT_MS);
  const node = await delay({ name: 'node', durationS: 40 });
  expect(node).toBeGreaterThan(limits.metered_delay_ms - 2 * TRANSIT_MS);
  expect(node).toBeLessThan(limits.metered_delay_ms + TRANSIT_MS);
  expect(await delay({ name: 'leader', durationS: 6, acquiredMs: 1 })).toBeLessThan(2_000 + TRANSIT_MS);
  const acquiredMs = cluster.clock.wallMs();
  expect(await delay({ name: 'leader', durationS: 15, acquiredMs })).toBeLessThan(TRANSIT_MS);
});

test('members look neither away nor behind, and the shortest lease survives', async () => {
  const cluster = await start({ replicas: 3, evictAfterMs: 5_000 });
  const { leases } = cluster.store(0);
  const { id } = await cluster.answer(leases.grant(0n, limits.lease_ttl_min_s));
  await cluster.write(0, 'leased', 'value', id);
  for (let second = 0; second < 60; second++) {
    await cluster.answer(leases.keepAlive(id));
    await put(cluster, 0, ...renewal(cluster, { name: 'node', durationS: 40 }));
    await cluster.advance(1_000);
    cluster.expectEverywhere('leased', 'value');
    for (const peer of [...peersOf(cluster, 0), ...peersOf(cluster, 1)]) {
      expect(peer.awayMs).toBeLessThan(limits.auth_disconnected_ms);
      expect(peer.lagMs).toBeLessThan(1_000);
    }
  }
});

test('both directions keep to the bandwidth, and members are heard while writes queue up', async () => {
  const bytesPerS = 2_000;
  const cluster = await start({}, bytesPerS);
  const sent = () => [0, 1].map((index) => peersOf(cluster, index)[0]!.bytesSent);
  const [before, startMs] = [sent(), cluster.clock.monotonicMs()];
  for (const index of [0, 1]) await put(cluster, index, `large ${index}`, cluster.random.bytes(100_000));
  await cluster.advance(40_000);
  const allowed =
    (bytesPerS * (cluster.clock.monotonicMs() - startMs)) / 1_000 + 2 * limits.metered_part_bytes;
  for (const [index, bytes] of sent().entries()) {
    expect(bytes - before[index]!).toBeLessThan(allowed);
    expect(bytes - before[index]!).toBeGreaterThan(allowed * 0.8);
    expect(peersOf(cluster, index)[0]).toMatchObject({ bandwidth: bytesPerS, awayMs: 0 });
    expect(peersOf(cluster, index)[0]!.lagMs).toBeGreaterThan(20_000);
  }
  await cluster.everywhere('lacks a write', ({ keyspace }) =>
    [0, 1].every((index) => keyspace.get(`large ${index}`) !== null),
  );
});

test('--write-acks does not wait for the next bundle', async () => {
  const cluster = await start({ writeAcks: 2 });
  const heartbeat = renewal(cluster, { name: 'node', durationS: 40 });
  expect(await arrivalMs(cluster, ...heartbeat)).toBeLessThan(TRANSIT_MS);
});

test('writes of a member without a link arrive through a metered one', async () => {
  const cluster = await start({ replicas: 3 });
  cluster.net.setMissing('r0', 'r1', true);
  await cluster.advance(70_000);
  expect(await arrivalMs(cluster, 'key', Buffer.from('value'))).toBeLessThan(30_000);
});

test('heartbeats that wait when the link breaks arrive on the next one', async () => {
  const cluster = await start();
  const [key, value] = renewal(cluster, { name: 'node', durationS: 40 });
  await put(cluster, 0, key, value);
  cluster.net.cut('r0', 'r1');
  await cluster.advance(90_000);
  expect(peersOf(cluster, 1)[0]!.connected).toBe(false);
  cluster.net.heal('r0', 'r1');
  await cluster.everywhere('lacks the heartbeat', ({ keyspace }) => keyspace.get(key) !== null);
});

test('a replica that restarts behind a satellite link does not send its data again', async () => {
  const cluster = await start();
  await cluster.synchronize();
  const { log } = cluster.store(1).replica;
  cluster.net.shape('r0', 'r1', { delayMs: 700 });
  cluster.net.shape('r1', 'r0', { delayMs: 700 });
  cluster.node(1).kill('process');
  cluster.node(1).start();
  await cluster.synchronize();
  expect(cluster.store(1).replica.log).toBe(log);
});
