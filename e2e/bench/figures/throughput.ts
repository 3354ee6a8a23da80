/** Puts, ranges and watch events under etcd's load generator. The systems take turns. */
import type { Launcher } from '../../support/member.ts';
import { CASES, SETUPS } from '../cases.ts';
import type { BenchCase } from '../cases.ts';
import { runRound } from '../round.ts';
import type { Sample } from '../round.ts';
import { median } from '../table.ts';
import { comparisonTable, figure } from './pages.ts';
import type { Comparison } from './pages.ts';
import { progress } from './part.ts';
import type { BenchOptions, Findings } from './part.ts';
import { timesToAllWatchers } from './watchers.ts';

/** Numbers of operations, by the id of the case. */
type Totals = Readonly<Record<string, number>>;

const LOADS: readonly { readonly setup: string; readonly warmUp: Totals; readonly measured: Totals }[] = [
  {
    setup: '1',
    warmUp: { 'put-1000': 20_000, 'range-1000': 10_000, 'range-1': 3_000 },
    measured: { 'put-1000': 30_000, 'range-1000': 30_000, 'range-1': 4_000, watch: 300 },
  },
  { setup: '3', warmUp: { 'put-1000': 15_000 }, measured: { 'put-1000': 15_000 } },
];
const WATCHERS = 100_000;

/** The title, the setup, the case, and what is shown of it. */
type Row = readonly [title: string, setup: string, id: string, value: 'opsPerSecond' | 'p99Ms'];
const PUTS: Row = ['puts/s, 1,000 clients', '1', 'put-1000', 'opsPerSecond'];
const PUTS_OF_THREE: Row = ['puts/s, 1,000 clients, three members', '3', 'put-1000', 'opsPerSecond'];
const P99_OF_THREE: Row = ['their 99th percentile', '3', 'put-1000', 'p99Ms'];
const READS: Row = ['linearizable reads/s, 1,000 clients', '1', 'range-1000', 'opsPerSecond'];
const ROWS: readonly Row[] = [
  PUTS,
  ['their 99th percentile', '1', 'put-1000', 'p99Ms'],
  PUTS_OF_THREE,
  P99_OF_THREE,
  READS,
  ['linearizable reads/s, one client', '1', 'range-1', 'opsPerSecond'],
  ['events/s, 1,000 watchers of one key', '1', 'watch', 'opsPerSecond'],
];

export async function throughput(options: BenchOptions): Promise<Findings> {
  const { etcd, edgestore, earlier, rounds, scaled } = options;
  const casesOf = (totals: Totals): BenchCase[] =>
    Object.entries(totals).map(([id, total]) => ({
      ...CASES.find((each) => each.id === id)!,
      total: scaled(total),
    }));
  const samples = new Map([etcd, edgestore, earlier ?? []].flat().map((each) => [each, [] as Sample[]]));
  for (let round = 0; round < rounds; round++)
    for (const { setup: id, warmUp, measured } of LOADS)
      for (const [launcher, own] of samples) {
        if (launcher === earlier && id !== '1') continue;
        const setup = SETUPS.find((each) => each.id === id)!;
        await runRound(launcher, setup, casesOf(warmUp), casesOf(measured), 1, (sample) => {
          own.push(sample);
          const name = launcher === earlier ? 'earlier' : launcher.kind;
          progress(`${name}, setup ${id}, ${sample.measured.id}: ${figure(sample.opsPerSecond)}/s`);
        });
      }

  const valueOf = (launcher: Launcher, [, setupId, id, value]: Row): number => {
    const found = samples
      .get(launcher)!
      .filter(({ setup, measured }) => setup.id === setupId && measured.id === id);
    return median(found.map((sample) => sample[value]));
  };
  const compare = (base: Launcher, rows: readonly Row[]): Comparison[] =>
    rows.map((row) => [row[0], valueOf(base, row), valueOf(edgestore, row), row[3] === 'p99Ms' ? 'ms' : '']);
  const watchers = scaled(WATCHERS);
  const [theirs = NaN] = await timesToAllWatchers(etcd, [watchers]);
  const [ours = NaN] = await timesToAllWatchers(edgestore, [watchers]);
  const fanOut: Comparison = [`until ${figure(watchers)} watchers have an event`, theirs, ours, 'ms'];
  const ofOneMember = ROWS.filter(([, setup]) => setup === '1');
  return {
    text: {
      throughput: comparisonTable([...compare(etcd, ROWS), fanOut]),
      'throughput-short': comparisonTable(compare(etcd, [PUTS, PUTS_OF_THREE, P99_OF_THREE, READS])),
      ...(earlier === null ? {} : { earlier: comparisonTable(compare(earlier, ofOneMember), 'earlier') }),
    },
  };
}
