/**
 * Measures what 1 to 5 replicas serve if each has 0.3 of a core. It needs root for cgroups, and takes about
 * four minutes. --report writes the plot and the tables to dist/reports/.
 *
 *   npm run bench:capacity -- [--replicas 1,2,3,4,5] [--seconds 6] [--report]
 */
import { createHistogram } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { edgestoreCluster } from '../../support/edgestore.ts';
import type { Cluster } from '../../support/member.ts';
import { TempDir } from '../../support/temp.ts';
import { CpuGroup, cpuSecondsOf } from './cpu-group.ts';
import { CORES, capacityTables, writeCapacityReport } from './report.ts';
import type { Capacity } from './report.ts';
import { workloads } from './workloads.ts';
import type { Workload } from './workloads.ts';

/** For each replica, without a limit: V8 must have compiled the code before the measurement. */
const WARM_UP_MS = 1_200;
const SETTLE_MS = 1_000;

const { values } = parseArgs({
  options: {
    replicas: { type: 'string', default: '1,2,3,4,5' },
    seconds: { type: 'string', default: '6' },
    report: { type: 'boolean', default: false },
  },
});
if (!/^[1-5](,[1-5])*$/.test(values.replicas)) throw new Error('--replicas must be numbers from 1 to 5');
if (!(Number(values.seconds) > 0)) throw new Error('--seconds must be a positive number');

/** The age of the oldest write that another replica does not have on its disk. */
async function lagSecondsOf(endpoint: string): Promise<number> {
  const response = await fetch(`${endpoint}/admin/status`);
  const { peers } = (await response.json()) as { peers: { lagSeconds: number }[] };
  return Math.max(0, ...peers.map(({ lagSeconds }) => lagSeconds));
}

async function measure(cluster: Cluster, groups: readonly CpuGroup[], workload: Workload): Promise<Capacity> {
  const replicas = cluster.members.length;
  const latenciesUs = createHistogram();
  let served = 0;
  const clients = await workload.start(cluster.endpoints, (latencyMs, operations) => {
    latenciesUs.record(Math.max(1, Math.round(latencyMs * 1_000)));
    served += operations;
  });
  const counters = () => ({
    seconds: performance.now() / 1_000,
    served,
    replicaCpu: cluster.members.reduce((sum, { pid }) => sum + cpuSecondsOf(pid!), 0) / replicas,
    clientCpu: cpuSecondsOf(process.pid),
  });
  await sleep(WARM_UP_MS * replicas);
  for (const group of groups) group.limit(CORES);
  await sleep(SETTLE_MS);
  latenciesUs.reset();
  const before = counters();
  await sleep(Number(values.seconds) * 1_000);
  const after = counters();
  const p99Ms = latenciesUs.percentile(99) / 1_000;
  const lagSeconds = Math.max(...(await Promise.all(cluster.endpoints.map(lagSecondsOf))));
  for (const client of clients) client.close();
  for (const group of groups) group.limit(null);
  const rate = (name: keyof typeof after): number =>
    (after[name] - before[name]) / (after.seconds - before.seconds);
  return {
    workload,
    replicas,
    perSecond: rate('served'),
    p99Ms,
    replicaCores: rate('replicaCpu'),
    clientCores: rate('clientCpu'),
    lagSeconds,
  };
}

const results: Capacity[] = [];
for (const members of values.replicas.split(',').map(Number)) {
  await using dir = TempDir.create('capacity');
  await using cluster = await edgestoreCluster({ dir, members });
  await cluster.start();
  using stack = new DisposableStack();
  stack.use(new CpuGroup(process.pid));
  const groups = cluster.members.map(({ pid }) => stack.use(new CpuGroup(pid!)));
  for (const workload of workloads) {
    const result = await measure(cluster, groups, workload);
    console.log(`${workload.name} with ${members}: ${result.perSecond.toFixed(0)}/s`);
    results.push(result);
  }
}
console.log(capacityTables(results));
if (values.report) writeCapacityReport(results);
