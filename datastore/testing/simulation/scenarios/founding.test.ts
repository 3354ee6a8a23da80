/** Founding members that lack links, or restart before the cluster exists (protocol rule 13). */
import { expect, jest, test } from '@jest/globals';
import { checkCollected } from '../final-checks.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

/** Each of the first `early` members runs alone for a moment. Then these are started again. */
async function restartedFounders(replicas: number, early: number) {
  const late = Array.from({ length: replicas }, (_, index) => index);
  const cluster = await ScriptedCluster.start({ replicas, late });
  const logs = [];
  for (let index = 0; index < early; index++) {
    cluster.node(index).start();
    await cluster.advance(1_000);
    logs.push(cluster.store(index).replica.log);
    cluster.node(index).kill('process');
  }
  for (const node of cluster.nodes.slice(0, early)) node.start();
  return { cluster, logs };
}

async function expectFounded(cluster: ScriptedCluster): Promise<void> {
  await cluster.everywhere(
    'is not in a configuration with its log',
    ({ membership, replica }) => membership.number > 0 && membership.ownMember?.log === replica.log,
  );
  await cluster.synchronize();
}

test('two members that have both restarted found a cluster, and keep their logs', async () => {
  const { cluster, logs } = await restartedFounders(2, 2);
  await expectFounded(cluster);
  expect([cluster.store(0).replica.log, cluster.store(1).replica.log]).toEqual(logs);
});

test('five members that have all restarted found a cluster', async () => {
  await expectFounded((await restartedFounders(5, 5)).cluster);
});

test('two of three members that have restarted serve before the third has started', async () => {
  const { cluster } = await restartedFounders(3, 2);
  await cluster.everywhere('', () => true, cluster.nodes.slice(0, 2));
  await cluster.write(0, 'key', 'acknowledged');
  cluster.node(2).start();
  await expectFounded(cluster);
  cluster.expectEverywhere('key', 'acknowledged');
});

test.each([
  ['the first and the last of three', 3, '0-2'],
  ['opposite members of a ring', 4, '0-2 1-3'],
  ['the outer members of a star', 4, '0-1 0-2 1-2'],
  ['all but neighbors in a chain of five', 5, '0-2 0-3 0-4 1-3 1-4 2-4'],
])('a cluster is founded and collects garbage without links between %s', async (_name, replicas, missing) => {
  const cluster = await ScriptedCluster.start({ replicas, late: [0, 1, 2, 3, 4] });
  for (const link of missing.split(' ')) cluster.net.setMissing(`r${link[0]}`, `r${link[2]}`, true);
  for (const node of cluster.nodes) node.start();
  await expectFounded(cluster);
  await checkCollected(cluster);
});

test('no configuration is decided while a founder has never run', async () => {
  const cluster = await ScriptedCluster.start({ late: [2] });
  await cluster.advance(30_000);
  expect([cluster.store(0).membership.number, cluster.store(1).membership.number]).toEqual([0, 0]);
});

test('a proposal that keeps failing, because a neighbor may not vote, is repeated rarely', async () => {
  const cluster = await ScriptedCluster.start({ replicas: 5, late: [0, 1, 2, 3, 4] });
  const setMissing = (missing: boolean): void => {
    for (let a = 0; a < 5; a++)
      for (let b = a + 2; b < 5; b++) cluster.net.setMissing(`r${a}`, `r${b}`, missing);
  };
  setMissing(true);
  for (const node of cluster.nodes) node.start();
  await cluster.everywhere('has no configuration', ({ membership }) => membership.number > 0);
  cluster.node(4).kill('process');
  cluster.node(4).start();
  await cluster.advance(90_000);
  expect(cluster.store(4).membership.ownMember?.log).toBeNull();
  const persist = jest.spyOn(cluster.store(3).membership, 'persist');
  await cluster.advance(60_000);
  expect(persist.mock.calls.length).toBeLessThanOrEqual(2);
  setMissing(false);
  await expectFounded(cluster);
  await checkCollected(cluster);
});
