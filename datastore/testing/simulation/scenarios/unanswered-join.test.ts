/** Two of three members have lost their disks. They must not found a second store beside the third. */
import { expect, jest, test } from '@jest/globals';
import { limits } from '../../../base/limits.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

/** r1 cannot reach r0, and waits for a second founder. r2 is about to start. */
async function withWaitingFounder(): Promise<ScriptedCluster> {
  const cluster = await ScriptedCluster.start();
  await cluster.synchronize();
  cluster.node(1).loseDisk(false);
  cluster.node(2).loseDisk(false);
  cluster.net.setMissing('r0', 'r1', true);
  cluster.node(1).start();
  await cluster.advance(20_000);
  // In a race of handshakes, the other founder comes first.
  cluster.net.shape('r0', 'r2', { delayMs: 200 });
  return cluster;
}

async function expectNoSecondStore(cluster: ScriptedCluster): Promise<void> {
  await cluster.advance(30_000);
  expect(cluster.serving.map(({ name }) => name)).toEqual(['r0']);
}

test('a member that lacks a majority counts for more than a founder that invites', async () => {
  const cluster = await withWaitingFounder();
  cluster.node(2).start();
  await expectNoSecondStore(cluster);
});

test('a member that greets, but answers too late, is not taken for unreachable', async () => {
  const cluster = await withWaitingFounder();
  jest.spyOn(cluster.store(0).membership, 'answerJoin').mockReturnValue(new Promise(() => {}));
  cluster.node(2).start();
  await expectNoSecondStore(cluster);
});

test('strangers that push out a request to join cause no second store', async () => {
  const cluster = await withWaitingFounder();
  cluster.node(2).start();
  await cluster.advance(2_000);
  const stranger = cluster.net.machine('stranger');
  for (let i = 0; i < limits.unknown_links; i++) void stranger.dial('http://r0:2380');
  await expectNoSecondStore(cluster);
});

test('a member that has greeted is waited for when it goes away', async () => {
  const cluster = await withWaitingFounder();
  cluster.node(2).start();
  await cluster.advance(2_000);
  cluster.net.cut('r0', 'r2');
  await expectNoSecondStore(cluster);
});

test('if only empty founders are left, the log says how to end the wait', async () => {
  const cluster = await withWaitingFounder();
  cluster.node(2).start();
  await cluster.advance(2_000);
  cluster.node(0).loseDisk(false);
  cluster.node(0).start();
  await cluster.advance(5_000);
  expect(cluster.trace.lastLines.join('\n')).toContain('restart this replica');
  cluster.node(2).kill('process');
  cluster.node(2).start();
  await cluster.synchronize();
});
