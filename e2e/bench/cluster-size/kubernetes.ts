/** The run with Kubernetes: how long it takes to bind the pods of a Deployment, and where the time goes. */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseExposition } from '../../../datastore/cli/exposition.ts';
import { ControlPlane } from '../../kubernetes/control-plane.ts';
import type { KubeApi } from '../../kubernetes/kube-api.ts';
import { createDeployment, createNodes, scale } from '../../kubernetes/scenario.ts';
import type { Program } from '../../support/process.ts';
import type { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { cpuSecondsOf } from '../capacity/cpu-group.ts';
import type { Sites } from '../wan/sites.ts';
import { requestTimes } from './request-times.ts';
import type { KubernetesRun, Outcomes } from './results.ts';

const NAMESPACE = 'experiment';
const BINDING_LIMIT_S = 3_600;

/** New nodes are tainted until the controller manager has seen them ready, and take no pods meanwhile. */
async function allSchedulable(api: KubeApi): Promise<boolean> {
  await sleep(3_000);
  const { items } = await api.list('/api/v1/nodes');
  return items.every(({ spec }) => (spec as { taints?: unknown }).taints === undefined);
}

/**
 * Uses two small requests. A watch of the pods would falsify the result: a busy apiserver ends it again and
 * again, and sends all pods each time, so that the watch is minutes behind.
 */
async function allBound(api: KubeApi, pods: number): Promise<boolean> {
  await sleep(750);
  const deployment = await api.get(`/apis/apps/v1/namespaces/${NAMESPACE}/deployments/app`);
  if ((deployment as { status: { replicas?: number } }).status.replicas !== pods) return false;
  const unbound = await api.list(
    `/api/v1/namespaces/${NAMESPACE}/pods?fieldSelector=spec.nodeName%3D&limit=1`,
  );
  return unbound.items.length === 0;
}

/** @returns a function that gives the processor time since now, or since the program's restart */
function cpuClock(program: Program): () => number {
  const { pid } = program;
  const before = cpuSecondsOf(pid!);
  return () => (program.running ? cpuSecondsOf(program.pid!) - (program.pid === pid ? before : 0) : 0);
}

export async function kubernetes(
  dir: TempDir,
  sites: Sites,
  follower: number,
  { nodes, pods }: KubernetesRun,
): Promise<Outcomes['kubernetes']> {
  const etcd = sites.endpoints[follower]!;
  await using plane = await ControlPlane.create({ dir, name: 'plane', etcd, restart: true });
  await plane.start();
  const { api } = plane;
  await createNodes(api, nodes);
  await until('no node has a taint', 600, () => allSchedulable(api));
  await createDeployment(api, NAMESPACE, 'app', 0);

  const before = parseExposition(await api.text('/metrics'));
  const clocks = [
    ...plane.programs.map((program) => [program.name, cpuClock(program)] as const),
    ...sites.programs.map(
      (program, i) => [i === follower ? "apiserver's member" : 'other members', cpuClock(program)] as const,
    ),
  ];
  const startMs = performance.now();
  await scale(api, NAMESPACE, 'app', pods);
  await until(`${pods} pods are bound`, BINDING_LIMIT_S, () => allBound(api, pods));
  const boundS = (performance.now() - startMs) / 1_000;
  const cpuS: Record<string, number> = {};
  for (const [name, used] of clocks) cpuS[name] = (cpuS[name] ?? 0) + used();
  return {
    boundS,
    cpuS,
    restarts: [...plane.restarts.values()].reduce((sum, count) => sum + count, 0),
    requests: requestTimes(before, parseExposition(await api.text('/metrics'))),
  };
}
