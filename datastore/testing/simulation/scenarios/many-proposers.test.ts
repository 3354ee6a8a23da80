/** Many members need a change of the configuration at the same time, and their sites are far apart. */
import { test } from '@jest/globals';
import type { Store } from '../../../store/store.ts';
import { ScriptedCluster } from './scripted-cluster.ts';
import type { ScriptOptions } from './scripted-cluster.ts';

const REPLICAS = 8;
/** One way, as over a geostationary satellite. */
const DELAY_MS = 400;
const names = Array.from({ length: REPLICAS }, (_, slot) => `r${slot}`);

async function distantCluster(options: ScriptOptions): Promise<ScriptedCluster> {
  const cluster = await ScriptedCluster.start(options);
  await cluster.synchronize();
  for (const from of names) for (const to of names) cluster.net.shape(from, to, { delayMs: DELAY_MS });
  return cluster;
}

const isAdmitted = ({ membership, replica }: Store): boolean => membership.ownMember?.log === replica.log;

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
    ({ membership }) => membership.configuration.members.filter((m) => m.standing === 'evicted').length === 3,
    cluster.nodes.slice(0, 5),
  );
});
