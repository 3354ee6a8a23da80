/** Many members need a change of the configuration at the same time, and their sites are far apart. */
import { expect, test } from '@jest/globals';
import type { Store } from '../../../store/store.ts';
import { ScriptedCluster, type ScriptOptions } from './scripted-cluster.ts';

const REPLICAS = 8;
/** One way, as over a geostationary satellite. */
const DELAY_MS = 400;
const names = Array.from({ length: REPLICAS }, (_, slot) => `r${slot}`);

function setDelay(cluster: ScriptedCluster, delayMs: number): void {
  for (const from of names) for (const to of names) cluster.net.shape(from, to, { delayMs });
}

async function distantCluster(options: ScriptOptions): Promise<ScriptedCluster> {
  const cluster = await ScriptedCluster.start(options);
  await cluster.synchronize();
  setDelay(cluster, DELAY_MS);
  return cluster;
}

const isAdmitted = ({ membership, replica }: Store): boolean => membership.ownMember?.log === replica.log;
const evicted = ({ membership }: Store): number =>
  membership.configuration.members.filter(({ standing }) => standing === 'evicted').length;

test('all members have their new logs admitted after the whole cluster has restarted', async () => {
  const cluster = await distantCluster({ replicas: REPLICAS });
  for (const node of cluster.nodes) node.kill('process');
  for (const node of cluster.nodes) {
    node.start();
    await cluster.advance(1_000);
  }
  await cluster.everywhere('writes a log that is not admitted', isAdmitted);
});

test('replicas that ask to join at the same time are all admitted', async () => {
  const cluster = await distantCluster({ replicas: 4 });
  const initial = new Map(names.map((name, slot) => [name, slot]));
  for (const [name, slot] of [...initial].slice(4))
    cluster.add({ name, slot, host: name, initial, joining: true }).start();
  await cluster.everywhere('is not admitted', isAdmitted);
});

test('all members of a lost site are evicted, although everybody proposes it', async () => {
  const cluster = await distantCluster({ replicas: REPLICAS, evictAfterMs: 10_000 });
  for (const node of cluster.nodes.slice(5)) node.kill('process');
  await cluster.everywhere(
    'has not evicted the three members',
    (store) => evicted(store) === 3,
    cluster.nodes.slice(0, 5),
  );
});

test('an eviction that has failed is repeated soon, however long members may be away', async () => {
  const cluster = await distantCluster({ replicas: 3, evictAfterMs: 400_000 });
  cluster.node(2).kill('process');
  await cluster.advance(395_000);
  // No vote arrives in time, as if other ballots had used up the time.
  setDelay(cluster, 1_500);
  await cluster.advance(15_000);
  expect(evicted(cluster.store(0))).toBe(0);
  setDelay(cluster, DELAY_MS);
  await cluster.everywhere('has not evicted r2', (store) => evicted(store) === 1, cluster.nodes.slice(0, 2));
});
