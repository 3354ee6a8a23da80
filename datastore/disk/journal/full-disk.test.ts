/** A disk that the journal itself fills: it keeps room for the next checkpoint, and recovers by it. */
import { expect, test } from '@jest/globals';
import type { JournalOptions } from './journal.ts';
import { replay } from './replay.ts';
import { entry, ListMachine, makeWorld, settle, type JournalWorld } from './testing.ts';
import { DiskFullError, type CleaningJob, type Journal } from './types.ts';

/** Entries `+TEXT` add a value, and the entry `clear` removes all, as deletions and a compaction do. */
class SetMachine extends ListMachine {
  override applyEntryInSteps(bytes: Uint8Array): Iterable<void> {
    super.applyEntryInSteps(bytes);
    if (this.list.at(-1) === 'clear') this.list.length = 0;
    return [];
  }
}

interface OpenStore {
  readonly journal: Journal;
  readonly state: SetMachine;
  add(text: string): Promise<void>;
  /** Adds values until the journal refuses more. */
  fill(): Promise<number>;
  clear(): Promise<void>;
}

async function openSet(world: JournalWorld, more: Partial<JournalOptions> = {}): Promise<OpenStore> {
  const state = new SetMachine();
  const { journal } = await world.open(more, state);
  const append = async (text: string): Promise<void> => {
    await journal.append([entry(text)]);
    await settle();
  };
  return {
    journal,
    state,
    add: append,
    async fill() {
      let added = 0;
      for (; !journal.low; added++) await append(`${added}`.padEnd(500, '.'));
      return added;
    },
    clear: () => append('clear'),
  };
}

/** Lets timers fire, and what they start end. */
async function pass(world: JournalWorld): Promise<void> {
  for (let i = 0; i < 5; i++) {
    world.clock.fire();
    for (let turn = 0; turn < 40; turn++) await settle();
  }
}

test('after deletions a full disk has space again, without a restart and without a command', async () => {
  const logged: string[] = [];
  const log = {
    debug: () => {},
    info: (message: string) => void logged.push(message),
    warn: (message: string) => void logged.push(message),
    error: (message: string, fields?: object) => void logged.push(`${message} ${JSON.stringify(fields)}`),
    with: () => log,
  };
  const world = makeWorld(1, { capacityBytes: 400_000 });
  const store = await openSet(world, { log: log as never });
  expect(await store.fill()).toBeGreaterThan(150);
  expect(store.journal.shortage).toMatchObject({ path: 'd' });
  await pass(world);
  expect(store.journal.low).toBe(true);
  await store.clear();
  await pass(world);
  expect(store.journal.low).toBe(false);
  expect(store.journal.shortage).toBeNull();
  expect(await store.fill()).toBeGreaterThan(100);
  await store.journal.close();
  const about = logged.filter((line) => line.startsWith('disk'));
  expect(about).toHaveLength(3);
  expect(about[0]).toMatch(/^disk is full.*"path":"d","freeBytes":\d+,"neededBytes":\d+/);
  expect(about[1]).toBe('disk has space again');
});

test('a failed checkpoint leaves no file behind', async () => {
  const world = makeWorld(2, { capacityBytes: 70_000 });
  const { journal } = await world.open();
  while (world.disk.usedBytes < 50_000) {
    await journal.append([entry('.'.repeat(500))]);
    await settle();
  }
  await expect(journal.checkpoint()).rejects.toMatchObject({ code: 'ENOSPC' });
  expect((await world.disk.list('d')).filter((name) => name.endsWith('.tmp'))).toEqual([]);
  await journal.close();
});

test('the reserve makes room for a checkpoint when something else has filled the disk', async () => {
  const world = makeWorld(3);
  const store = await openSet(world, { sizes: { reserveFileBytes: 40_000 } });
  for (let i = 0; i < 100; i++) await store.add('.'.repeat(500));
  await pass(world);
  expect(await world.disk.list('d')).toContain('reserve');
  world.disk.options.capacityBytes = world.disk.usedBytes;
  await store.fill();
  await pass(world);
  expect(store.journal.low).toBe(true);
  await store.clear();
  await pass(world);
  expect(store.journal.low).toBe(false);
  await store.add('again');
  await store.journal.close();
  const machine = new SetMachine();
  await replay(world.host, 'd', machine);
  expect(machine.list).toEqual(['again']);
});

