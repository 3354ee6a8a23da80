import { expect, test } from '@jest/globals';
import { GossipCluster } from '../../testing/gossip-cluster.ts';
import { smallReplicas } from '../../testing/small-replica.ts';

const VALUE = 'x'.repeat(1_000);

test('a replica far behind catches up over links that break before a response is complete', async () => {
  const cluster = new GossipCluster(smallReplicas, 3, 3);
  const [a, b] = await Promise.all([cluster.start('m0'), cluster.start('m1')]);
  for (let i = 0; i < 1_500; i++) a.replica.put(`k${i}`, VALUE);
  await cluster.clock.run(2_000);
  for (const peer of ['m0', 'm1']) cluster.net.path(peer, 'm2').bytesPerMs = 100;
  const c = await cluster.start('m2', { state: 'existing' });
  const before = cluster.net.stats.bytes;
  for (let turn = 0; turn < 20 && Object.keys(c.replica.state()).length === 0; turn++) {
    // Meanwhile values are overwritten and deleted, and the owners rewrite their logs.
    for (let i = 0; i < 20; i++) a.replica.put(`k${turn * 20 + i}`, 'new');
    for (let i = 0; i < 20; i++) b.replica.remove(`k${1_499 - turn * 20 - i}`);
    await cluster.clock.run(6_000);
    for (const peer of ['m0', 'm1']) cluster.net.breakLinks(peer, 'm2');
  }
  await cluster.converge(120_000);
  expect(c.gossip.state).toBe('ready');
  expect(cluster.net.stats.bytes - before).toBeLessThan(1_500 * VALUE.length * 2.5);
  expect(c.alarms).toEqual([]);
  await cluster.stop();
});

test('a response that does not fit into memory raises an alarm', async () => {
  const cluster = new GossipCluster(smallReplicas, 4, 2);
  const a = await cluster.start('m0');
  for (let i = 0; i < 500; i++) a.replica.put(`k${i}`, VALUE);
  await cluster.clock.run(1_000);
  const b = await cluster.start('m1', { state: 'existing', gossip: { responseBytesMax: 200_000 } });
  await cluster.clock.run(5_000);
  expect(b.alarms).toContainEqual({ type: 'responseTooLarge', peer: 'm0' });
  expect(b.gossip.state).toBe('existing');
  await cluster.stop();
});
