/** Metered links (protocol rule 26) together with neighbours, anti-entropy, leases and large clusters. */
import { afterEach, expect, test } from '@jest/globals';
import { limits } from '../../../base/limits.ts';
import { arrivalMs, peersOf, put, renewal, start, TRANSIT_MS } from './metered-cluster.ts';
import type { ScriptedCluster } from './scripted-cluster.ts';

const usualLimits = { ...limits };
afterEach(() => void Object.assign(limits, usualLimits));

const receivedByR0 = (cluster: ScriptedCluster, figure: 'pulls' | 'bytesReceived'): number =>
  peersOf(cluster, 0).reduce((sum, peer) => sum + peer[figure], 0);

test('anti-entropy in the background does not repeat the writes that are queued', async () => {
  Object.assign(limits, { anti_entropy_metered_ms: 21_000 });
  const cluster = await start({}, 8_000);
  const before = receivedByR0(cluster, 'bytesReceived');
  for (let n = 0; n < 40; n++) await put(cluster, 1, `key ${n}`, cluster.random.bytes(5_000));
  await cluster.advance(60_000);
  expect(receivedByR0(cluster, 'bytesReceived') - before).toBeLessThan(1.2 * 40 * 5_000);
});

test('in a large cluster, too, reports wait for the next bundle', async () => {
  Object.assign(limits, { small_cluster_members: 1 });
  const cluster = await start();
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
