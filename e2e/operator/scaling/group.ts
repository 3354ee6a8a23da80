/**
 * From `helm install` and the unchanged sample, the autoscaler takes a group from 3 replicas to 5 and back.
 * Then all its pods are stopped and started. A kube-apiserver, watchers and a counter use its one Service all
 * the time. The sample waits five minutes before it scales in, so this takes about twenty minutes.
 *
 *   node e2e/operator/scaling/group.ts [--name e2e-group] [--keep]
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { ControlPlane } from '../../kubernetes/control-plane.ts';
import { Rpc } from '../../robustness/shared/rpc.ts';
import { Program, run } from '../../support/process.ts';
import { hasFailed, step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { tool } from '../../tools/tools.ts';
import { install, restrictedNamespace } from '../install.ts';
import { RealCluster } from '../real-cluster.ts';
import { DeployedStore, prefixEnd } from '../store.ts';
import { Counter } from '../traffic/contenders.ts';
import { Meter } from '../traffic/meter.ts';
import { Watcher } from '../traffic/watcher.ts';
import { loseMostVolumes, progress, restartAll, stopAtOnce, updateWithoutQuorum } from './outages.ts';
import { Readers, benchmarkTarget } from './readers.ts';
import { Sampler, type Sample } from './samples.ts';
import { enterOwnMounts, reachByName } from './service-name.ts';

enterOwnMounts();
const { values } = parseArgs({
  options: { name: { type: 'string', default: 'e2e-group' }, keep: { type: 'boolean', default: false } },
});
const [MIN, MAX] = [3, 5];
const [DATA, COUNTER, QUIET] = ['/data/', '/counter/', '/quiet'];
const SAMPLE_MS = 10_000;
const READS_PER_PROGRAM = 2_000;
const READERS_MAX = 4;
const CONFIG_MAPS = '/api/v1/namespaces/kube-public/configmaps';

const namespace = 'elastic';
await using dir = TempDir.create('scaling-group');
await using cluster = await RealCluster.start(values.name, values.keep);
cluster.loadImage();
await install(cluster);
await restrictedNamespace(cluster, namespace);
await cluster.kubectl(['apply', '-n', namespace, '-f', 'crds/samples/autoscaled.yaml']);
const store = new DeployedStore(cluster, namespace, 'autoscaled');
await store.ready(MIN, 240);
const url = await reachByName(store, dir);

const client = (name: string, args: readonly string[]): Program => {
  const program = new Program({ name, command: tool(name), args, logFile: dir.join(`${name}.log`) });
  program.start();
  return program;
};
// Go's client, which resumes by itself. Its only event comes at the end, long after a compaction.
const quiet = client('etcdctl', [`--endpoints=${url}`, 'watch', QUIET]);
const rpc = new Rpc(url);
await until('the Service leads to a replica', 60, () => rpc.put(DATA, ''));
for (let i = 0; i < 100; i++) await rpc.put(`${DATA}${i}`, 'x'.repeat(200));
const plane = await ControlPlane.create({
  dir,
  name: 'tenant',
  etcd: url,
  apiserverOnly: true,
  apiserverFlags: [
    `--etcd-cafile=${dir.join('ca.crt')}`,
    `--etcd-certfile=${dir.join('tls.crt')}`,
    `--etcd-keyfile=${dir.join('tls.key')}`,
  ],
});
await plane.start(240);
const cacheLists = (): Promise<number> => plane.metric('apiserver_watch_cache_initializations_total');
const watchers = Array.from({ length: 6 }, () => new Watcher(() => url, COUNTER));
await until('all watchers have listed', 60, () => watchers.every(({ connected }) => connected));
const counter = new Counter(url, COUNTER, 3);
// So few that three replicas are below the target without the readers.
counter.pauseMs = 600;
await until('the counter runs', 60, () => counter.acknowledged.length > 20);
const listsBefore = await cacheLists();
const compaction = await run(tool('etcdctl'), [
  `--endpoints=${url}`,
  'compact',
  `${(await rpc.put(DATA, '')).header!.revision}`,
]);
assert.equal(compaction.code, 0, compaction.stderr);
const readers = new Readers(url, [DATA, prefixEnd(DATA)]);
const sampler = new Sampler(store, new Meter());

/** Takes samples until `done` returns true. */
async function observe(
  what: string,
  limitSeconds: number,
  done: (sample: Sample) => boolean,
): Promise<Sample> {
  return until(what, limitSeconds, async () => {
    await sleep(SAMPLE_MS);
    const sample = await sampler.takeSample();
    const load = Object.values(sample.replicas).map(
      ({ reads, cpu }) => `${reads.toFixed(0)}/s ${(cpu * 1000).toFixed(0)}m`,
    );
    console.log(
      `${sample.t.toFixed(0)} s: desired ${sample.desired}, ready ${sample.ready}; ${load.join(', ')}`,
    );
    return done(sample) && sample;
  });
}

