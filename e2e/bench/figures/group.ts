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
import { median } from '../table.ts';
import { leader } from '../wan/phases.ts';
import { Sites } from '../wan/sites.ts';
import { comparisonTable, figure, markdownTable } from './pages.ts';
import { progress, type BenchOptions, type Findings } from './part.ts';

const GROUP = ['--group=a', '--without-quorum=stop'];
const PUTS: BenchCase = { id: 'puts', op: 'put', clients: 200, conns: 21, total: 10_000, valueBytes: 1_024 };
const READS: BenchCase = { ...PUTS, id: 'reads', op: 'range', total: 20_000 };
const LONE_PUTS: BenchCase = { ...PUTS, id: 'lone puts', clients: 1, conns: 1, total: 500 };
/** The load generator needs this many for its percentiles. */
const OPERATIONS_MIN = 200;
/** In units of a round. V8 takes about that long to compile what three members run. */
const WARM_UP = 5;
const PROBE_MS = 10;
const CAPACITY_S = 4;
const FAR_MS = 100;

/** The median of the rounds that follow the warm-up. */
async function measure(
  endpoints: readonly string[],
  load: BenchCase,
  value: 'opsPerSecond' | 'p50Ms',
  { rounds, scaled }: BenchOptions,
): Promise<number> {
  const total = Math.max(OPERATIONS_MIN, scaled(load.total));
  await benchmark(endpoints, load, WARM_UP * total);
  const values: number[] = [];
  while (values.length < rounds) values.push((await benchmark(endpoints, load, total))[value]);
  return median(values);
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

async function threeMembers(launcher: Launcher, options: BenchOptions) {
  await using dir = TempDir.create('group');
  await using cluster = await Cluster.create(launcher, {
    dir,
    members: 3,
    flags: launcher.kind === 'etcd' ? [] : GROUP,
  });
  await cluster.start();
  const { endpoints } = cluster;
  const rpc = new Rpc(endpoints[0]!);
  await rpc.put(RANGE_KEY, 'v'.repeat(READS.valueBytes)).finally(() => rpc.close());
  const pauses = { kill: [] as number[], stop: [] as number[] };
  // While the store is empty, so that members start quickly.
  for (let round = 0; round < options.rounds; round++)
    for (const how of ['kill', 'stop'] as const) pauses[how].push(await pauseMs(cluster, how));
  const puts = await measure(endpoints, PUTS, 'opsPerSecond', options);
  const reads = await measure(endpoints, READS, 'opsPerSecond', options);
  const primary = await primaryOf(endpoints);
  const atPrimary = await measure([endpoints[primary]!], LONE_PUTS, 'p50Ms', options);
  const atFollower = await measure([endpoints[(primary + 1) % 3]!], LONE_PUTS, 'p50Ms', options);
  progress(`${launcher.kind}, three members: ${figure(puts)} puts/s`);
  await Promise.all(cluster.members.map((member) => member.kill()));
  return { puts, reads, atPrimary, atFollower, kill: median(pauses.kill), stop: median(pauses.stop) };
}

async function besideEtcd(options: BenchOptions): Promise<string> {
  const theirs = await threeMembers(options.etcd, options);
  const ours = await threeMembers(options.edgestore, options);
  return comparisonTable([
    ['puts/s, 200 clients', theirs.puts, ours.puts],
    ['linearizable reads/s, 200 clients', theirs.reads, ours.reads],
    ["a lone client's put at the primary", theirs.atPrimary, ours.atPrimary, 'ms'],
    ["a lone client's put at a follower", theirs.atFollower, ours.atFollower, 'ms'],
    ['pause in writes after `kill -9` of the primary', theirs.kill, ours.kill, 'ms'],
    ['pause in writes when the primary is stopped', theirs.stop, ours.stop, 'ms'],
  ]);
}

async function fiveAgainstOne({ edgestore }: BenchOptions): Promise<string> {
  const workloads = [LINEARIZABLE_READS, WATCH_EVENTS];
  async function ratesOf(members: number): Promise<number[]> {
    await using dir = TempDir.create('group-size');
    await using cluster = await Cluster.create(edgestore, { dir, members, flags: GROUP });
    await cluster.start();
    // The watchers' own puts are too few to have V8 compile the path of a write.
    await benchmark(cluster.endpoints, { ...PUTS, clients: 10, conns: 5 }, 2 * PUTS.total);
    const rates: number[] = [];
    for (const workload of workloads)
      rates.push((await measureCapacity(cluster, workload, CAPACITY_S)).perSecond);
    return rates;
  }
  const [one, five] = [await ratesOf(1), await ratesOf(5)];
  return markdownTable(
    [`with ${CORES} of a core for each`, 'one replica', 'a group of five', 'ratio'],
    workloads.map(({ name }, i) => [
      `${name.toLowerCase()}/s`,
      figure(one[i]!),
      figure(five[i]!),
      (five[i]! / one[i]!).toFixed(2),
    ]),
  );
}

/** A lone client's put at the primary of three. @returns with a fourth member also the time when it is cut off */
async function putMs(members: 3 | 4, options: BenchOptions): Promise<number[]> {
  await using dir = TempDir.create('group-far');
  await using sites = await Sites.start(options.edgestore, members, 0, dir, (i) =>
    i < 3 ? GROUP : ['--group=b'],
  );
  const primary = [sites.endpoints[await primaryOf(sites.endpoints.slice(0, 3))]!];
  if (members === 4) await sites.links.setDelay(FAR_MS, 3);
  const connected = await measure(primary, LONE_PUTS, 'p50Ms', options);
  if (members === 3) return [connected];
  await sites.links.isolate(3);
  const cutOff = await measure(primary, LONE_PUTS, 'p50Ms', options);
  await sites.links.healAll();
  return [connected, cutOff];
}

async function withFarGroup(options: BenchOptions): Promise<string> {
  const times = [...(await putMs(3, options)), ...(await putMs(4, options))];
  return markdownTable(
    ['another group', "a lone client's put", 'ratio'],
    ['none', `${FAR_MS} ms away`, 'disconnected'].map((title, i) => [
      title,
      figure(times[i]!, 'ms'),
      (times[i]! / times[0]!).toFixed(2),
    ]),
  );
}

export const group = async (options: BenchOptions): Promise<Findings> => ({
  text: { group: await besideEtcd(options) },
});
export const groupSize = async (options: BenchOptions): Promise<Findings> => ({
  text: { 'group-size': await fiveAgainstOne(options) },
});
export const groupFar = async (options: BenchOptions): Promise<Findings> => ({
  text: { 'group-far': await withFarGroup(options) },
});
