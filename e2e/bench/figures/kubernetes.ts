/** From `kubectl scale` to bound pods, with three members at three sites and the control plane at one. */
import { ControlPlane } from '../../kubernetes/control-plane.ts';
import type { KubeApi } from '../../kubernetes/kube-api.ts';
import { createDeployment, createNodes } from '../../kubernetes/scenario.ts';
import type { Launcher } from '../../support/member.ts';
import { output } from '../../support/output.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { tool } from '../../tools/tools.ts';
import { picture } from '../cluster-size/report.ts';
import { leader } from '../wan/phases.ts';
import { Sites } from '../wan/sites.ts';
import { inTurns, median, seriesOf } from './method.ts';
import { figure, markdownTable, withRange } from './pages.ts';
import { progress, type BenchOptions, type Findings } from './part.ts';

/** One way, between any two members. */
const DELAYS_MS = [0, 25, 100];
const NODES = 10;
const MANY_PODS = 100;
const SINGLE_PODS = 3;
const TIMEOUT_S = 180;
/** The member that the apiserver uses. */
const SITE = 0;
const COLUMNS = ['etcd, leader elsewhere', 'etcd, leader at the site', 'EdgeStore'];

/** Of one round, in milliseconds. */
interface Times {
  readonly onePod: number;
  readonly manyPods: number;
}

/** Scales up a Deployment. @returns the milliseconds until a watch has shown all new pods with a node */
async function timeToBind(api: KubeApi, namespace: string, added: number): Promise<number> {
  const deployment = `/apis/apps/v1/namespaces/${namespace}/deployments/app`;
  const pods = `/api/v1/namespaces/${namespace}/pods`;
  const { items, metadata } = await api.list(pods);
  const replicas = items.length + added;
  const bound = new Set(items.map((pod) => pod.metadata.name));
  async function allBound(): Promise<number> {
    const signal = AbortSignal.timeout(TIMEOUT_S * 1_000);
    // The apiserver ends a watch that falls behind in a burst.
    for (let version = metadata.resourceVersion; !signal.aborted;)
      for await (const { type, object } of api.watch(`${pods}?watch=1&resourceVersion=${version}`, signal)) {
        if (type === 'ERROR') throw new Error(`the watch of the pods has failed: ${object.message}`);
        version = object.metadata.resourceVersion!;
        if ((object['spec'] as { nodeName?: string }).nodeName !== undefined) bound.add(object.metadata.name);
        if (bound.size === replicas) return performance.now();
      }
    throw new Error(`only ${bound.size} of ${replicas} pods were bound in time`);
  }
  const startMs = performance.now();
  // The request of `kubectl scale`, without the time in which that program starts.
  const [endMs] = await Promise.all([allBound(), api.patch(`${deployment}/scale`, { spec: { replicas } })]);
  // The controllers must have finished with these pods before the next measurement.
  const isAvailable = async (): Promise<boolean> =>
    ((await api.get(deployment)) as { status: { availableReplicas?: number } }).status.availableReplicas ===
    replicas;
  await until(`${replicas} pods are available`, TIMEOUT_S, isAvailable, 100);
  return endMs - startMs;
}

async function medianOf(count: number, measure: () => Promise<number>): Promise<number> {
  const values: number[] = [];
  while (values.length < count) values.push(await measure());
  return median(values);
}

async function timesAt(api: KubeApi, namespace: string, { scaled }: BenchOptions): Promise<Times> {
  // Not counted: the first pod waits for its namespace's service account, and for nodes without taints.
  await timeToBind(api, namespace, 1);
  return {
    onePod: await medianOf(SINGLE_PODS, () => timeToBind(api, namespace, 1)),
    manyPods: await timeToBind(api, namespace, scaled(MANY_PODS)),
  };
}

async function moveLeader(sites: Sites, to: number): Promise<void> {
  const response = await fetch(`${sites.endpoints[to]}/v3/maintenance/status`, {
    method: 'POST',
    body: '{}',
  });
  const { header } = (await response.json()) as { header: { member_id: string } };
  const id = BigInt(header.member_id).toString(16);
  await output(tool('etcdctl'), ['--endpoints', sites.endpoints.join(), 'move-leader', id]);
  await until(`member ${to} is the leader`, TIMEOUT_S, async () => (await leader(sites)) === to);
}

/** @returns the times of the system's columns */
async function measure(launcher: Launcher, delayMs: number, options: BenchOptions): Promise<Times[]> {
  const isEtcd = launcher.kind === 'etcd';
  await using dir = TempDir.create('bench-kubernetes');
  // With the delay, Kubernetes would take minutes to start on etcd. A replica of EdgeStore needs it from the
  // beginning, because it judges the distance of a peer by the shortest round trip on its link.
  await using sites = await Sites.start(launcher, 3, isEtcd ? 0 : delayMs, dir);
  await using plane = await ControlPlane.create({ dir, name: 'plane', etcd: sites.endpoints[SITE]! });
  await plane.start();
  await createNodes(plane.api, NODES);
  const leaders = isEtcd ? [SITE + 1, SITE] : [null];
  for (const at of leaders) await createDeployment(plane.api, `leader-${at}`, 'app', 0);
  await sites.links.setDelay(delayMs);
  const columns: Times[] = [];
  for (const at of leaders) {
    if (at !== null) await moveLeader(sites, at);
    columns.push(await timesAt(plane.api, `leader-${at}`, options));
    if (at !== null && (await leader(sites)) !== at) throw new Error('etcd has elected another leader');
    progress(`${launcher.kind}, ${delayMs} ms: ${JSON.stringify(columns.at(-1))}`);
  }
  return columns;
}

export async function kubernetes(options: BenchOptions): Promise<Findings> {
  /** For each delay and column, the rounds. */
  const byDelay = new Map<number, Times[][]>();
  for (const delayMs of DELAYS_MS) {
    const systems = await inTurns([options.etcd, options.edgestore], options.rounds, (launcher) =>
      measure(launcher, delayMs, options),
    );
    const columns = systems.flatMap((rounds) => rounds[0]!.map((_, i) => rounds.map((times) => times[i]!)));
    byDelay.set(delayMs, columns);
  }
  const titles = { onePod: 'one pod', manyPods: `${options.scaled(MANY_PODS)} pods` };
  const table = (names: readonly (keyof Times)[], delaysMs: readonly number[]): string =>
    markdownTable(
      ['', ...COLUMNS],
      names.flatMap((name) =>
        delaysMs.map((delayMs) => [
          `${titles[name]}, sites ${delayMs} ms apart`,
          ...byDelay.get(delayMs)!.map((times) => withRange(seriesOf(times, name), 'ms')),
        ]),
      ),
    );
  const plots = (['onePod', 'manyPods'] as const).map((name) => ({
    title: `${titles[name]}, by the delay between sites`,
    ticks: DELAYS_MS.map((delayMs) => [delayMs, `${delayMs} ms`] as const),
    format: (ms: number) => figure(ms, 'ms'),
    lines: COLUMNS.map((column, i) => ({
      name: column,
      style: 'dots' as const,
      points: [...byDelay].map(
        ([delayMs, columns]) => [delayMs, median(seriesOf(columns[i]!, name))] as const,
      ),
    })),
  }));
  const all = ['onePod', 'manyPods'] as const;
  return {
    text: { kubernetes: table(all, DELAYS_MS), 'kubernetes-short': table(all, [25]) },
    plots: { 'scale.svg': picture('From kubectl scale to bound pods', plots) },
  };
}
