/** The memory of one member, the time that it takes to start, and what overwrites cost its disk. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, type EtcdLike, type Launcher } from '../../support/member.ts';
import { TempDir } from '../../support/temp.ts';
import { Device } from '../flash/device.ts';
import { anonymousMiB, memoryMiB, peakMiB } from '../footprint/memory.ts';
import { Objects } from '../footprint/objects.ts';
import { inTurns } from './method.ts';
import { comparisonTable, figure } from './pages.ts';
import { progress, type BenchOptions, type Findings } from './part.ts';

export const FOOTPRINT_STEPS = ['memory', 'start', 'overwrites'];

const OBJECTS = 100_000;
const MANY_OBJECTS = 1_000_000;
const VALUE_BYTES = 1_024;
const OVERWRITES = 200_000;
const COMPACTIONS = 4;
/** Both systems return unused memory when they have been idle for a while. */
const IDLE_MS = 30_000;
const EMPTY_IDLE_MS = 10_000;
/** etcd's file for a million objects can exceed the default. */
const QUOTA = `--quota-backend-bytes=${8 * 2 ** 30}`;

type Finding = readonly [title: string, value: number, unit: string];

async function createMember(stack: AsyncDisposableStack, launcher: Launcher): Promise<EtcdLike> {
  const dir = stack.use(TempDir.create('footprint'));
  return stack.use(await Cluster.create(launcher, { dir, flags: [QUOTA], readyTimeoutMs: 300_000 }))
    .members[0]!;
}

async function restartSeconds(member: EtcdLike): Promise<number> {
  await member.kill();
  const startMs = performance.now();
  await member.start();
  return (performance.now() - startMs) / 1_000;
}

/** Fills the store, and measures its memory and its start. */
async function* whenLoaded(
  member: EtcdLike,
  objects: Objects,
  { scaled, wants }: BenchOptions,
): AsyncGenerator<Finding> {
  await objects.create(member.endpoint);
  const size = `${figure(objects.count)} objects`;
  if (wants('memory')) await sleep(scaled(IDLE_MS));
  if (wants('memory')) yield [`anonymous memory, ${size}`, anonymousMiB(member.pid!), 'MiB'];
  if (wants('start')) yield [`start after \`kill -9\`, ${size}`, await restartSeconds(member), 's'];
}

async function* footprintRound(launcher: Launcher, options: BenchOptions): AsyncGenerator<Finding> {
  const { scaled, wants } = options;
  await using stack = new AsyncDisposableStack();
  const member = await createMember(stack, launcher);
  const device = stack.use(new Device(member.dataDir));
  // Before its device is unmounted.
  stack.defer(async () => void (await member.stop()));
  await member.start();
  if (wants('start')) yield ['start, empty', await restartSeconds(member), 's'];
  if (wants('memory')) {
    await sleep(scaled(EMPTY_IDLE_MS));
    yield ['all memory, empty', memoryMiB(member.pid!), 'MiB'];
    yield ['anonymous memory, empty', anonymousMiB(member.pid!), 'MiB'];
  }
  const objects = new Objects(scaled(OBJECTS), VALUE_BYTES);
  yield* whenLoaded(member, objects, options);
  if (!wants('overwrites')) return;
  const batch = scaled(OVERWRITES / COMPACTIONS);
  const before = await device.counters();
  const peak = await peakMiB(member.pid!, async () => {
    for (let i = 0; i < COMPACTIONS; i++) await objects.overwrite(member.endpoint, batch);
  });
  const bytes = (await device.counters()).bytes - before.bytes;
  yield ['peak of anonymous memory under overwrites', peak, 'MiB'];
  yield ['bytes to the disk for each overwrite', bytes / (batch * COMPACTIONS), ''];
}

async function* millionRound(launcher: Launcher, options: BenchOptions): AsyncGenerator<Finding> {
  await using stack = new AsyncDisposableStack();
  const member = await createMember(stack, launcher);
  await member.start();
  const objects = new Objects(options.scaled(MANY_OBJECTS), VALUE_BYTES);
  yield* whenLoaded(member, objects, { ...options, wants: () => true });
}

/** Each round has a new store, because the memory of a process depends on all that it has done. */
async function compare(round: typeof footprintRound, options: BenchOptions): Promise<string> {
  const results = await inTurns([options.etcd, options.edgestore], options.rounds, async (launcher) => {
    const findings = [];
    for await (const finding of round(launcher, options)) findings.push(finding);
    for (const [title, value, unit] of findings)
      progress(`${launcher.kind}, ${title}: ${figure(value, unit)}`);
    return findings;
  });
  const seriesAt = (row: number): number[][] =>
    results.map((rounds) => rounds.map((findings) => findings[row]![1]));
  return comparisonTable(results[0]![0]!.map(([title, , unit], row) => [title, seriesAt(row), unit]));
}

export const footprint = async (options: BenchOptions): Promise<Findings> => ({
  text: { footprint: await compare(footprintRound, options) },
});

/** Each round takes about five minutes. */
export const million = async (options: BenchOptions): Promise<Findings> => ({
  text: { million: await compare(millionRound, options) },
});
