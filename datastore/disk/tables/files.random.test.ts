/** The engine below a real store, whose files end, are cleaned and are removed while clients write. */
import { expect, test } from '@jest/globals';
import { errNoSpace } from '../../base/errors.ts';
import type { Store } from '../../store/store.ts';
import { MemoryDisk } from '../../testing/memory-disk.ts';
import { SimClock } from '../../testing/sim-clock.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import { engineProblems } from '../../testing/simulation/checks/engine.ts';
import { describeState } from '../../testing/state-description.ts';
import { describeDisk, DIR, openOnFiles, tinyFiles } from '../../testing/store-on-files.ts';
import { putRequest } from '../../kv/txn/testing/requests.ts';

function makeWorld(seed: number) {
  const clock = new SimClock();
  const random = new SimRandom(seed);
  const latency = random.fork('latency');
  const delay = (): Promise<void> => new Promise((resolve) => void clock.after(latency.float(), resolve));
  const disk = new MemoryDisk({ random: random.fork('disk'), delay });
  const wait = <T>(promise: Promise<T>): Promise<T> => clock.wait(promise, 600_000);
  const sleep = (ms: number): Promise<void> => wait(new Promise((resolve) => void clock.after(ms, resolve)));
  return { clock, random, disk, wait, sleep };
}

const remove = async ({ kv }: Store, start: string, end?: string): Promise<unknown> =>
  await kv.deleteRange({ range: end === undefined ? { start } : { start, end }, prevKv: false });

const compact = async ({ kv, keyspace }: Store): Promise<unknown> =>
  keyspace.visibleRevision > keyspace.compactedRevision && (await kv.compact(keyspace.visibleRevision, true));

const valueOf = ({ keyspace }: Store, key: string): string | null => {
  const kv = keyspace.get(key);
  return kv === null || kv === undefined ? null : Buffer.from(kv.value).toString();
};

/** For each key the acknowledged value, and that of a write without a response. */
type Ledger = Map<string, (string | null)[]>;

/** Four clients write their own keys; one of them a local key, and one compacts and defragments. */
async function write(store: Store, random: SimRandom, ledger: Ledger, count: number): Promise<void> {
  const client = async (name: number): Promise<void> => {
    for (let i = 0; i < count; i++) {
      const key = name === 1 && i % 5 === 0 ? 'compact_rev_key' : `key ${name}.${random.below(12)}`;
      const isPut = key === 'compact_rev_key' || random.chance(0.8);
      const value = isPut ? `${random.uint32()}`.padEnd(random.pick([12, 300, 1_500])) : null;
      ledger.set(key, [...(ledger.get(key) ?? [null]), value]);
      await (value === null ? remove(store, key) : store.kv.put(putRequest(key, value)));
      ledger.set(key, [value]);
      if (name === 0 && i % 8 === 7) await compact(store);
      if (name === 0 && i % 40 === 8) await store.maintenance.defragment();
    }
  };
  await Promise.all([0, 1, 2, 3].map(client));
}

test.each([1, 2, 3])(
  'checkpoints that are made under writes equal a replay of all (seed %d)',
  async (seed) => {
    const world = makeWorld(seed);
    const { clock, random, disk, wait } = world;
    const archive = new MemoryDisk({ random });
    const keep = (path: string): void =>
      void (path.endsWith('.journal') && archive.poke(path, disk.peek(path)));
    disk.options.fault = ({ kind, path }) => void (['remove', 'rename'].includes(kind) && keep(path));
    for (let life = 0; life < 3; life++) {
      const store = await wait(openOnFiles(world));
      await wait(write(store, random, new Map(), 60));
      await wait(store.stop());
      const recovered = await wait(describeDisk(clock, disk));
      expect(recovered).toEqual(describeState(store));
      for (const name of disk.sizesIn(DIR).keys()) keep(`${DIR}/${name}`);
      expect(await wait(describeDisk(clock, archive))).toEqual(recovered);
    }
    expect(archive.sizesIn(DIR).size).toBeGreaterThan(2 * disk.sizesIn(DIR).size);
  },
);

test('a crash at any disk operation of cleaning and checkpoints loses and leaks nothing', async () => {
  let operations = Infinity;
  for (let crashAt = -1; crashAt < operations; crashAt++) {
    const world = makeWorld(4);
    const { clock, random, disk, wait } = world;
    const ledger: Ledger = new Map();
    const processClock = clock.machine(0, null);
    const { promise: crashed, resolve } = Promise.withResolvers<void>();
    disk.options.fault = ({ number }) =>
      number === crashAt ? (clock.after(2, resolve), 'crash') : undefined;
    const life = openOnFiles(world, tinyFiles, processClock).then((store) =>
      write(store, random, ledger, 20),
    );
    await wait(Promise.race([crashAt < 0 ? life : life.catch(() => {}).then(() => crashed), crashed]));
    if (crashAt < 0) operations = disk.calls;
    processClock.halt();
    delete disk.options.fault;
    if (crashAt % 4 === 0) disk.processLoss();
    else disk.powerLoss();
    await world.sleep(10);
    const store = await wait(openOnFiles(world));
    const lost = [...ledger].filter(([key, values]) => !values.includes(valueOf(store, key)));
    await wait(store.maintenance.defragment());
    await world.sleep(100);
    expect({ crashAt, lost, problems: engineProblems(store, disk, DIR) }).toEqual({
      crashAt,
      lost: [],
      problems: [],
    });
    await wait(store.stop());
  }
  expect(operations).toBeGreaterThan(120);
});

