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
import { writeResults } from '../../results.ts';
import { edgestoreCluster } from '../../support/edgestore.ts';
import { TempDir } from '../../support/temp.ts';
import { secondsUntil } from '../../support/until.ts';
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
const problems: string[] = [];
const started = Date.now();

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
async function workAndCompare(where: string, round: number): Promise<void> {
  const end = Date.now() + pauseMs;
  for (let change = 0; Date.now() < end || change === 0; change++) {
    await setImage(plane.api, 'failover', 'web', `example.test/app:${round}-${change}`);
    await rolledOut(plane.api, 'failover', 'web', pods, 120);
    await sleep(1_000);
  }
  // Some objects, such as leases, change all the time. So an informer only has to equal a list once.
  for (const informer of informers) {
    let differences: string[] = [];
    await secondsUntil(
      `the informer of ${informer.path} equals a new list`,
      60,
      async () => (differences = await informer.compare()).length === 0,
    ).catch(() => problems.push(...differences.slice(0, 5)));
    problems.push(...informer.anomalies.splice(0));
  }
  problems.push(...plane.ended().map((text) => `${where}: ${text}`));
  console.log(`${where}: compared all informers, ${problems.length} problems`);
}

await workAndCompare('on the first replica', 1);
await first.kill();
console.log(
  `killed the first replica; apiserver ready on the second after ${await plane.moveTo(second.endpoint)} s`,
);
await workAndCompare('on the second replica', 2);
await first.start();
await second.kill();
console.log(
  `killed the second replica; apiserver ready on the third after ${await plane.moveTo(third.endpoint)} s`,
);
await workAndCompare('on the third replica', 3);

for (const informer of informers) await informer.stop();
for (const problem of problems) console.log(`PROBLEM: ${problem}`);
writeResults([
  {
    suite: 'kubernetes/failover',
    name: 'after an apiserver moves to another replica, every informer equals a new list',
    status: problems.length === 0 ? 'passed' : 'failed',
    reason: problems.slice(0, 5).join('; '),
    seconds: (Date.now() - started) / 1000,
  },
]);
process.exitCode = problems.length === 0 ? 0 : 1;
