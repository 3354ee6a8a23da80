/** A quorum group of three beside etcd's three members, which promise their clients the same. */
import { Rpc } from '../../robustness/shared/rpc.ts';
import { Cluster, type Launcher } from '../../support/member.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { benchmark, RANGE_KEY } from '../benchmark.ts';
import { measureCapacity } from '../capacity/measure.ts';
import { CORES } from '../capacity/report.ts';
import { LINEARIZABLE_READS, WATCH_EVENTS } from '../capacity/workloads.ts';
import type { BenchCase } from '../cases.ts';
import { leader } from '../wan/phases.ts';
import { Sites } from '../wan/sites.ts';
import { inTurns, oneByOne, type Series } from './method.ts';
import { comparisonTable, markdownTable, ratio } from './pages.ts';
import { progress, QUORUM_GROUP, type BenchOptions, type Findings } from './part.ts';

const PUTS: BenchCase = { id: 'puts', op: 'put', clients: 200, conns: 21, total: 10_000, valueBytes: 1_024 };
const READS: BenchCase = { ...PUTS, id: 'reads', op: 'range', total: 20_000 };
const LONE_PUTS: BenchCase = { ...PUTS, id: 'lone puts', clients: 1, conns: 1, total: 500 };
/** The load generator needs this many for its percentiles. */
const OPERATIONS_MIN = 200;
/** In units of a round. V8 takes about that long to compile what three members run for a put. */
const WARM_UP = 5;
const PROBE_MS = 10;
const CAPACITY_S = 3;
const FAR_MS = 100;

/** Warms all systems up, and lets them take turns. @param systems the endpoints of each */
async function measure(
  systems: readonly (readonly string[])[],
  load: BenchCase,
  value: 'opsPerSecond' | 'p50Ms',
  { rounds, scaled }: BenchOptions,
): Promise<Series[]> {
  const total = Math.max(OPERATIONS_MIN, scaled(load.total));
  for (const endpoints of systems)
    await benchmark(endpoints, load, (load.op === 'put' ? WARM_UP : 1) * total);
  progress(`measuring ${load.id}`);
  return inTurns(systems, rounds, async (endpoints) => (await benchmark(endpoints, load, total))[value]);
}

const primaryOf = (endpoints: readonly string[]): Promise<number> =>
  until('a member leads', 60, async () => (await leader({ endpoints })) ?? undefined);

/** The longest time without an acknowledged put at a follower, while the primary ends. It is started again. */
async function pauseMs({ members, endpoints }: Cluster, how: 'kill' | 'stop'): Promise<number> {
  // The member that was started last may still cause an election.
  for (const endpoint of endpoints) {
    const client = new Rpc(endpoint);
    await until('a member takes puts', 60, () => client.put('pause', '')).finally(() => client.close());
  }
  const primary = await primaryOf(endpoints);
  using stack = new DisposableStack();
  const rpc = stack.adopt(new Rpc(endpoints[(primary + 1) % endpoints.length]!), (client) => client.close());
  await rpc.put('pause', '');
  let [lastMs, longestMs, newestSentMs] = [performance.now(), 0, 0];
  // No put waits for the one before, which may be lost and never answered.
  const timer = stack.use(
    setInterval(() => {
      const sentMs = performance.now();
      const acknowledged = (): void => {
        longestMs = Math.max(longestMs, performance.now() - lastMs);
        [lastMs, newestSentMs] = [performance.now(), Math.max(newestSentMs, sentMs)];
      };
      rpc.put('pause', '').then(acknowledged, () => {});
    }, PROBE_MS),
  );
  await members[primary]![how]();
  const endedMs = performance.now();
  await until('puts are acknowledged again', 60, () => newestSentMs > endedMs, PROBE_MS);
  clearInterval(timer);
  const result = longestMs;
  await members[primary]!.start();
  return result;
}

async function startGroup(
  stack: AsyncDisposableStack,
  launcher: Launcher,
  members: number,
): Promise<Cluster> {
  const dir = stack.use(TempDir.create('group'));
  const flags = launcher.kind === 'etcd' ? [] : QUORUM_GROUP;
  const cluster = stack.use(await Cluster.create(launcher, { dir, members, flags }));
  await cluster.start();
  return cluster;
}

