/** The main benchmark: what Kubernetes sends (traffic/), for one member, three independent ones, and a group. */
import type { Launcher } from '../../support/member.ts';
import { Load } from '../traffic/load.ts';
import { startTestbed } from '../traffic/testbed.ts';
import { figure, markdownTable } from './pages.ts';
import { progress, type BenchOptions, type Findings } from './part.ts';

/** Until then V8 still compiles, and the logs are not collected yet. */
const WARM_UP_WRITES = 20_000;
const FULL_WRITES = 20_000;
/** Enough for a compaction, a list and a checkpoint. */
const STEADY_WRITES = 5_000;
const STEADY_PER_SECOND = 200;

const SHAPES = [
  { step: 'traffic-1', title: 'one member', members: 1, flags: [] },
  { step: 'traffic-3', title: 'three independent', members: 3, flags: [] },
  {
    step: 'traffic-group',
    title: 'a group of three',
    members: 3,
    flags: ['--group=a', '--without-quorum=stop'],
  },
] as const;
export const TRAFFIC_STEPS = SHAPES.map(({ step }) => step);

type Cost =
  'perSecond' | 'cpuUs' | 'writeMs' | 'eventMs' | 'peerBytes' | 'diskBytes' | 'peakMiB' | 'valueBytes';
type Phase = Readonly<Record<Cost, number>>;
type Costs = Readonly<Record<'full' | 'steady', Phase>>;

type Row = readonly [title: string, phase: keyof Costs, cost: Cost, unit?: string];
const MAIN_ROWS: readonly Row[] = [
  ['writes a second (more is better)', 'full', 'perSecond'],
  ['CPU time of all members for a write', 'full', 'cpuUs', 'µs'],
  ['time of a write, p99', 'full', 'writeMs', 'ms'],
  ['time until a watcher has it, p99', 'full', 'eventMs', 'ms'],
  ['bytes between members for a write', 'full', 'peerBytes'],
  ['bytes to each disk for a write', 'full', 'diskBytes'],
  ['peak of anonymous memory', 'full', 'peakMiB', 'MiB'],
  ['at 200 a second: time of a write, p99', 'steady', 'writeMs', 'ms'],
];
const ROWS: readonly Row[] = [
  ...MAIN_ROWS,
  ['at 200 a second: until a watcher has it, p99', 'steady', 'eventMs', 'ms'],
  ['at 200 a second: CPU time for a write', 'steady', 'cpuUs', 'µs'],
  ['at 200 a second: bytes between members', 'steady', 'peerBytes'],
];

const p99 = (values: readonly number[]): number =>
  Float64Array.from(values).sort()[Math.floor(0.99 * values.length)]!;

export async function measureTraffic(
  launcher: Launcher,
  members: number,
  flags: readonly string[],
  scaled: BenchOptions['scaled'],
): Promise<Costs> {
  await using bed = await startTestbed(launcher, { members, flags, ownDisks: true });
  const load = new Load(bed.apiservers, launcher.kind === 'etcd' || flags.length > 0);
  await load.prepare();
  await load.run(scaled(WARM_UP_WRITES));
  async function phase(writes: number, perSecond?: number): Promise<Phase> {
    const [disk, peers, cpu, startMs] = [
      await bed.diskBytes(),
      bed.peerBytes(),
      bed.cpuSeconds(),
      performance.now(),
    ];
    const running = load.run(writes, perSecond);
    const peakMiB = await bed.peakMiB(() => running);
    const { writeMs, eventMs, valueBytes } = await running;
    return {
      perSecond: (1_000 * writes) / (performance.now() - startMs),
      cpuUs: (1e6 * (bed.cpuSeconds() - cpu)) / writes,
      writeMs: p99(writeMs),
      eventMs: p99(eventMs),
      peerBytes: (bed.peerBytes() - peers) / writes,
      diskBytes: ((await bed.diskBytes()) - disk) / writes,
      valueBytes: valueBytes / writes,
      peakMiB,
    };
  }
  const full = await phase(scaled(FULL_WRITES));
  progress(
    `${[launcher.kind, ...flags].join(' ')}, ${members} members: ${figure(full.perSecond)} writes/s of ${figure(full.valueBytes, 'bytes')}`,
  );
  return { full, steady: await phase(scaled(STEADY_WRITES), STEADY_PER_SECOND) };
}

export async function traffic({ etcd, edgestore, scaled, wants }: BenchOptions): Promise<Findings> {
  const ofEtcd = new Map<number, Costs>();
  const columns: { title: string; theirs: Costs; ours: Costs }[] = [];
  for (const { title, members, flags } of SHAPES.filter(({ step }) => wants(step))) {
    if (!ofEtcd.has(members)) ofEtcd.set(members, await measureTraffic(etcd, members, [], scaled));
    columns.push({
      title,
      theirs: ofEtcd.get(members)!,
      ours: await measureTraffic(edgestore, members, flags, scaled),
    });
  }
  const table = (rows: readonly Row[], withValues: boolean): string =>
    markdownTable(
      ['EdgeStore ÷ etcd', ...columns.map(({ title }) => title)],
      rows.map(([title, phase, cost, unit]) => [
        title,
        ...columns.map((column) => {
          const [ours, theirs] = [column.ours[phase][cost], column.theirs[phase][cost]];
          if (theirs === 0) return '';
          const ratio = (ours / theirs).toFixed(2);
          return withValues ? `${figure(ours)} ÷ ${figure(theirs, unit)} = **${ratio}**` : ratio;
        }),
      ]),
    );
  return { text: { traffic: table(ROWS, true), 'traffic-short': table(MAIN_ROWS, false) } };
}
