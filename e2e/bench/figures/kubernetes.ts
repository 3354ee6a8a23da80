/** From `kubectl scale` to bound pods, with three members at three sites and the control plane at one. */
import { ControlPlane } from '../../kubernetes/control-plane.ts';
import type { KubeApi } from '../../kubernetes/kube-api.ts';
import { createDeployment, createNodes } from '../../kubernetes/scenario.ts';
import { output } from '../../support/output.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { tool } from '../../tools/tools.ts';
import { picture } from '../cluster-size/report.ts';
import { leader } from '../wan/phases.ts';
import { Sites } from '../wan/sites.ts';
import { inTurns, median, oneByOne, seriesOf } from './method.ts';
import { figure, markdownTable, withRange } from './pages.ts';
import { progress, type BenchOptions, type Findings } from './part.ts';

/** One way, between any two members. */
const DELAYS_MS = [0, 25, 100];
const NODES = 10;
const MANY_PODS = 100;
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

interface System {
  readonly api: KubeApi;
  readonly sites: Sites;
  /** null for EdgeStore. */
  readonly leaderAt: number | null;
}

const namespaceOf = (round: number): string => `round-${round}`;

async function prepare(
  stack: AsyncDisposableStack,
  leaderAt: number | null,
  delayMs: number,
  { etcd, edgestore, rounds, scaled }: BenchOptions,
): Promise<System> {
  const dir = stack.use(TempDir.create('bench-kubernetes'));
  // With the delay, Kubernetes would take minutes to start on etcd. A replica of EdgeStore needs it from the
  // beginning, because it judges the distance of a peer by the shortest round trip on its link.
  const sites = stack.use(
    await (leaderAt === null ? Sites.start(edgestore, 3, delayMs, dir) : Sites.start(etcd, 3, 0, dir)),
  );
  // The last member of etcd would wait seconds for a successor.
  stack.defer(() => sites.programs.forEach((program) => program.kill()));
  const plane = stack.use(await ControlPlane.create({ dir, name: 'plane', etcd: sites.endpoints[SITE]! }));
  await plane.start();
  const { api } = plane;
  await createNodes(api, NODES);
  await createDeployment(api, 'warm-up', 'app', 0);
  // Each namespace gets its service account during the warm-up.
  for (let round = 0; round < rounds; round++) await createDeployment(api, namespaceOf(round), 'app', 0);
  await timeToBind(api, 'warm-up', scaled(MANY_PODS));
  if (leaderAt !== null) await moveLeader(sites, leaderAt);
  await sites.links.setDelay(delayMs);
  return { api, sites, leaderAt };
}

/** @returns for each column, the rounds */
async function measure(delayMs: number, options: BenchOptions): Promise<Times[][]> {
  await using stack = new AsyncDisposableStack();
  const systems = await oneByOne([SITE + 1, SITE, null], (at) => prepare(stack, at, delayMs, options));
  progress(`measuring sites that are ${delayMs} ms apart`);
  return await inTurns(systems, options.rounds, async ({ api, sites, leaderAt }, round) => {
    const onePod = await timeToBind(api, namespaceOf(round), 1);
    const manyPods = await timeToBind(api, namespaceOf(round), options.scaled(MANY_PODS));
    if (leaderAt !== null && (await leader(sites)) !== leaderAt)
      throw new Error('etcd has elected another leader');
    return { onePod, manyPods };
  });
}

export async function kubernetes(options: BenchOptions): Promise<Findings> {
  const byDelay = new Map<number, Times[][]>();
  for (const delayMs of DELAYS_MS) byDelay.set(delayMs, await measure(delayMs, options));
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
