/**
 * A HorizontalPodAutoscaler scales an EdgeStore from 2 replicas to 5 under read load, and back to 2 without
 * it. Clients write at every replica, and watch at every replica and at the Service all the time. The readers
 * keep their connections, so new replicas get their share only because the operator moves them. --report
 * writes a page and a plot to dist/reports/.
 *
 *   node e2e/operator/scaling/main.ts [--name e2e-hpa] [--keep] [--rate 1200] [--report]
 */
import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import { setTimeout as sleep } from 'node:timers/promises';
import { Rpc } from '../../robustness/shared/rpc.ts';
import { hasFailed, step } from '../../support/steps.ts';
import { until } from '../../support/until.ts';
import { DrainWatch, createStore, install, restrictedNamespace } from '../install.ts';
import { writeReport } from '../../support/reports.ts';
import { RealCluster } from '../real-cluster.ts';
import { prefixEnd } from '../store.ts';
import { Traffic } from '../traffic/traffic.ts';
import { Watcher } from '../traffic/watcher.ts';
import { graph, type Mark } from './graph.ts';
import { Readers, SteadyReader } from './readers.ts';
import { Sampler, type Sample } from './samples.ts';

const { values } = parseArgs({
  options: {
    name: { type: 'string', default: 'e2e-hpa' },
    keep: { type: 'boolean', default: false },
    report: { type: 'boolean', default: false },
    rate: { type: 'string', default: '1200' },
  },
});
const MIN = 2;
const MAX = 5;
/**
 * The request must be so far above what the writers alone use that the autoscaler sees idle replicas. With
 * five replicas on a slow processor, 50 writes a second took up to 140m of each, so there are only 20.
 */
const REQUEST_CORES = 0.2;
const TARGET_PERCENT = 80;
const SAMPLE_MS = 2_000;
/** How soon a new replica must carry load. */
const SHARE_SECONDS = 30;
/** After this time another reader is started if the load is too low for the maximum number of replicas. */
const MORE_LOAD_SECONDS = 30;
const READERS_MAX = 6;
const DATA = '/data/';
/** The number of keys in each read. */
const KEYS = 100;

const namespace = 'elastic';
await using cluster = await RealCluster.start(values.name, values.keep);
cluster.loadImage();
await install(cluster);
await restrictedNamespace(cluster, namespace);
const spec = {
  replicas: MIN,
  autoscaling: {
    minReplicas: MIN,
    maxReplicas: MAX,
    targetCPUUtilizationPercentage: TARGET_PERCENT,
    // Faster than in production, to keep the test short.
    behavior: {
      scaleDown: {
        // Until the reads stop. Their load may be close to what four replicas can take.
        selectPolicy: 'Disabled',
        stabilizationWindowSeconds: 15,
        policies: [{ type: 'Pods', value: 3, periodSeconds: 15 }],
      },
    },
  },
  resources: { requests: { cpu: `${REQUEST_CORES * 1000}m`, memory: '128Mi' } },
  service: { sessionAffinity: 'None' },
};
const store = await createStore(cluster, namespace, 'elastic', spec);
await store.ready(MIN, 240);
const url = await store.clientUrl();
const rpc = new Rpc(url);
for (let i = 0; i < KEYS; i++) await rpc.put(`${DATA}${String(i).padStart(3, '0')}`, 'x'.repeat(200));
rpc.close();

// Like a kube-apiserver, it uses the Service of one replica, and must not be disturbed.
const pinnedUrl = await store.clientUrl('elastic-0');
const pinned = new Watcher(() => pinnedUrl, DATA);
const traffic = new Traffic(store, { writers: 2, pauseMs: 500, roaming: 3 });
const drains = new DrainWatch(store);
const readers = new Readers(url, [DATA, prefixEnd(DATA)]);
const steady = new SteadyReader(url, `${DATA}000`, 50);
const sampler = new Sampler(store, traffic.meter);
const marks: Mark[] = [];
const mark = (text: string): void => {
  marks.push({ t: sampler.t, text });
  console.log(`${sampler.t.toFixed(0)} s: ${text}`);
};