test('a checkpoint that has freed nothing is not repeated until there is more to free', async () => {
  const world = makeWorld(5, { capacityBytes: 300_000 });
  let nowMs = 0;
  world.clock.monotonicMs = () => nowMs;
  let checkpoints = 0;
  // A little of every file is no longer needed: too little to clean any.
  const machine = new ListMachine();
  let liveBytes = 100_000;
  Object.defineProperty(machine, 'sizes', { get: () => ({ indexBytes: 100, deletionBytes: 0, liveBytes }) });
  machine.capture = (cut) => {
    cut();
    const needed = new Map(Array.from({ length: 1_000 }, (_, file) => [file, 1]));
    return Promise.resolve({ chunks: [], needed });
  };
  const observer = { fsync() {}, commit() {}, checkpoint: () => void checkpoints++ };
  const { journal } = await world.open({ observer }, machine);
  while (!journal.low) await journal.append([entry('.'.repeat(500))]).then(settle);
  const wait = async (): Promise<number> => {
    const before = checkpoints;
    nowMs += 60_000;
    await pass(world);
    return checkpoints - before;
  };
  for (let i = 0; i < 2; i++) await wait();
  expect(await wait()).toBe(0);
  liveBytes = 50_000;
  expect(await wait()).toBe(1);
  await journal.close();
});

test('records in memory that do not fit on the disk do not take the space for deletions', async () => {
  const world = makeWorld(6, { capacityBytes: 100_000 });
  const { journal, machine } = await world.open();
  machine.memoryBytes = 200_000;
  machine.clean = () => Promise.reject(new Error('has begun to write them'));
  await expect(journal.checkpoint()).rejects.toThrow(DiskFullError);
  await journal.close();
});

test('the journal does not take the space that the cleaner has been given', async () => {
  const world = makeWorld(7, { capacityBytes: 400_000 });
  const { journal, machine } = await world.open({ sizes: { fileBytes: 32_768 } });
  Object.defineProperty(machine, 'sizes', {
    value: { indexBytes: 1_000, deletionBytes: 0, liveBytes: 1_000_000 },
  });
  const capture = machine.capture.bind(machine);
  machine.capture = async (cut) => ({ ...(await capture(cut)), chunks: [new Uint8Array(1_000)] });
  Object.assign(machine, {
    async clean({ roomBytes, createFile }: CleaningJob) {
      while (!journal.low) await journal.append([entry('.'.repeat(2_000))]).then(settle);
      const file = createFile();
      await file.append(new Uint8Array(roomBytes));
      await file.finish();
    },
  });
  await journal.checkpoint();
  expect(world.disk.usedBytes).toBeLessThan(50_000);
  await journal.close();
});

test('a start on a full disk gives back space that was allocated ahead', async () => {
  const world = makeWorld(4);
  const first = await openSet(world, { sizes: { stepBytes: 65_536 } });
  for (let i = 0; i < 100; i++) await first.add('.'.repeat(500));
  await first.clear();
  await first.journal.close();
  world.disk.options.capacityBytes = world.disk.usedBytes;
  const second = await openSet(world, { sizes: { stepBytes: 65_536 } });
  expect(world.disk.usedBytes).toBeLessThan(world.disk.options.capacityBytes - 20_000);
  await second.add('again');
  await pass(world);
  expect(second.journal.low).toBe(false);
  await second.journal.close();
});

test.each([200_000, 260_000, 330_000, 400_000, 500_000])(
  'a young store on a disk of %i bytes keeps room to copy what will be written into allocated space',
  async (capacityBytes) => {
    class Records extends ListMachine {
      override get sizes() {
        return { indexBytes: 100, deletionBytes: 0, liveBytes: 500 * this.list.length };
      }
    }
    const world = makeWorld(7, { capacityBytes });
    const state = new Records();
    const { journal } = await world.open({ sizes: { fileBytes: 1e6, stepBytes: 1e6 } }, state);
    while (!journal.low) {
      await journal.append([entry('.'.repeat(500))]);
      await settle();
    }
    expect(state.sizes.liveBytes).toBeGreaterThan(capacityBytes / 5);
    expect(capacityBytes - world.disk.usedBytes).toBeGreaterThanOrEqual(state.sizes.liveBytes);
    await journal.close();
  },
);

test('a writer that keeps up with the allocation does not get more space than was granted', async () => {
  let appended = 0;
  // Each slice of zeros takes as long as the records that fill one.
  const delay = async (kind) => {
    const end = appended + 8;
    for (let turn = 0; kind === 'datasync' && appended < end && turn < 200; turn++) await settle();
  };
  const world = makeWorld(8, { capacityBytes: 400_000, delay });
  const { journal, state, add } = await openSet(world, { sizes: { firstStepBytes: 16_384 } });
  for (; !journal.low; appended++) await add('.'.repeat(500));
  expect(400_000 - world.disk.usedBytes).toBeGreaterThan(state.sizes.indexBytes);
  await journal.close();
});
