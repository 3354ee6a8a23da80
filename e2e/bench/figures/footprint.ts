/** The memory of one member, the time that it takes to start, and what overwrites cost its disk. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, type EtcdLike, type Launcher } from '../../support/member.ts';
import { TempDir } from '../../support/temp.ts';
import { Device } from '../flash/device.ts';
import { anonymousMiB, peakMiB, residentMiB } from '../footprint/memory.ts';
import { Objects } from '../footprint/objects.ts';
import { inTurns, oneByOne, seriesOf } from './method.ts';
import { comparisonTable, figure, type Comparison } from './pages.ts';
import type { BenchOptions, Findings } from './part.ts';

export const FOOTPRINT_STEPS = ['memory', 'start', 'overwrites'];

const OBJECTS = 100_000;
const MANY_OBJECTS = 1_000_000;
const VALUE_BYTES = 1_024;
/** In each round, followed by a compaction. */
const OVERWRITES = 40_000;
/** Both systems return unused memory when they have been idle for a while. */
const IDLE_MS = 20_000;
const EMPTY_IDLE_MS = 10_000;
/** etcd's file for a million objects can exceed the default. */
const QUOTA = `--quota-backend-bytes=${8 * 2 ** 30}`;

interface Store {
  readonly member: EtcdLike;
  readonly device: Device;
  readonly objects: Objects;
}

async function startStore(stack: AsyncDisposableStack, launcher: Launcher, count: number): Promise<Store> {
  const dir = stack.use(TempDir.create('footprint'));
  const cluster = stack.use(await Cluster.create(launcher, { dir, flags: [QUOTA], readyTimeoutMs: 300_000 }));
  const member = cluster.members[0]!;
  const device = stack.use(new Device(member.dataDir, count > OBJECTS ? 16 : 4));
  // Before its device is unmounted.
  stack.defer(async () => void (await member.stop()));
  await member.start();
  return { member, device, objects: new Objects(count, VALUE_BYTES) };
}

async function restartSeconds({ member }: Store): Promise<number> {
  await member.kill();
  const startMs = performance.now();
  await member.start();
  return (performance.now() - startMs) / 1_000;
}

/** Like `inTurns`, but all stores rest together after each round, and their memory is read then. */
async function inTurnsWithRest<Result extends object>(
  stores: readonly Store[],
  restMs: number,
  { rounds, scaled, wants }: BenchOptions,
  measure: (store: Store) => Promise<Result>,
): Promise<(Result & { allMiB: number; anonymousMiB: number })[][]> {
  const rested: { allMiB: number; anonymousMiB: number }[][] = [];
  let turns = 0;
  const results = await inTurns(stores, rounds, async (store) => {
    const result = await measure(store);
    if (++turns % stores.length !== 0) return result;
    if (wants('memory')) await sleep(scaled(restMs));
    rested.push(
      stores.map(({ member: { pid } }) => ({ allMiB: residentMiB(pid!), anonymousMiB: anonymousMiB(pid!) })),
    );
    return result;
  });
  return results.map((ofStore, i) => ofStore.map((result, round) => ({ ...result, ...rested[round]![i]! })));
}

const ofAll = <Name extends string>(
  results: readonly Record<NoInfer<Name>, number>[][],
  name: Name,
): Comparison[1] => results.map((rounds) => seriesOf(rounds, name));

async function compare(count: number, options: BenchOptions): Promise<string> {
  const { etcd, edgestore, rounds, scaled, wants } = options;
  await using stack = new AsyncDisposableStack();
  const stores = await oneByOne([etcd, edgestore], (launcher) => startStore(stack, launcher, scaled(count)));
  const empty = await inTurnsWithRest(stores, EMPTY_IDLE_MS, options, async (store) => ({
    seconds: await restartSeconds(store),
  }));
  for (const { member, objects } of stores) await objects.create(member.endpoint);
  const loaded = await inTurnsWithRest(stores, IDLE_MS, options, async ({ member, device, objects }) => {
    const before = await device.counters();
    const peak = await peakMiB(member.pid!, () => objects.overwrite(member.endpoint, scaled(OVERWRITES)));
    return { peak, bytes: ((await device.counters()).bytes - before.bytes) / scaled(OVERWRITES) };
  });
  const size = `${figure(scaled(count))} objects`;
  const byStep: Record<string, Comparison[]> = {
    memory: [
      ['resident memory, empty', ofAll(empty, 'allMiB'), 'MiB'],
      ['anonymous memory, empty', ofAll(empty, 'anonymousMiB'), 'MiB'],
      [`anonymous memory at rest, ${size}`, ofAll(loaded, 'anonymousMiB'), 'MiB'],
    ],
    overwrites: [
      ['peak of anonymous memory under overwrites', ofAll(loaded, 'peak'), 'MiB'],
      ['bytes to the disk for each overwrite', ofAll(loaded, 'bytes')],
    ],
    start: [
      ['start after `kill -9`, empty', ofAll(empty, 'seconds'), 's'],
      [`start after \`kill -9\`, ${size}`, await inTurns(stores, rounds, restartSeconds), 's'],
    ],
  };
  return comparisonTable(Object.entries(byStep).flatMap(([step, rows]) => (wants(step) ? rows : [])));
}

export const footprint = async (options: BenchOptions): Promise<Findings> => ({
  text: { footprint: await compare(OBJECTS, options) },
});

export const million = async (options: BenchOptions): Promise<Findings> => ({
  text: { million: await compare(MANY_OBJECTS, { ...options, wants: () => true }) },
});
