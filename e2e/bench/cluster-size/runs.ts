/** One run of the experiment: a new cluster of one system, and one load. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Rpc } from '../../robustness/shared/rpc.ts';
import { etcdLauncher } from '../../support/etcd.ts';
import type { Launcher } from '../../support/member.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { benchmark, RANGE_KEY } from '../benchmark.ts';
import type { BenchCase } from '../cases.ts';
import { leader } from '../wan/phases.ts';
import { Sites } from '../wan/sites.ts';
import { kubernetes } from './kubernetes.ts';
import type { ExperimentRun, LoadRun, Outcomes } from './results.ts';

export const MANY: BenchCase = {
  id: 'many',
  op: 'put',
  clients: 1_000,
  conns: 100,
  total: 0,
  valueBytes: 256,
};
/** The load generator needs this many for its percentiles. Each may take four delays. */
const SINGLE_PUTS = 110;
const WARM_UP_PUTS = 5_000;
const CATCH_UP_S = 600;
export const PARTITION = { cutS: 5, healS: 20, endS: 30, pauseMs: 100, timeoutMs: 1_000 } as const;

/** Waits until every member holds what all members have acknowledged. @returns the seconds that it took */
export async function catchUp({ endpoints }: Sites, name: string): Promise<number> {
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
  const { cutS, healS, endS, pauseMs, timeoutMs } = PARTITION;
  const whileCut = { sent: 0, acknowledged: 0 };
  let isCut = false;
  const startMs = performance.now();
  const write = async (member: number): Promise<number[]> => {
    const acknowledged = new Array<number>(endS).fill(0);
    const rpc = new Rpc(sites.endpoints[member]!, {}, timeoutMs);
    const puts: Promise<unknown>[] = [];
    const count = (isOfCut: boolean): void => {
      if (isOfCut) whileCut.acknowledged++;
      const second = Math.floor((performance.now() - startMs) / 1_000);
      if (second < endS) acknowledged[second]!++;
    };
    // A slow answer must not lower the rate.
    for (let atMs = 0; atMs < endS * 1_000; atMs += pauseMs) {
      await sleep(Math.max(0, startMs + atMs - performance.now()));
      const isOfCut = isCut && member === follower && performance.now() - startMs < healS * 1_000 - timeoutMs;
      if (isOfCut) whileCut.sent++;
      const put = rpc.put(`partition/${member}`, 'x');
      puts.push(put.then(() => count(isOfCut)).catch(() => {}));
    }
    await Promise.all(puts);
    rpc.close();
    return acknowledged;
  };
  const [cutOff, connected] = await Promise.all([
    write(follower),
    write((follower + 1) % sites.endpoints.length),
    sleep(cutS * 1_000).then(async () => {
      await sites.links.isolate(follower);
      isCut = true;
    }),
    sleep(healS * 1_000).then(() => sites.links.healAll()),
  ]);
  return { cutOff, connected, whileCut };
}

export async function execute(run: ExperimentRun, edgestore: Launcher): Promise<Outcomes[keyof Outcomes]> {
  await using dir = TempDir.create('cluster-size');
  const launcher = run.system === 'etcd' ? etcdLauncher() : edgestore;
  await using sites = await Sites.start(launcher, run.members, run.delayMs, dir);
  const follower = (((await leader(sites)) ?? 0) + 1) % run.members;
  if (run.part === 'load') return await load(sites, follower, run);
  if (run.part === 'partition') return await partition(sites, follower);
  return await kubernetes(dir, sites, follower, run);
}
