/** A disk that the journal itself fills: it keeps room for the next snapshot, and recovers by it. */
import { expect, test } from '@jest/globals';
import { buildSnapshot } from './build-snapshot.ts';
import type { JournalOptions } from './journal.ts';
import { replay } from './replay.ts';
import { entry, makeWorld, settle } from './testing.ts';
import type { JournalWorld } from './testing.ts';
import type { Journal, JournaledState } from './types.ts';

/** Entries `+TEXT` add a value, and the entry `clear` removes all, as deletions and a compaction do. */
class SetMachine implements JournaledState {
  list: string[] = [];
  async loadSnapshot(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    for await (const chunk of chunks) this.list.push(Buffer.from(chunk).toString('latin1'));
  }
  applyEntryInSteps(bytes: Uint8Array): Iterable<void> {
    const text = Buffer.from(bytes).toString('latin1');
    if (text === 'clear') this.list = [];
    else this.list.push(text);
    return [];
  }
  *encodeSnapshot(): Iterable<Uint8Array> {
    for (const text of this.list) yield entry(text);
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

async function openWithEstimate(world: JournalWorld, more: Partial<JournalOptions> = {}): Promise<OpenStore> {
  const state = new SetMachine();
  const { journal } = await world.open({
    estimateSnapshotBytes: () => state.list.reduce((sum, text) => sum + text.length + 16, 100),
    makeSnapshot: async (job, signal) =>
      void (await buildSnapshot(world.host, job, new SetMachine(), signal)),
    ...more,
  });
  const append = async (text: string): Promise<void> => {
    await journal.append([entry(text)]);
    state.applyEntryInSteps(entry(text));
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
  const world = makeWorld(1, { capacityBytes: 300_000 });
  const store = await openWithEstimate(world, { log: log as never });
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

test('a failed snapshot leaves no file behind', async () => {
  const world = makeWorld(2, { capacityBytes: 70_000 });
  const { journal } = await world.open();
  while (world.disk.usedBytes < 50_000) {
    await journal.append([entry('.'.repeat(500))]);
    await settle();
  }
  await expect(journal.snapshot()).rejects.toMatchObject({ code: 'ENOSPC' });
  expect((await world.disk.list('d')).filter((name) => name.endsWith('.tmp'))).toEqual([]);
  await journal.close();
});

test('the reserve makes room for a snapshot when something else has filled the disk', async () => {
  const world = makeWorld(3);
  const store = await openWithEstimate(world, { sizes: { reserveFileBytes: 40_000 } });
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

test('a start on a full disk gives back space that was allocated ahead', async () => {
  const world = makeWorld(4);
  const first = await openWithEstimate(world, { sizes: { stepBytes: 65_536 } });
  for (let i = 0; i < 100; i++) await first.add('.'.repeat(500));
  await first.clear();
  await first.journal.close();
  world.disk.options.capacityBytes = world.disk.usedBytes;
  const second = await openWithEstimate(world, { sizes: { stepBytes: 65_536 } });
  expect(world.disk.usedBytes).toBeLessThan(world.disk.options.capacityBytes - 20_000);
  await second.add('again');
  await pass(world);
  expect(second.journal.low).toBe(false);
  await second.journal.close();
});
