/** Puts, ranges and watch events under etcd's load generator. The systems take turns. */
import type { Launcher } from '../../support/member.ts';
import { CASES, SETUPS, type BenchCase } from '../cases.ts';
import { runRound, type Sample } from '../round.ts';
import { inTurns } from './method.ts';
import { comparisonTable, figure, type Comparison } from './pages.ts';
import { progress, type BenchOptions, type Findings } from './part.ts';
import { timesToAllWatchers } from './watchers.ts';

/** Numbers of operations, by the id of the case. */
type Totals = Readonly<Record<string, number>>;

interface Load {
  /** Its name for --only. */
  readonly step: string;
  readonly setup: string;
  readonly warmUp: Totals;
  readonly measured: Totals;
}

const LOADS: readonly Load[] = [
  { step: 'puts', setup: '1', warmUp: { 'put-1000': 20_000 }, measured: { 'put-1000': 30_000 } },
  {
    step: 'ranges',
    setup: '1',
    warmUp: { 'range-1000': 10_000, 'range-1': 3_000 },
    measured: { 'range-1000': 30_000, 'range-1': 3_000 },
  },
  { step: 'events', setup: '1', warmUp: { watch: 150 }, measured: { watch: 300 } },
  { step: 'puts-3', setup: '3', warmUp: { 'put-1000': 15_000 }, measured: { 'put-1000': 15_000 } },
  { step: 'puts-5', setup: '5', warmUp: { 'put-1000': 15_000 }, measured: { 'put-1000': 15_000 } },
];
export const THROUGHPUT_STEPS = [...LOADS.map(({ step }) => step), 'watchers'];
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
  ['puts/s, 1,000 clients, five members', '5', 'put-1000', 'opsPerSecond'],
  ['their 99th percentile', '5', 'put-1000', 'p99Ms'],
  READS,
  ['linearizable reads/s, one client', '1', 'range-1', 'opsPerSecond'],
  ['events/s, 1,000 watchers of one key', '1', 'watch', 'opsPerSecond'],
];

async function fanOut({ etcd, edgestore, rounds, scaled }: BenchOptions): Promise<Comparison> {
  const watchers = scaled(WATCHERS);
  const times = await inTurns(
    [etcd, edgestore],
    rounds,
    async (launcher) => (await timesToAllWatchers(launcher, [watchers]))[0]!,
  );
  return [`until ${figure(watchers)} watchers have an event`, times, 'ms'];
}

export async function throughput(options: BenchOptions): Promise<Findings> {
  const { etcd, edgestore, earlier, rounds, scaled, wants } = options;
  const casesOf = (totals: Totals): BenchCase[] =>
    Object.entries(totals).map(([id, total]) => ({
      ...CASES.find((each) => each.id === id)!,
      total: scaled(total),
    }));
  const samples = new Map([etcd, edgestore, earlier ?? []].flat().map((each) => [each, [] as Sample[]]));
  for (const setup of SETUPS) {
    const loads = LOADS.filter((load) => load.setup === setup.id && wants(load.step));
    if (loads.length === 0) continue;
    const warmUp = loads.flatMap((load) => casesOf(load.warmUp));
    const measured = loads.flatMap((load) => casesOf(load.measured));
    const launchers = [...samples.keys()].filter((launcher) => launcher !== earlier || setup.members === 1);
    await inTurns(launchers, rounds, (launcher) =>
      runRound(launcher, setup, warmUp, measured, 1, (sample) => {
        samples.get(launcher)!.push(sample);
        const name = launcher === earlier ? 'earlier' : launcher.kind;
        const result = `${figure(sample.opsPerSecond)}/s, p99 ${figure(sample.p99Ms, 'ms')}`;
        progress(`${name}, setup ${setup.id}, ${sample.measured.id}: ${result}`);
      }),
    );
  }

  const valuesOf = (launcher: Launcher, [, setupId, id, value]: Row): number[] =>
    samples
      .get(launcher)!
      .filter(({ setup, measured }) => setup.id === setupId && measured.id === id)
      .map((sample) => sample[value]);
  const compare = (base: Launcher, rows: readonly Row[]): Comparison[] =>
    rows
      .filter((row) => valuesOf(base, row).length > 0)
      .map((row) => {
        const unit = row[3] === 'p99Ms' ? 'ms' : '';
        return [row[0], [valuesOf(base, row), valuesOf(edgestore, row)], unit];
      });
  const fanOuts = wants('watchers') ? [await fanOut(options)] : [];
  const ofOneMember = ROWS.filter(([, setup]) => setup === '1');
  return {
    text: {
      throughput: comparisonTable([...compare(etcd, ROWS), ...fanOuts]),
      ...(earlier === null
        ? {}
        : { earlier: comparisonTable(compare(earlier, ofOneMember), ['', 'earlier', 'EdgeStore']) }),
    },
  };
}
