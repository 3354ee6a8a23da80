import { expect, test } from '@jest/globals';
import { counterLimit } from '../replication/commit/counter-limit.ts';
import { SalvageCluster } from '../testing/salvage-cluster.ts';

async function emptyStoreWithPeerAhead() {
  const cluster = new SalvageCluster();
  const { replica, floor } = await cluster.open(0);
  const peerMs = Date.UTC(2035, 0);
  replica.counterLimit.peerClocks = () => [peerMs];
  return { cluster, replica, floor, peerMs };
}

test('an empty replica takes the time of its only peer if no other one connects', async () => {
  const { cluster, replica, floor, peerMs } = await emptyStoreWithPeerAhead();
  await cluster.wait(floor.beforeCatchUp()!);
  expect(replica.revisions.counter).toBeGreaterThan(counterLimit(peerMs));
});

test('an empty replica does not use its own clock if the peer that disputed it is gone', async () => {
  const { cluster, replica, floor } = await emptyStoreWithPeerAhead();
  const raised = floor.beforeCatchUp()!;
  replica.counterLimit.peerClocks = () => [];
  await expect(cluster.wait(raised)).rejects.toThrow('interrupted');
  expect(replica.revisions.counter).toBe(1);
});

test('the time of a catch-up still holds if only a peer with a wrong clock is left at its end', async () => {
  const { replica, floor, peerMs } = await emptyStoreWithPeerAhead();
  const nowMs = Date.UTC(2027, 0);
  replica.counterLimit.peerClocks = () => [nowMs, nowMs];
  await floor.beforeCatchUp();
  replica.counterLimit.peerClocks = () => [peerMs];
  expect(replica.counterLimit.timeMs).toBe(nowMs);
});
