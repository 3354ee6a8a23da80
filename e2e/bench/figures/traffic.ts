/** The main benchmark: what Kubernetes sends (traffic/), for one member, three independent ones, and a group. */
import type { Launcher } from '../../support/member.ts';
import { Load } from '../traffic/load.ts';
import { profilesOf, slowestTable, type Span } from '../traffic/slowest.ts';
import { startTestbed, type Testbed } from '../traffic/testbed.ts';
import { inTurns, oneByOne, seriesOf, type Series } from './method.ts';
import { figure, markdownTable, ratio, withRange } from './pages.ts';
import { progress, QUORUM_GROUP, type BenchOptions, type Findings } from './part.ts';

/** Until then V8 still compiles, and the logs are not collected yet. */
const WARM_UP_WRITES = 15_000;
/** In each round. */
const FULL_WRITES = 5_000;
const STEADY_WRITES = 1_200;
const STEADY_PER_SECOND = 200;

interface System {
  readonly name: string;
  readonly launcher: Launcher | 'kine';
  readonly flags?: readonly string[];
  readonly isIndependent?: boolean;
}

type Cost = 'perSecond' | 'cpuUs' | 'writeMs' | 'eventMs' | 'peerBytes' | 'diskBytes' | 'peakMiB';
type Costs = Readonly<Record<Cost, number>> & { readonly spans: readonly Span[] };

/** What a system has cost in each round. */
interface Column {
  readonly name: string;
  readonly full: readonly Costs[];
  readonly steady: readonly Costs[];
  readonly startSeconds: Series;
  readonly pids: readonly number[];
}

type Row = readonly [title: string, phase: 'full' | 'steady', cost: Cost, unit?: string];
const MAIN_ROWS: readonly Row[] = [
  ['writes a second (more is better)', 'full', 'perSecond'],
  ['CPU time of all members for a write', 'full', 'cpuUs', 'µs'],
  ['time of a write, p99', 'full', 'writeMs', 'ms'],
  ['bytes between members for a write', 'full', 'peerBytes'],
  ['peak of anonymous memory', 'full', 'peakMiB', 'MiB'],
];
const ROWS: readonly Row[] = [
  ...MAIN_ROWS,
  ['time until a watcher has it, p99', 'full', 'eventMs', 'ms'],
  ['bytes to each disk for a write', 'full', 'diskBytes'],
  ['at 200 a second: time of a write, p99', 'steady', 'writeMs', 'ms'],
  ['at 200 a second: until a watcher has it, p99', 'steady', 'eventMs', 'ms'],
  ['at 200 a second: CPU time for a write', 'steady', 'cpuUs', 'µs'],
  ['at 200 a second: bytes between members', 'steady', 'peerBytes'],
];

const p99 = (values: readonly number[]): number =>
  Float64Array.from(values).sort()[Math.floor(0.99 * values.length)]!;

async function measure(bed: Testbed, load: Load, writes: number, perSecond?: number): Promise<Costs> {
  const [disk, peers, cpu, startMs] = [
    await bed.diskBytes(),
    bed.peerBytes(),
    bed.cpuSeconds(),
    performance.now(),
  ];
  const running = load.run(writes, perSecond);
  const peakMiB = await bed.peakMiB(() => running);
  const { writes: spans, eventMs } = await running;
  return {
    spans,
    perSecond: (1_000 * writes) / (performance.now() - startMs),
    cpuUs: (1e6 * (bed.cpuSeconds() - cpu)) / writes,
    writeMs: p99(spans.map(({ fromUs, toUs }) => (toUs - fromUs) / 1_000)),
    eventMs: p99(eventMs),
    peerBytes: (bed.peerBytes() - peers) / writes,
    diskBytes: ((await bed.diskBytes()) - disk) / writes,
    peakMiB,
  };
}