/** Takes samples until `done` returns true. Throws after `limitSeconds`. */
async function observe(
  what: string,
  limitSeconds: number,
  done: (sample: Sample, sinceSeconds: number) => boolean,
): Promise<void> {
  const from = sampler.t;
  for (;;) {
    const sample = await sampler.takeSample().catch(() => undefined);
    if (sample !== undefined) {
      const replicas = Object.entries(sample.replicas)
        .map(([pod, { reads, cpu }]) => `${pod} ${reads.toFixed(0)}/s ${(cpu * 1000).toFixed(0)}m`)
        .join(', ');
      const draining = sample.draining === '' ? '' : `, draining ${sample.draining}`;
      console.log(
        `${sample.t.toFixed(0)} s: desired ${sample.desired}, ready ${sample.ready}${draining}; ` +
          `${replicas}; ` +
          `writes p50 ${sample.writes.writeP50Ms.toFixed(1)} ms`,
      );
      if (done(sample, sampler.t - from)) return;
    }
    if (sampler.t - from > limitSeconds) throw new Error(`expected within ${limitSeconds} s: ${what}`);
    await sleep(SAMPLE_MS);
  }
}

/** The percentage of the reads of each replica. */
function sharesOf({ replicas }: Sample): number[] {
  const reads = Array.from({ length: MAX }, (_, i) => replicas[`elastic-${i}`]?.reads ?? 0);
  const total = reads.reduce((sum, value) => sum + value, 0);
  return reads.map((value) => (100 * value) / total);
}

let shares = '';
let full: readonly Sample[] = [];
let programs = 0;
await step(
  'under read load the autoscaler adds replicas up to 5, and the new ones get their share within 30 s',
  async () => {
    if (values.report) await observe('ten seconds have passed', 60, (_, since) => since > 10);
    mark('reads start');
    let moreSeconds = 0;
    await observe('five replicas are ready', 300, ({ desired, ready }, since) => {
      if (since >= moreSeconds && desired < MAX && readers.count < READERS_MAX) {
        void readers.set(readers.count + 1, Number(values.rate));
        moreSeconds += MORE_LOAD_SECONDS;
      }
      return ready === MAX;
    });
    mark('5 replicas');
    const first = sampler.samples.length;
    const readyAt = sampler.t;
    await observe('each replica has at least half of an equal share of the reads', SHARE_SECONDS, (sample) =>
      sharesOf(sample).every((percent) => percent >= 100 / MAX / 2),
    );
    const sharedSeconds = sampler.t - readyAt;
    await observe('the reads have run for a while', 120, (_, since) => since > (values.report ? 30 : 5));
    full = sampler.samples.slice(first).filter((sample) => sample.ready === MAX);
    const percent = sharesOf(full.at(-1)!);
    // No replica has been removed, so reads can only fail because connections were closed.
    assert.equal(
      steady.failures.length,
      0,
      `${steady.failures.length} of ${steady.answers} reads of the steady client failed: ` +
        steady.failures.slice(0, 3).join('; '),
    );
    await pinned.stop();
    assert.equal(pinned.resumed, 1, `the watcher at the Service elastic-0 needed ${pinned.resumed} streams`);
    shares =
      `Each replica had at least half of an equal share of the reads ${sharedSeconds.toFixed(0)} s after ` +
      `the fifth was ready. In the end, the shares were ` +
      `${percent.map((value) => value.toFixed(0)).join(', ')} %`;
    return `${shares}; ` + `steady client: ${steady.answers} reads, none failed`;
  },
);

await step('a manifest with fewer replicas does not change what the autoscaler has set', async () => {
  // Again and again, so that the autoscaler sees the wrong number in one of its runs.
  const applying = (async () => {
    for (let i = 0; i < 12; i++) {
      await store.patch(spec);
      await sleep(500);
    }
  })();
  await Promise.all([applying, observe('the autoscaler has run', 60, (_, since) => since > 6)]);
  await until('spec.replicas is corrected', 30, async () => (await store.get()).spec.replicas === MAX);
  assert.equal(drains.seen.size, 0, `drained: ${[...drains.seen].join(', ')}`);
});

await step('without reads the autoscaler removes replicas down to 2, one by one after a drain', async () => {
  mark('reads stop');
  programs = readers.count;
  await readers.set(0, 0);
  await store.patch({ autoscaling: { behavior: { scaleDown: { selectPolicy: 'Max' } } } });
  await observe(
    'two replicas remain',
    600,
    (sample) => sample.desired === MIN && sample.ready === MIN && sample.draining === '',
  );
  mark('2 replicas');
  if (values.report) await observe('fifteen seconds have passed', 60, (_, since) => since > 15);
  await drains.stop();
  await steady.stop();
  assert.equal(drains.problems.length, 0, drains.problems.join('\n'));
  await store.ready(MIN, 60);
  assert.equal(
    drains.seen.size,
    MAX - MIN,
    `drained: ${[...drains.seen].join(', ')}; expected: ${MAX - MIN} replicas`,
  );
  return (
    `drained one at a time: ${[...drains.seen].join(', ')}; ` +
    `steady client: ${steady.answers} reads, ${steady.failures.length} failed`
  );
});