test('no rows, files or live bytes are left after deletion, compaction and collection', async () => {
  const world = makeWorld(5);
  const { random, disk, wait, sleep } = world;
  const store = await wait(openOnFiles(world));
  const { storage } = store.keyspace.state;
  for (let round = 0; round < 3; round++) {
    const keys = Array.from({ length: 400 }, (_, i) => `key ${round}.${i}`.padEnd(i % 50 === 0 ? 300 : 0));
    await wait(
      Promise.all(keys.map(async (key) => store.kv.put(putRequest(key, 'v'.repeat(random.below(900)))))),
    );
    expect(storage.records).toBeGreaterThan(400);
    for (const key of keys) await wait(remove(store, key));
    await wait(compact(store));
    await sleep(30_000);
    await wait(store.maintenance.defragment());
    expect(engineProblems(store, disk, DIR)).toEqual([]);
    // The segment that is being written stays, and one that is not worth rewriting.
    expect(storage.records).toBeLessThan(20);
    expect(storage.keys.size).toBeLessThan(20);
    expect([...storage.neededFiles().values()].reduce((a, b) => a + b, 0)).toBeLessThan(4_000);
    expect(disk.sizesIn(DIR).size).toBeLessThanOrEqual(3);
    // Mostly the checkpoint, with a page or two of each table.
    expect(disk.usedBytes).toBeLessThan(150_000);
  }
  await wait(store.stop());
});

test.each([
  ['the oldest keys', (i: number, count: number) => i < count / 2],
  ['half of the keys, all over the files,', (i: number) => i % 2 === 0],
  ['two of three keys', (i: number) => i % 3 > 0],
  ['all keys', () => true],
])('a full disk refuses puts, and has space again by itself when %s are deleted', async (_, isDeleted) => {
  const world = makeWorld(6);
  const { disk, wait, sleep } = world;
  disk.options.capacityBytes = 2_000_000;
  const sizes = { ...tinyFiles, fileBytes: 131_072, stepBytes: 131_072, checkpointMinBytes: 131_072 };
  const store = await wait(openOnFiles(world, { ...sizes, reserveBytes: 32_768, reserveFileBytes: 32_768 }));
  let keys: string[] = [];
  let written = 0;
  const valueFor = (key: string): string => key.padEnd(4_000);
  for (let round = 0; round < 3; round++) {
    const before = keys.length;
    const fill = async (): Promise<never> => {
      for (let key; ; keys.push(key))
        await store.kv.put(putRequest((key = `key ${written++}`), valueFor(key)));
    };
    await expect(wait(fill())).rejects.toThrow(errNoSpace().message);
    expect(disk.usedBytes).toBeGreaterThan(1_400_000);
    // Up to a third of a log stays garbage.
    expect(keys.length - before).toBeGreaterThan(keys.length / 8);
    for (const key of keys.filter((_, i) => isDeleted(i, keys.length))) await wait(remove(store, key));
    keys = keys.filter((_, i) => !isDeleted(i, keys.length));
    await wait(compact(store));
    await sleep(60_000);
    expect({ round, alarms: store.raisedAlarms }).toEqual({ round, alarms: [] });
    expect(keys.filter((key) => valueOf(store, key) !== valueFor(key))).toEqual([]);
  }
  await wait(store.stop());
});

test('a disk that is full of small keys has space again when most of them are deleted', async () => {
  const world = makeWorld(7);
  const { disk, wait, sleep } = world;
  disk.options.capacityBytes = 2_000_000;
  const store = await wait(
    openOnFiles(world, { ...tinyFiles, fileBytes: 131_072, checkpointMinBytes: 131_072 }),
  );
  let count = 0;
  const fill = async (): Promise<never> => {
    for (; ; count++) await store.kv.put(putRequest(`key ${count}`, 'v'.repeat(100)));
  };
  await expect(wait(fill())).rejects.toThrow(errNoSpace().message);
  expect(count).toBeGreaterThan(1_000);
  // Their rows make the checkpoint larger than all values together.
  for (let i = 0; i < count; i++) if (i % 10 > 0) await wait(remove(store, `key ${i}`));
  await wait(compact(store));
  await sleep(60_000);
  expect(store.raisedAlarms).toEqual([]);
  await wait(store.stop());
});