async function compare(
  systems: readonly System[],
  members: number,
  { rounds, scaled, profileDir }: BenchOptions,
): Promise<Column[]> {
  await using stack = new AsyncDisposableStack();
  const running = await oneByOne(systems, async ({ name, launcher, flags = [], isIndependent }) => {
    const bed = stack.use(await startTestbed(launcher, { members, flags, ownDisks: true }));
    const load = new Load(bed.apiservers, !isIndependent);
    await load.prepare();
    await load.run(scaled(WARM_UP_WRITES));
    return { name, bed, load };
  });
  const results = await inTurns(running, rounds, async ({ name, bed, load }) => {
    const steady = await measure(bed, load, scaled(STEADY_WRITES), STEADY_PER_SECOND);
    const full = await measure(bed, load, scaled(FULL_WRITES));
    progress(`${name}, ${members} members: ${figure(full.perSecond)} writes/s`);
    return { steady, full };
  });
  // A replica that is killed leaves no profile.
  const startRounds = members === 1 && profileDir === null ? rounds : 0;
  const starts = await inTurns(running, startRounds, ({ bed }) => bed.restartSeconds());
  return systems.map(({ name }, i) => ({
    name,
    full: results[i]!.map(({ full }) => full),
    steady: results[i]!.map(({ steady }) => steady),
    startSeconds: starts[i]!,
    pids: running[i]!.bed.cluster.members.map(({ pid }) => pid!),
  }));
}

/** etcd's figures, and the ratios of the others to them. */
function table(corner: string, [etcd, ...others]: readonly Column[]): string {
  const row = (title: string, of: (column: Column) => Series, unit?: string): string[][] =>
    of(etcd!).every((value) => value === 0)
      ? []
      : [[title, withRange(of(etcd!), unit), ...others.map((other) => ratio(of(other), of(etcd!)))]];
  return markdownTable(
    [corner, 'etcd', ...others.map(({ name }) => `${name} ÷ etcd`)],
    [
      ...ROWS.flatMap(([title, phase, cost, unit]) =>
        row(title, (column) => seriesOf(column[phase], cost), unit),
      ),
      ...row('start after `kill -9`', ({ startSeconds }) => startSeconds, 's'),
    ],
  );
}

function slowestTables(column: Column, profileDir: string): string[] {
  const profiles = profilesOf(column.pids, profileDir);
  if (profiles.length === 0) return [];
  return (['full', 'steady'] as const).map((phase) => {
    const writes = column[phase].flatMap(({ spans }) => spans);
    return slowestTable(`${column.name}, ${phase} load`, writes, profiles);
  });
}

export const TRAFFIC_STEPS = ['traffic-1', 'traffic-kine', 'traffic-3', 'traffic-group'];

export async function traffic(options: BenchOptions): Promise<Findings> {
  const { etcd, edgestore, wants, profileDir } = options;
  const besideEtcd = async (members: number, byStep: Record<string, System>): Promise<Column[]> => {
    const systems = Object.entries(byStep).flatMap(([step, system]) => (wants(step) ? [system] : []));
    return systems.length === 0
      ? []
      : compare([{ name: 'etcd', launcher: etcd }, ...systems], members, options);
  };
  const sizes = Object.entries({
    'one member': await besideEtcd(1, {
      'traffic-kine': { name: 'kine', launcher: 'kine' },
      'traffic-1': { name: 'EdgeStore', launcher: edgestore },
    }),
    'three members': await besideEtcd(3, {
      'traffic-3': { name: 'independent', launcher: edgestore, isIndependent: true },
      'traffic-group': { name: 'quorum group', launcher: edgestore, flags: QUORUM_GROUP },
    }),
  }).filter(([, columns]) => columns.length > 0);
  const pairs = sizes.flatMap(([size, [base, ...others]]) =>
    others.map((other) => ({ size, base: base!, other })),
  );
  const short = markdownTable(
    ['÷ etcd', ...pairs.map(({ size, other }) => `${size}, ${other.name}`)],
    MAIN_ROWS.map(([title, phase, cost]) => [
      title,
      ...pairs.map(({ base, other }) => ratio(seriesOf(other[phase], cost), seriesOf(base[phase], cost))),
    ]),
  );
  const tables = sizes.map(([size, columns]) => table(size, columns));
  const slowest = profileDir === null ? [] : pairs.flatMap(({ other }) => slowestTables(other, profileDir));
  return { text: { traffic: tables.join('\n\n'), 'traffic-short': short, slowest: slowest.join('\n\n') } };
}
