/** Metered links (protocol rule 26) together with neighbours, anti-entropy, leases and large clusters. */
import { afterEach, expect, test } from '@jest/globals';
import { limits } from '../../../base/limits.ts';
import { arrivalMs, peersOf, put, renewal, start, TRANSIT_MS } from './metered-cluster.ts';
import type { ScriptedCluster } from './scripted-cluster.ts';

const usualLimits = { ...limits };
afterEach(() => void Object.assign(limits, usualLimits));

const receivedByR0 = (cluster: ScriptedCluster, figure: 'pulls' | 'bytesReceived'): number =>
  peersOf(cluster, 0).reduce((sum, peer) => sum + peer[figure], 0);

test('heartbeats that depend on those of a neighbour are not requested again', async () => {
  const cluster = await start({ replicas: 3 });
  const before = receivedByR0(cluster, 'pulls');
  for (let beat = 0; beat < 24; beat++) {
    await put(cluster, 1 + (beat % 2), ...renewal(cluster, { name: `node-${beat % 6}`, durationS: 40 }));
    await cluster.advance(10_000 / 6);
  }
  expect(receivedByR0(cluster, 'pulls')).toBe(before);
});

test('a write does not wait for the heartbeat of a neighbour that it depends on', async () => {
  const cluster = await start({ replicas: 3 });
  await cluster.write(1, 'empties the queues', '');
  await put(cluster, 2, ...renewal(cluster, { name: 'node', durationS: 40 }));
  await cluster.advance(TRANSIT_MS);
  expect(await arrivalMs(cluster, 'pod', Buffer.from('new'), 1)).toBeLessThan(TRANSIT_MS);
});

test('writes that queue up at two neighbours cross the link once', async () => {
  const cluster = await start({ replicas: 3 }, 12_000);
  const before = receivedByR0(cluster, 'bytesReceived');
  for (let n = 0; n < 60; n++) {
    await put(cluster, 1 + (n % 2), `key ${n}`, cluster.random.bytes(n % 2 === 0 ? 2_000 : 6_000));
    await cluster.advance(50);
  }
  await cluster.advance(40_000);
  expect(cluster.store(0).keyspace.get('key 59')).not.toBeNull();
  expect(receivedByR0(cluster, 'bytesReceived') - before).toBeLessThan(1.2 * 60 * 4_000);
});

test('anti-entropy in the background does not repeat the writes that are queued', async () => {
  Object.assign(limits, { anti_entropy_metered_ms: 21_000 });
  const cluster = await start({}, 8_000);
  const before = receivedByR0(cluster, 'bytesReceived');
  for (let n = 0; n < 40; n++) await put(cluster, 1, `key ${n}`, cluster.random.bytes(5_000));
  await cluster.advance(60_000);
  expect(receivedByR0(cluster, 'bytesReceived') - before).toBeLessThan(1.2 * 40 * 5_000);
});

test('a catch-up over a metered link does not hold up the writes of a neighbour', async () => {
  const cluster = await start({ replicas: 3 }, 4_000);
  cluster.net.setMissing('r0', 'r2', true);
  cluster.net.setMissing('r1', 'r2', true);
  await cluster.advance(70_000);
  for (let n = 0; n < 20; n++) await put(cluster, 0, `key ${n}`, cluster.random.bytes(10_000));
  await cluster.advance(60_000);
  const connected = (peer: number) => () => peersOf(cluster, 2)[peer]!.connected;
  cluster.net.setMissing('r0', 'r2', false);
  await cluster.waitUntil(connected(0), 60_000, () => 'r0 is not connected');
  cluster.net.setMissing('r1', 'r2', false);
  await cluster.waitUntil(connected(1), 60_000, () => 'r1 is not connected');
  await cluster.write(1, 'local', 'value');
  await cluster.advance(limits.pull_stall_ms + TRANSIT_MS);
  expect(cluster.store(2).keyspace.get('local')).not.toBeNull();
});

test('a catch-up at the lowest bandwidth uses one of two links', async () => {
  const cluster = await start({ replicas: 3 }, limits.bandwidth_bytes_min);
  const setMissing = (missing: boolean) =>
    ['r1', 'r2'].map((to) => cluster.net.setMissing('r0', to, missing));
  setMissing(true);
  await cluster.advance(70_000);
  const before = receivedByR0(cluster, 'bytesReceived');
  await put(cluster, 1, 'large', cluster.random.bytes(40_000));
  setMissing(false);
  await cluster.advance(70_000);
  expect(cluster.store(0).keyspace.get('large')).not.toBeNull();
  expect(receivedByR0(cluster, 'bytesReceived') - before).toBeLessThan(1.2 * 40_000);
});

test('in a large cluster, too, reports wait for the next bundle', async () => {
  Object.assign(limits, { small_cluster_members: 1 });
  const cluster = await start({ defaultTable: true });
  const { messages } = cluster.net.stats;
  for (let second = 0; second < 40; second++) {
    await put(cluster, 0, ...renewal(cluster, { name: 'node', durationS: 40 }));
    await cluster.advance(1_000);
  }
  expect(cluster.net.stats.messages - messages).toBeLessThan(15);
});

test('a lease survives when its client moves to the other side', async () => {
  const cluster = await start();
  const { id } = await cluster.answer(cluster.store(0).leases.grant(0n, 3));
  await cluster.write(1, 'empties the queue', '');
  const revision = await cluster.write(0, 'leased', 'value', id);
  await cluster.advance(TRANSIT_MS);
  for (let step = 0; step < 24; step++) {
    await cluster.answer(cluster.store(1).leases.keepAlive(id));
    await cluster.advance(500);
  }
  // After an expiry, the new keeper would have written the key again.
  expect(cluster.store(0).keyspace.get('leased')?.modRevision).toBe(revision);
});

test('--write-acks does not wait for the next bundle after a write that was fetched', async () => {
  const cluster = await start({ writeAcks: 2 });
  // The frame does not fit into the queue.
  Object.assign(limits, { peer_buffer_bytes: 1_000 });
  await cluster.write(0, 'empties the queues', '');
  expect(await arrivalMs(cluster, 'key', Buffer.alloc(2_000))).toBeLessThan(2 * TRANSIT_MS);
});
