/** Puts, ranges and watch events at one member, under etcd's load generator. */
import { Rpc } from '../../robustness/shared/rpc.ts';
import { Cluster, type Launcher } from '../../support/member.ts';
import { TempDir } from '../../support/temp.ts';
import { benchmark, RANGE_KEY } from '../benchmark.ts';
import { CASES, OPERATIONS_MIN } from '../cases.ts';
import { inTurns, oneByOne, seriesOf } from './method.ts';
import { comparisonTable, figure, type Comparison } from './pages.ts';
import { progress, type BenchOptions, type Findings } from './part.ts';
import { startWatchers } from './watchers.ts';

/** `step` is the name for --only, `id` that of the case, and `total` the operations of a round. */
const LOADS = [
  { step: 'puts', id: 'put-1000', total: 20_000, title: 'puts/s, 1,000 clients' },
  { step: 'ranges', id: 'range-1000', total: 20_000, title: 'linearizable reads/s, 1,000 clients' },
  { step: 'ranges', id: 'range-1', total: 2_000, title: 'linearizable reads/s, one client' },
  { step: 'events', id: 'watch', total: 200, title: 'events/s, 1,000 watchers of one key' },
] as const;
export const THROUGHPUT_STEPS = [...new Set(LOADS.map(({ step }) => step)), 'watchers'];
const WATCHERS = 100_000;

/** @returns its endpoint */
async function startMember(stack: AsyncDisposableStack, launcher: Launcher): Promise<string> {
  const cluster = stack.use(await Cluster.create(launcher, { dir: stack.use(TempDir.create('throughput')) }));
  await cluster.start();
  const rpc = new Rpc(cluster.endpoints[0]!);
  await rpc.put(RANGE_KEY, 'v'.repeat(256)).finally(() => rpc.close());
  return cluster.endpoints[0]!;
}

export async function throughput(options: BenchOptions): Promise<Findings> {
  const { etcd, edgestore, earlier, rounds, scaled, wants } = options;
  await using stack = new AsyncDisposableStack();
  const endpoints = await oneByOne([etcd, earlier ?? [], edgestore].flat(), (launcher) =>
    startMember(stack, launcher),
  );
  const rows: Comparison[] = [];
  for (const { id, total, title } of LOADS.filter(({ step }) => wants(step))) {
    const load = CASES.find((each) => each.id === id)!;
    const count = Math.max(OPERATIONS_MIN, scaled(total));
    for (const endpoint of endpoints) await benchmark([endpoint], load, count);
    progress(`measuring ${title}`);
    const results = await inTurns(endpoints, rounds, (endpoint) => benchmark([endpoint], load, count));
    rows.push([title, results.map((each) => seriesOf(each, 'opsPerSecond'))]);
    if (load.op === 'put') rows.push(['their p99', results.map((each) => seriesOf(each, 'p99Ms')), 'ms']);
  }
  if (wants('watchers')) {
    const count = scaled(WATCHERS);
    const timers = await oneByOne(endpoints, (endpoint) => startWatchers(stack, endpoint, count));
    for (const timePut of timers) await timePut();
    const times = await inTurns(timers, rounds, (timePut) => timePut());
    rows.push([`until ${figure(count)} watchers have an event`, times, 'ms']);
  }
  const beside = (base: number, name: string): string =>
    comparisonTable(
      rows.map(([title, systems, unit = '']) => [title, [systems[base]!, systems.at(-1)!], unit]),
      ['', name, 'EdgeStore'],
    );
  return {
    text: { throughput: beside(0, 'etcd'), ...(earlier === null ? {} : { earlier: beside(1, 'earlier') }) },
  };
}