let summary = '';
await step('no acknowledged write and no event is lost', async () => (summary = await traffic.finish()));

let events: string[] = [];
await step('Events show all steps in order', async () => {
  events = await store.events();
  const story = [
    'ScalingOut: Scaling out from 2',
    ...[4, 3, 2].flatMap((n) => [
      `DrainStarted: Draining elastic-${n}`,
      `ReplicaRemoved: elastic-${n}`,
      `ScaledIn: Deleted elastic-${n}`,
    ]),
  ];
  // The Events must have this order, but there may be others in between.
  let at = -1;
  for (const text of story) {
    at = events.findIndex((event, i) => i > at && event.startsWith(text));
    assert.ok(at >= 0, `"${text}" is missing, or not in the expected order:\n${events.join('\n')}`);
  }
});

if (values.report) {
  writeReport(
    'autoscaling.svg',
    graph(
      'A HorizontalPodAutoscaler scales an EdgeStore from 2 replicas to 5 and back',
      sampler.samples,
      marks,
      (REQUEST_CORES * TARGET_PERCENT) / 100,
    ),
  );
  const mean = (from: readonly Sample[], what: (sample: Sample) => number): string =>
    from.length === 0
      ? '–'
      : (from.reduce((total, sample) => total + what(sample), 0) / from.length).toFixed(1);
  const phases: [string, readonly Sample[]][] = [
    ['before the load', sampler.samples.filter(({ t }) => t < (marks[0]?.t ?? 0))],
    [
      'load, until 5 replicas are ready',
      sampler.samples.filter(({ t }) => t >= (marks[0]?.t ?? 0) && t < (marks[1]?.t ?? 0)),
    ],
    ['load with 5 replicas', full],
    ['after the load', sampler.samples.filter(({ t }) => t >= (marks[2]?.t ?? Infinity))],
  ];
  writeReport(
    'autoscaling.md',
    [
      '# Autoscaling in both directions',
      '',
      `\`node e2e/operator/scaling/main.ts --report\`, ${new Date().toISOString().slice(0, 10)}, on the ` +
        'real cluster',
      'of hack/cluster. One machine with 2 cores ran the control plane, the replicas and the load.',
      '',
      `A HorizontalPodAutoscaler uses the CPU usage, with a target of ${TARGET_PERCENT} % of ` +
        `${REQUEST_CORES * 1000}m, and has ${MIN} to ${MAX}`,
      `replicas. There are at most ${Number(values.rate) * programs} reads a second, each of ${KEYS} ` +
        'keys of 200 B,',
      'through the Service. The clients keep their connections until a replica asks them to reconnect.',
      'Two clients write at each replica all the time. One watches at each replica, and ' +
        'three at the Service.',
      '',
      `${shares}.`,
      '',
      '![load, replicas and latency over time](autoscaling.svg)',
      '',
      '| phase | replicas ready | reads/s | writes/s | write p50 ms | write p99 ms |',
      '|---|---|---|---|---|---|',
      ...phases.map(
        ([name, part]) =>
          `| ${[
            name,
            mean(part, ({ ready }) => ready),
            mean(part, ({ replicas }) =>
              Object.values(replicas).reduce((total, { reads }) => total + reads, 0),
            ),
            mean(part, ({ writes }) => writes.writes / (SAMPLE_MS / 1000)),
            mean(part, ({ writes }) => writes.writeP50Ms),
            mean(part, ({ writes }) => writes.writeP99Ms),
          ].join(' | ')} |`,
      ),
      '',
      `${summary}.`,
      '',
      'Times:',
      '',
      ...marks.map(({ t, text }) => `- ${t.toFixed(0)} s: ${text}`),
      '',
      'Events of the EdgeStore:',
      '',
      ...events.map((event) => `    ${event}`),
      '',
    ].join('\n'),
  );
}
if (hasFailed()) await cluster.diagnose(namespace);
await cluster[Symbol.asyncDispose]();
process.exit();
