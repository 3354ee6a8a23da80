/** What a cluster serves if its replicas have little processor time. */
import { createHistogram } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from '../../support/member.ts';
import { CpuGroup, cpuSecondsOf } from './cpu-group.ts';
import { CORES, type Capacity } from './report.ts';
import type { Workload } from './workloads.ts';

/** For each replica, without a limit: V8 must have compiled the code before the measurement. */
const WARM_UP_MS = 1_200;
const SETTLE_MS = 1_000;

/** The age of the oldest write that another replica does not have on its disk. */
async function lagSecondsOf(endpoint: string): Promise<number> {
  const response = await fetch(`${endpoint}/admin/status`);
  const { peers } = (await response.json()) as { peers: { lagSeconds: number }[] };
  return Math.max(0, ...peers.map(({ lagSeconds }) => lagSeconds));
}

/** Runs a workload for `seconds`, while each replica has the share `CORES` of a core. */
export async function measureCapacity(
  cluster: Cluster,
  workload: Workload,
  seconds: number,
): Promise<Capacity> {
  const replicas = cluster.members.length;
  using stack = new DisposableStack();
  stack.use(new CpuGroup(process.pid));
  const groups = cluster.members.map(({ pid }) => stack.use(new CpuGroup(pid!)));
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
  await sleep(seconds * 1_000);
  const after = counters();
  const p99Ms = latenciesUs.percentile(99) / 1_000;
  const lagSeconds = Math.max(...(await Promise.all(cluster.endpoints.map(lagSecondsOf))));
  for (const client of clients) client.close();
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