function sharesOf({ replicas }: Sample): number[] {
  const reads = Array.from({ length: MAX }, (_, i) => replicas[`${store.name}-${i}`]?.reads ?? 0);
  return reads.map((value) => value / reads.reduce((sum, each) => sum + each));
}

await step(
  'under reads it grows to 5 replicas, and each serves at least half of an equal share',
  async () => {
    await readers.set(1, READS_PER_PROGRAM);
    await observe('five replicas are ready', 360, ({ t, desired, ready }) => {
      // Faster processors need more load.
      if (desired < MAX) void readers.set(Math.min(READERS_MAX, Math.ceil(t / 30)), READS_PER_PROGRAM);
      return ready === MAX;
    });
    const sample = await observe(
      'the reads are spread',
      90,
      (each) => Math.min(...sharesOf(each)) >= 0.5 / MAX,
    );
    assert.equal((await store.condition('WriteBound'))?.status, 'False');
    assert.deepEqual((await store.get()).status?.voters, ['autoscaled-0', 'autoscaled-1', 'autoscaled-2']);
    return `shares of the reads: ${sharesOf(sample)
      .map((share) => (100 * share).toFixed(0))
      .join(', ')} %`;
  },
);
await readers.set(0, 0);

await step('each replica has taken over watches', async () => {
  const { replicas } = await observe(
    'each replica has watchers',
    60,
    (sample) => Object.values(sample.replicas).filter(({ watchers }) => watchers > 0).length === MAX,
  );
  return `watchers: ${Object.values(replicas)
    .map((each) => each.watchers)
    .join(', ')}`;
});

await step('without the readers it shrinks to 3 replicas, and is never Degraded meanwhile', () =>
  store.neverDegraded(async () => {
    await observe('three replicas remain', 780, ({ desired, ready }) => desired === MIN && ready === MIN);
    await store.ready(MIN, 120);
  }),
);

await step('all pods stop one after another, and start in the opposite order', () =>
  restartAll(store, counter, 'opposite'),
);
await step('all pods stop one after another, and start in the same order', () =>
  restartAll(store, counter, 'same'),
);

await step('the counter is exact, and no watch has missed an event or listed again', async () => {
  await progress(counter);
  await counter.stop();
  const keys = await DeployedStore.list(url, COUNTER);
  counter.checkKeys(keys);
  for (const watcher of watchers) await watcher.checkUnbroken(keys);
  await rpc.put(QUIET, 'at last');
  await quiet.waitForLine(/^at last$/, 30_000);
  const streams = watchers.reduce((sum, { resumed }) => sum + resumed, 0);
  return `${counter.acknowledged.length} increments; ${watchers.length} watchers used ${streams} streams`;
});

await step('the caches of the kube-apiserver are up to date, and none has listed again', async () => {
  await plane.api.create(CONFIG_MAPS, { metadata: { name: 'last' } });
  await until('the cache has a new object', 30, () => plane.api.get(`${CONFIG_MAPS}/last?resourceVersion=0`));
  assert.ok(listsBefore > 0);
  assert.equal(await cacheLists(), listsBefore);
  assert.deepEqual(plane.ended(), []);
});
await Promise.all([plane, quiet, counter, ...watchers].map((each) => each.stop()));

await step('under writes, the status says that more replicas would not help', async () => {
  const writers = client('benchmark', [
    ...benchmarkTarget(url),
    'put',
    '--clients=8',
    '--rate=100',
    '--total=100000',
  ]);
  await store.waitFor('WriteBound', 'True', 150).finally(() => writers.stop());
});

await step('without the autoscaler, it keeps the replicas of its spec', async () => {
  await store.patch({ autoscaling: null, replicas: MIN });
  await store.settled(400);
  await store.ready(MIN, 60);
});
await step('the group returns after all pods were deleted, and from hibernation', () => stopAtOnce(store));
await step('an update repairs a group that has no quorum', () => updateWithoutQuorum(store));

await step('after the loss of two volumes, the survivor goes on when a person says so', async () => {
  const before = await DeployedStore.list(url, COUNTER);
  await loseMostVolumes(store);
  assert.deepEqual(await DeployedStore.list(url, COUNTER), before);
});

if (hasFailed()) await cluster.diagnose(namespace);
await cluster[Symbol.asyncDispose]();
await dir[Symbol.asyncDispose]();
process.exit();
