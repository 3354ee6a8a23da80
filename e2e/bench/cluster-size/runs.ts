/** One run of the experiment: a new cluster of one system, and one load. */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseExposition } from '../../../datastore/admin/exposition.ts';
import { ControlPlane } from '../../kubernetes/control-plane.ts';
import type { KubeApi } from '../../kubernetes/kube-api.ts';
import { createDeployment, createNodes, scale, until } from '../../kubernetes/scenario.ts';
import { Rpc } from '../../robustness/shared/rpc.ts';
import { etcdLauncher } from '../../support/etcd.ts';
import type { Launcher } from '../../support/member.ts';
import { TempDir } from '../../support/temp.ts';
import { benchmark, RANGE_KEY } from '../benchmark.ts';
import type { BenchCase } from '../cases.ts';
import { leader } from '../wan/phases.ts';
import { Sites } from '../wan/sites.ts';
import type { ExperimentRun, KubernetesRun, LoadRun, Outcomes } from './results.ts';

const MANY: BenchCase = { id: 'many', op: 'put', clients: 1_000, conns: 100, total: 0, valueBytes: 256 };
/** The load generator needs this many for its percentiles. Each may take four delays. */
const SINGLE_PUTS = 110;
const WARM_UP_PUTS = 5_000;
const CATCH_UP_S = 600;
const BINDING_LIMIT_MS = 3_600_000;
export const PARTITION = { cutS: 5, healS: 20, endS: 30, pauseMs: 100 } as const;

/** Waits until every member holds what all members have acknowledged. @returns the seconds that it took */
async function catchUp({ endpoints }: Sites, name: string): Promise<number> {
  const clients = endpoints.map((endpoint) => new Rpc(endpoint));
  const startMs = performance.now();
  try {
    // A member applies the writes of another one in their order.
    await Promise.all(clients.map((client, i) => client.put(`${name}/${i}`, '')));
    await until('all members hold all writes', CATCH_UP_S, async () => {
      const found = await Promise.all(clients.map((client) => client.range(`${name}/`, `${name}0`)));
      return found.every(({ kvs }) => kvs.length === clients.length);
    });
  } finally {
    for (const client of clients) client.close();
  }
  return (performance.now() - startMs) / 1_000;
}

async function load(sites: Sites, follower: number, { operations }: LoadRun): Promise<Outcomes['load']> {
  const { endpoints } = sites;
  const rpc = new Rpc(endpoints[0]!);
  await rpc.put(RANGE_KEY, 'v'.repeat(MANY.valueBytes)).finally(() => rpc.close());
  await benchmark(endpoints, MANY, WARM_UP_PUTS);
  await catchUp(sites, 'warm');
  const puts = await benchmark(endpoints, MANY, operations);
  const catchUpS = await catchUp(sites, 'measured');
  const ranges = await benchmark(endpoints, { ...MANY, op: 'range' }, operations);
  const singlePuts = await benchmark([endpoints[follower]!], { ...MANY, clients: 1, conns: 1 }, SINGLE_PUTS);
  return { puts, ranges, catchUpS, singlePuts };
}

async function partition(sites: Sites, follower: number): Promise<Outcomes['partition']> {
  const { cutS, healS, endS, pauseMs } = PARTITION;
  const startMs = performance.now();
  const write = async (member: number): Promise<number[]> => {
    const acknowledged = new Array<number>(endS).fill(0);
    const rpc = new Rpc(sites.endpoints[member]!, {}, 1_000);
    const puts: Promise<unknown>[] = [];
    // A slow answer must not lower the rate.
    for (let atMs = 0; atMs < endS * 1_000; atMs += pauseMs) {
      await sleep(Math.max(0, startMs + atMs - performance.now()));
      const count = (): number => acknowledged[Math.floor(atMs / 1_000)]!++;
      puts.push(rpc.put(`partition/${member}`, 'x').then(count, () => {}));
    }
    await Promise.all(puts);
    rpc.close();
    return acknowledged;
  };
  const [cutOff, connected] = await Promise.all([
    write(follower),
    write((follower + 1) % sites.endpoints.length),
    sleep(cutS * 1_000).then(() => sites.links.isolate(follower)),
    sleep(healS * 1_000).then(() => sites.links.healAll()),
  ]);
  return { cutOff, connected };
}

async function allBound(api: KubeApi, pods: number): Promise<void> {
  const path = '/api/v1/namespaces/experiment/pods?watch=1&fieldSelector=spec.nodeName!%3D';
  const late = AbortSignal.timeout(BINDING_LIMIT_MS);
  const bound = new Set<string>();
  try {
    // The apiserver may end a watch at any time.
    for (;;)
      for await (const { type, object } of api.watch(path, late))
        if (type !== 'ERROR' && bound.add(object.metadata.name).size >= pods) return;
  } catch (cause) {
    throw new Error(`only ${bound.size} of ${pods} pods were bound`, { cause });
  }
}

async function kubernetes(dir: TempDir, etcd: string, run: KubernetesRun): Promise<Outcomes['kubernetes']> {
  await using plane = await ControlPlane.create({ dir, name: 'plane', etcd, restart: true });
  await plane.start();
  const { api } = plane;
  await createNodes(api, run.nodes);
  await createDeployment(api, 'experiment', 'app', 0);
  const startMs = performance.now();
  await scale(api, 'experiment', 'app', run.pods);
  await allBound(api, run.pods);
  const boundS = (performance.now() - startMs) / 1_000;
  const series = parseExposition(await api.text('/metrics')).filter(
    ({ labels }) => labels['resource'] === 'pods',
  );
  const total = (suffix: string, verb: string): number =>
    series
      .filter(
        ({ name, labels }) =>
          name === `apiserver_request_duration_seconds_${suffix}` && labels['verb'] === verb,
      )
      .reduce((sum, { value }) => sum + value, 0);
  const verbs = ['POST', 'PATCH', 'PUT', 'GET', 'LIST'].filter((verb) => total('count', verb) > 0);
  const means = verbs.map((verb) => [verb, (1_000 * total('sum', verb)) / total('count', verb)] as const);
  return { boundS, meanMsByVerb: Object.fromEntries(means) };
}

export async function execute(run: ExperimentRun, edgestore: Launcher): Promise<Outcomes[keyof Outcomes]> {
  await using dir = TempDir.create('cluster-size');
  const launcher = run.system === 'etcd' ? etcdLauncher() : edgestore;
  await using sites = await Sites.start(launcher, run.members, run.delayMs, dir);
  const follower = (((await leader(sites)) ?? 0) + 1) % run.members;
  if (run.part === 'load') return await load(sites, follower, run);
  if (run.part === 'partition') return await partition(sites, follower);
  return await kubernetes(dir, sites.endpoints[follower]!, run);
}
