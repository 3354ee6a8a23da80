import { expect, test } from '@jest/globals';
import { silent } from '../host/log.ts';
import { MemoryDisk } from '../testing/memory-disk.ts';
import { MemoryNames } from '../testing/memory-names.ts';
import { MemoryNet } from '../testing/memory-net.ts';
import { SimClock } from '../testing/sim-clock.ts';
import { SimRandom } from '../testing/sim-random.ts';
import { ForeignRevisionError } from '../kv/txn/local-kv.ts';
import { openStore } from './open-store.ts';
import type { Store } from './store.ts';
import { plainMembers, plainStoreOptions } from '../testing/store-options.ts';

async function open(): Promise<{ clock: SimClock; store: Store }> {
  const clock = new SimClock();
  const random = new SimRandom(1);
  const wait = (): Promise<void> => new Promise((resolve) => void clock.after(5, resolve));
  const disk = new MemoryDisk({ random, delay: wait });
  const members = plainMembers(2);
  const net = new MemoryNet({ clock, random }).machine('r0');
  const store = await clock.wait(
    openStore(
      { clock, random, disk, net, names: new MemoryNames() },
      {
        dataDir: 'data',
        clusterId: 1n,
        self: members[0]!,
        members,
        sequentialRevisions: false,
        ...plainStoreOptions,
      },
      silent,
    ),
    10_000,
  );
  return { clock, store };
}

/** Reads at a foreign revision. Resolves when the read may be answered. */
function readAt(store: Store, revision: number): Promise<void> {
  try {
    store.kv.range({
      range: { start: 'a' },
      limit: 0,
      revision,
      sortOrder: 0,
      sortTarget: 0,
      serializable: false,
      keysOnly: false,
      countOnly: false,
      minModRevision: 0,
      maxModRevision: 0,
      minCreateRevision: 0,
      maxCreateRevision: 0,
    });
  } catch (error) {
    if (error instanceof ForeignRevisionError) return error.answerAfter;
    throw error;
  }
  throw new Error('answered');
}

test('every client with a foreign revision waits until the visible revision is higher', async () => {
  const { clock, store } = await open();
  const foreign = 1_000 * 512 + 2;
  const first = readAt(store, foreign);
  const second = readAt(store, foreign);
  await clock.wait(second, 10_000);
  expect(store.keyspace.visibleRevision).toBeGreaterThan(foreign);
  await clock.wait(first, 10_000);
  await clock.wait(store.stop(), 10_000);
});

test('a revision of an earlier incarnation is answered once the new one has a visible revision', async () => {
  const { clock, store } = await open();
  clock.wait(store.becomeReady(false), 10_000).catch(() => undefined);
  await clock.run(100);
  const known = store.keyspace.visibleRevision + 50 * 512 + 2;
  const moved = store.reincarnate();
  await clock.run(2);
  expect(store.keyspace.visibleRevision).toBeLessThan(known);
  expect(store.replica.revisions.floor).toBeGreaterThan(known);
  const seen: number[] = [];
  const stream = store.watch.open({
    bufferedBytes: 0,
    onDrain: () => undefined,
    end: () => undefined,
    send: (message) => {
      if (message.type === 'canceled') seen.push(message.compactRevision, store.keyspace.visibleRevision);
    },
  });
  stream.create({
    range: { start: 'a' },
    startRevision: known + 1,
    progressNotify: false,
    noPut: false,
    noDelete: false,
    prevKv: false,
    watchId: 0n,
    fragment: false,
  });
  await clock.wait(readAt(store, known), 10_000);
  expect(store.keyspace.visibleRevision).toBeGreaterThan(known);
  await clock.wait(moved, 10_000);
  expect(seen).toHaveLength(2);
  for (const revision of seen) expect(revision).toBeGreaterThan(known);
  await clock.wait(store.stop(), 10_000);
});

test('a watch from a revision that no known member has issued is canceled and does not wait', async () => {
  const { clock, store } = await open();
  clock.wait(store.becomeReady(false), 10_000).catch(() => undefined);
  await clock.run(100);
  const canceled: [compactRevision: number, reason: string][] = [];
  const stream = store.watch.open({
    bufferedBytes: 0,
    onDrain: () => undefined,
    end: () => undefined,
    send: (message) => {
      if (message.type === 'canceled') canceled.push([message.compactRevision, message.reason]);
    },
  });
  const watchFrom = async (startRevision: number): Promise<void> => {
    stream.create({
      range: { start: 'a' },
      startRevision,
      progressNotify: false,
      noPut: false,
      noDelete: false,
      prevKv: false,
      watchId: 0n,
      fragment: false,
    });
    await clock.run(100);
  };
  await watchFrom(store.keyspace.visibleRevision + 1);
  expect(canceled).toEqual([]);
  // Slot 9 belongs to a member that has joined while this replica was cut off.
  const unknown = 5_000 * 512 + 9 * 2;
  await watchFrom(unknown);
  expect(canceled).toEqual([[store.keyspace.visibleRevision, '']]);
  expect(store.keyspace.visibleRevision).toBeGreaterThan(unknown);
  const before = store.keyspace.visibleRevision;
  await watchFrom(2 ** 52 + 2);
  expect(canceled[1]).toEqual([0, expect.stringContaining('higher than any that a member can have issued')]);
  expect(store.keyspace.visibleRevision).toBe(before);
  await clock.wait(store.stop(), 10_000);
});

test('a foreign revision does not complete a large transaction in one turn', async () => {
  const { clock, store } = await open();
  clock.wait(store.becomeReady(false), 10_000).catch(() => undefined);
  await clock.run(100);
  const writes = Array.from({ length: 5_000 }, (_, i) => ({
    space: 0 as const,
    key: `k${i}`,
    value: new Uint8Array(1),
    lease: 0n,
  }));
  // Each reading of the clock takes a millisecond, so that the transaction needs several time slices.
  const now = clock.monotonicMs.bind(clock);
  let readings = 0;
  clock.monotonicMs = () => now() + readings++;
  const steps = store.replica.commit(writes);
  const pending = (): boolean => store.replica.writeQueue.closed !== null;
  expect(pending()).toBe(true);
  const foreign = store.keyspace.appliedRevision + 1_000 * 512 + 2;
  const read = readAt(store, foreign);
  const canceled: number[] = [];
  const stream = store.watch.open({
    bufferedBytes: 0,
    onDrain: () => undefined,
    end: () => undefined,
    send: (message) => {
      if (message.type === 'canceled') canceled.push(message.compactRevision);
    },
  });
  stream.create({
    range: { start: 'a' },
    startRevision: foreign,
    progressNotify: false,
    noPut: false,
    noDelete: false,
    prevKv: false,
    watchId: 0n,
    fragment: false,
  });
  void store.alarms.activate({ memberId: 1n, type: 'NOSPACE' });
  expect(pending()).toBe(true);
  await clock.wait(Promise.all([steps.durable, read]), 10_000);
  await clock.run(100);
  expect(store.keyspace.visibleRevision).toBeGreaterThan(foreign);
  expect(canceled).toHaveLength(1);
  expect(canceled[0]).toBeGreaterThan(foreign);
  expect(store.alarms.list()).toHaveLength(1);
  await clock.wait(store.stop(), 10_000);
});