export async function group(options: BenchOptions): Promise<Findings> {
  await using stack = new AsyncDisposableStack();
  const clusters = await oneByOne([options.etcd, options.edgestore], (launcher) =>
    startGroup(stack, launcher, 3),
  );
  const all = clusters.map(({ endpoints }) => endpoints);
  for (const [endpoint] of all) {
    const rpc = new Rpc(endpoint!);
    await rpc.put(RANGE_KEY, 'v'.repeat(READS.valueBytes)).finally(() => rpc.close());
  }
  const afterPrimary = (places: number): Promise<string[][]> =>
    oneByOne(all, async (endpoints) => [endpoints[((await primaryOf(endpoints)) + places) % 3]!]);
  // While the stores are empty, so that members start quickly.
  const killed = await inTurns(clusters, options.rounds, (cluster) => pauseMs(cluster, 'kill'));
  const stopped = await inTurns(clusters, options.rounds, (cluster) => pauseMs(cluster, 'stop'));
  const table = comparisonTable([
    ['puts/s, 200 clients', await measure(all, PUTS, 'opsPerSecond', options)],
    ['linearizable reads/s, 200 clients', await measure(all, READS, 'opsPerSecond', options)],
    [
      "a lone client's put at the primary",
      await measure(await afterPrimary(0), LONE_PUTS, 'p50Ms', options),
      'ms',
    ],
    [
      "a lone client's put at a follower",
      await measure(await afterPrimary(1), LONE_PUTS, 'p50Ms', options),
      'ms',
    ],
    ['pause in writes after `kill -9` of the primary', killed, 'ms'],
    ['pause in writes when the primary is stopped', stopped, 'ms'],
  ]);
  // The last member of etcd would wait seconds for a successor.
  await Promise.all(clusters[0]!.members.map((member) => member.kill()));
  return { text: { group: table } };
}

export async function groupSize({ edgestore, rounds }: BenchOptions): Promise<Findings> {
  await using stack = new AsyncDisposableStack();
  const clusters = await oneByOne([1, 5], (members) => startGroup(stack, edgestore, members));
  // The watchers' own puts are too few to have V8 compile the path of a write.
  for (const { endpoints } of clusters)
    await benchmark(endpoints, { ...PUTS, clients: 10, conns: 5 }, 2 * PUTS.total);
  const rows = await oneByOne([LINEARIZABLE_READS, WATCH_EVENTS], async (workload) => {
    const rate = async (cluster: Cluster): Promise<number> =>
      (await measureCapacity(cluster, workload, CAPACITY_S)).perSecond;
    return [`${workload.name.toLowerCase()}/s`, await inTurns(clusters, rounds, rate)] as const;
  });
  const head = [`with ${CORES} of a core for each`, 'one replica', 'a group of five'];
  return { text: { 'group-size': comparisonTable(rows, head) } };
}

/** Only ratios, because the part `group` has the time of a lone put, and the links here pass through proxies. */
export async function groupFar(options: BenchOptions): Promise<Findings> {
  await using stack = new AsyncDisposableStack();
  const cases = ['none', `${FAR_MS} ms away`, 'disconnected'];
  const primaries = await oneByOne(cases, async (other) => {
    const dir = stack.use(TempDir.create('group-far'));
    const flagsOf = (i: number): string[] => (i < 3 ? QUORUM_GROUP : ['--group=b']);
    const sites = stack.use(await Sites.start(options.edgestore, other === 'none' ? 3 : 4, 0, dir, flagsOf));
    const primary = await primaryOf(sites.endpoints.slice(0, 3));
    if (other === 'disconnected') await sites.links.isolate(3);
    else if (other !== 'none') await sites.links.setDelay(FAR_MS, 3);
    stack.defer(() => sites.links.healAll());
    return [sites.endpoints[primary]!];
  });
  const [alone, ...others] = await measure(primaries, LONE_PUTS, 'p50Ms', options);
  const rows = others.map((times, i) => [cases[i + 1]!, ratio(times, alone!)]);
  return { text: { 'group-far': markdownTable(['another group', 'time of a put ÷ time without it'], rows) } };
}
