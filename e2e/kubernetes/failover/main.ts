/**
 * An apiserver uses one of three replicas. The replica is killed, and the apiserver is restarted with the
 * second one, then with the third, while controllers and informers continue.
 *
 *   node e2e/kubernetes/failover/main.ts [--pods 200] [--nodes 20] [--interval 20] [--intervals 3]
 *
 * --interval is the apiserver's compaction interval in seconds, so that it compacts each replica several
 * times. The test passes if no program crashes and every informer has the same objects as a new list.
 */
import { parseArgs } from 'node:util';
import { setTimeout as sleep } from 'node:timers/promises';
import { edgestoreCluster } from '../../support/edgestore.ts';
import { check } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { ControlPlane } from '../control-plane.ts';
import { Informer, listableResources } from '../informer.ts';
import { createDeployment, createNodes, rolledOut, setImage } from '../scenario.ts';

const { values } = parseArgs({
  options: {
    pods: { type: 'string', default: '200' },
    nodes: { type: 'string', default: '20' },
    interval: { type: 'string', default: '20' },
    intervals: { type: 'string', default: '3' },
  },
});
const pods = Number(values.pods);
const pauseMs = Number(values.interval) * Number(values.intervals) * 1000;

await using dir = TempDir.create('failover');
await using store = await edgestoreCluster({ dir, members: 3 });
await store.start();
const [first, second, third] = store.members;
if (!first || !second || !third) throw new Error('three replicas are needed');
await using plane = await ControlPlane.create({
  dir,
  name: 'a',
  etcd: first.endpoint,
  apiserverFlags: [`--etcd-compaction-interval=${values.interval}s`],
});
console.log(`apiserver ready after ${await plane.start()} s`);
await createNodes(plane.api, Number(values.nodes));
await createDeployment(plane.api, 'failover', 'web', pods);
await rolledOut(plane.api, 'failover', 'web', pods, 120);

const informers = (await listableResources(plane.api)).map((path) => new Informer(plane.api, path));
for (const informer of informers) informer.run();
console.log(`${informers.length} informers`);

/** Rolls out new images while compactions happen, then checks every informer. */
async function workAndCompare(round: number): Promise<string[]> {
  const end = Date.now() + pauseMs;
  for (let change = 0; Date.now() < end || change === 0; change++) {
    await setImage(plane.api, 'failover', 'web', `example.test/app:${round}-${change}`);
    await rolledOut(plane.api, 'failover', 'web', pods, 120);
    await sleep(1_000);
  }
  return [...(await Informer.compareAll(informers, 60)), ...plane.ended()];
}

await check('on the first replica, every informer equals a new list', () => workAndCompare(1));
await check('after the first replica is killed, the same holds on the second', async () => {
  await first.kill();
  console.log(`apiserver ready after ${await plane.moveTo(second.endpoint)} s`);
  return workAndCompare(2);
});
await check('after the second replica is killed, the same holds on the third', async () => {
  await first.start();
  await second.kill();
  console.log(`apiserver ready after ${await plane.moveTo(third.endpoint)} s`);
  return workAndCompare(3);
});

for (const informer of informers) await informer.stop();
