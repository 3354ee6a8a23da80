/** The memory of one member, the time that it takes to start, and what overwrites cost its disk. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, type EtcdLike } from '../../support/member.ts';
import { TempDir } from '../../support/temp.ts';
import { Device } from '../flash/device.ts';
import { anonymousMiB, memoryMiB, peakMiB } from '../footprint/memory.ts';
import { Objects } from '../footprint/objects.ts';
import { median } from '../table.ts';
import { comparisonTable, figure, type Comparison } from './pages.ts';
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

interface Store {
  readonly member: EtcdLike;
  readonly objects: Objects;
}

/** etcd and EdgeStore, not started yet. */
async function createStores(
  stack: AsyncDisposableStack,
  options: BenchOptions,
  count: number,
): Promise<Store[]> {
  const dir = stack.use(TempDir.create('footprint'));
  const stores: Store[] = [];
  for (const launcher of [options.etcd, options.edgestore]) {
    const cluster = stack.use(
      await Cluster.create(launcher, { dir, flags: [QUOTA], readyTimeoutMs: 300_000 }),
    );
    stores.push({ member: cluster.members[0]!, objects: new Objects(count, VALUE_BYTES) });
  }
  return stores;
}

/** A table, whose rows the two systems measure in turn. */
class Table {
  readonly rows: Comparison[] = [];
  readonly #stores: readonly Store[];

  constructor(stores: readonly Store[]) {
    this.#stores = stores;
  }

  async add(title: string, unit: string, of: (store: Store) => number | Promise<number>): Promise<void> {
    const row: Comparison = [title, await of(this.#stores[0]!), await of(this.#stores[1]!), unit];
    progress(`${title}: etcd ${figure(row[1], unit)}, EdgeStore ${figure(row[2], unit)}`);
    this.rows.push(row);
  }
}

async function restartSeconds({ member }: Store, rounds: number): Promise<number> {
  const seconds: number[] = [];
  while (seconds.length < rounds) {
    await member.kill();
    const startMs = performance.now();
    await member.start();
    seconds.push((performance.now() - startMs) / 1_000);
  }
  return median(seconds);
}

const anonymous = ({ member }: Store): number => anonymousMiB(member.pid!);

/** Fills the stores, and measures their memory and their start. */
async function addLoaded(table: Table, stores: readonly Store[], options: BenchOptions): Promise<void> {
  const { rounds, scaled, wants } = options;
  for (const { member, objects } of stores) await objects.create(member.endpoint);
  const size = `${figure(stores[0]!.objects.count)} objects`;
  if (wants('memory')) await sleep(scaled(IDLE_MS));
  if (wants('memory')) await table.add(`anonymous memory, ${size}`, 'MiB', anonymous);
  if (wants('start'))
    await table.add(`start after \`kill -9\`, ${size}`, 's', (one) => restartSeconds(one, rounds));
}

export async function footprint(options: BenchOptions): Promise<Findings> {
  const { rounds, scaled, wants } = options;
  await using stack = new AsyncDisposableStack();
  const stores = await createStores(stack, options, scaled(OBJECTS));
  const devices = new Map(stores.map((store) => [store, stack.use(new Device(store.member.dataDir))]));
  const table = new Table(stores);
  for (const { member } of stores) {
    // Before its device is unmounted.
    stack.defer(async () => void (await member.stop()));
    await member.start();
  }
  if (wants('start')) await table.add('start, empty', 's', (store) => restartSeconds(store, rounds));
  if (wants('memory')) {
    await sleep(scaled(EMPTY_IDLE_MS));
    await table.add('all memory, empty', 'MiB', ({ member }) => memoryMiB(member.pid!));
    await table.add('anonymous memory, empty', 'MiB', anonymous);
  }
  await addLoaded(table, stores, options);
  if (wants('overwrites')) {
    const batch = scaled(OVERWRITES / COMPACTIONS);
    const bytes = new Map<Store, number>();
    await table.add('peak of anonymous memory under overwrites', 'MiB', async (store) => {
      const { member, objects } = store;
      const device = devices.get(store)!;
      const before = await device.counters();
      const peak = await peakMiB(member.pid!, async () => {
        for (let i = 0; i < COMPACTIONS; i++) await objects.overwrite(member.endpoint, batch);
      });
      bytes.set(store, (await device.counters()).bytes - before.bytes);
      return peak;
    });
    await table.add(
      'bytes to the disk for each overwrite',
      '',
      (one) => bytes.get(one)! / (batch * COMPACTIONS),
    );
  }
  return { text: { footprint: comparisonTable(table.rows) } };
}

/** Takes about five minutes, and 4 GB of disk. */
export async function million(options: BenchOptions): Promise<Findings> {
  await using stack = new AsyncDisposableStack();
  const stores = await createStores(stack, options, options.scaled(MANY_OBJECTS));
  for (const { member } of stores) await member.start();
  const table = new Table(stores);
  await addLoaded(table, stores, { ...options, rounds: 1, wants: () => true });
  return { text: { million: comparisonTable(table.rows) } };
}
