import { expect, jest, test } from '@jest/globals';
import { GossipCluster } from '../../testing/gossip-cluster.ts';
import { LwwSink } from '../../testing/lww-sink.ts';
import { ManualClock } from '../../testing/manual-clock.ts';
import { MemoryJournal } from '../../testing/memory-journal.ts';
import { smallReplicas } from '../../testing/small-replica.ts';
import { limits } from '../../base/limits.ts';
import { Replica } from '../replica.ts';
import type { Write } from '../types.ts';

const layout = {
  segmentRecords: 4,
  segmentBytes: 1_000,
  groupSegments: 3,
  pieceRecords: 4,
  pieceBytes: 1_000,
  recordWrites: 3,
  recordBytes: 200,
};

const put = (key: string, value: string): Write => ({
  space: 0,
  key,
  value: new Uint8Array(Buffer.from(value)),
  lease: 0n,
});
const del = (key: string): Write => ({ space: 0, key, value: null, lease: 0n });

function open(striding: boolean, entries: readonly Uint8Array[] = []) {
  const clock = new ManualClock();
  const sink = new LwwSink(true);
  const journal = new MemoryJournal();
  journal.durable.push(...entries);
  const replica = new Replica({
    clock,
    sink,
    layout,
    onFatal: (error) => {
      throw error;
    },
  });
  replica.onNote('note', () => {});
  for (const entry of entries) replica.recovery.replay(entry);
  if (!replica.initialised) void replica.initialise({ slot: 1, incarnation: 7, striding });
  replica.start(journal);
  return { clock, sink, journal, replica };
}

const keys = Array.from({ length: 40 }, (_, i) => `k${i}`);

for (const striding of [true, false]) {
  const counting = striding ? 'in strides' : 'by 1';

  test(`a large transaction has one revision and takes effect as a whole, counting ${counting}`, async () => {
    const a = open(striding);
    a.replica.commit([put('other', '1')]);
    await a.clock.settle();
    const before = { revision: a.sink.visible, entries: a.journal.durable.length, state: a.sink.state() };
    const next = a.replica.nextRevision;
    const { revision, durable } = a.replica.commit(keys.map((key) => put(key, 'v'.repeat(20))));
    expect(revision).toBe(next);
    while (a.replica.writeQueue.closed !== null) {
      // Nothing of it is visible, even if something else is written meanwhile.
      void a.replica.note('note', new Uint8Array(1));
      expect(a.sink.visible).toBe(before.revision);
      await a.clock.turns(1);
    }
    await a.clock.settle();
    await durable;
    expect([a.sink.visible, a.replica.currentRevision]).toEqual([next, next]);
    const records = a.sink.trace!.filter((line) => line.startsWith('integrate') && line.endsWith(` ${next}`));
    expect(records.length).toBeGreaterThan(10);

    // A crash leaves all or nothing: the entries of one append are in the journal together.
    const again = open(striding, a.journal.durable);
    expect([again.sink.trace, again.sink.state()]).toEqual([a.sink.trace, a.sink.state()]);
    expect(open(striding, a.journal.durable.slice(0, before.entries)).sink.state()).toBe(before.state);

    // The next transaction follows it, and its deletion leaves no key.
    await again.clock.settle();
    again.replica.commit(keys.map(del));
    await again.clock.settle();
    expect(again.sink.state()).toBe('other=1');
    expect(again.sink.visible).toBeGreaterThan(next);
  });
}

test('a large transaction is appended to the journal at once', async () => {
  const a = open(true);
  await a.clock.settle();
  const appends: number[] = [];
  const append = a.journal.append.bind(a.journal);
  a.journal.append = (entries) => {
    appends.push(entries.length);
    return append(entries);
  };
  a.replica.commit(keys.map((key) => put(key, 'v')));
  await a.clock.settle();
  expect(appends[0]).toBe(Math.ceil(keys.length / layout.recordWrites));
});

test('a write that does not wait for a large transaction completes it', async () => {
  const a = open(true);
  a.replica.commit([put('k0', 'old')]);
  const large = a.replica.commitLarge(
    keys.map((key) => put(key, 'v')),
    keys.map((key) => put(`local-${key}`, 'v')),
  );
  a.replica.commit([put('k0', 'new')]);
  expect(a.replica.writeQueue.closed).toBeNull();
  await a.clock.settle();
  await large.durable;
  expect([a.sink.get('k0'), a.sink.get('k1'), a.sink.local.size]).toEqual(['new', 'v', keys.length]);
  expect(open(true, a.journal.durable).sink.trace).toEqual(a.sink.trace);
});

test('a large write of local keys gets one revision, the one that its client is told', async () => {
  const a = open(true);
  const { revision, durable } = a.replica.commitLocal(keys.map((key) => put(`local-${key}`, 'v')));
  await a.clock.settle();
  await durable;
  expect([a.replica.currentRevision, a.sink.visible]).toEqual([revision, revision]);
  const restarted = open(true, a.journal.durable);
  expect([restarted.replica.currentRevision, restarted.sink.local.size]).toEqual([revision, keys.length]);
});

test('peers get a transaction that is larger than a message, and all later writes', async () => {
  const cluster = new GossipCluster(smallReplicas, 5, 2);
  const [a, b] = (await cluster.startAll()).map(({ replica }) => replica);
  const deletions = Array.from({ length: 8_500 }, (_, i) => del(`${i}`.padStart(2_000, '0')));
  a!.put('before', '1');
  await cluster.converge();
  void a!.replica.commit(deletions);
  await cluster.clock.run(100);
  a!.put('after', '1');
  await cluster.converge();
  expect(b!.state()).toEqual({ before: '1', after: '1' });
  expect(b!.sink.physical).toBe(deletions.length + 2);
  await cluster.stop();
});

test('peers never see a part of a large transaction', async () => {
  const cluster = new GossipCluster(smallReplicas, 4, 3);
  const [a, b, c] = (await cluster.startAll()).map(({ replica }) => replica);
  const writes = Array.from({ length: limits.record_writes * 2 + 500 }, (_, i) => put(`key-${i}`, 'v'));
  const seen = new Set<number>();
  let over = false;
  const count = async (): Promise<void> => {
    while (!over) {
      const visible = b!.replica.durable.vector.get(a!.replica.log)?.clock ?? 0;
      if (b!.replica.writeQueue.closed === null && visible > 0) seen.add(Object.keys(b!.state()).length);
      await new Promise<void>((resolve) => cluster.clock.machine(0).after(1, resolve));
    }
  };
  void count();
  a!.put('before', '1');
  await cluster.converge();
  void a!.replica.commit(writes);
  a!.put('after', '1');
  await cluster.converge();
  expect(Object.keys(c!.state()).length).toBe(writes.length + 2);
  void a!.replica.commit(writes.map(({ key }) => del(key)));
  await cluster.converge();
  a!.put('last', '1');
  await cluster.converge();
  over = true;
  expect(Object.keys(b!.state()).sort()).toEqual(['after', 'before', 'last']);
  const whole = [1, 2, 3].flatMap((others) => [others, writes.length + others]);
  expect([...seen].filter((keysSeen) => !whole.includes(keysSeen))).toEqual([]);
  await cluster.stop();
});

test('a frame that arrives during a change in time slices is applied at its end', async () => {
  const cluster = new GossipCluster(smallReplicas, 6, 2, { delayMs: 1, jitterMs: 0 });
  const [a, b] = (await cluster.startAll()).map(({ replica }) => replica);
  await cluster.clock.run(3_000);
  // The first slice ends after one step, and the second never begins.
  const soon = jest.spyOn(cluster.nodes.get('m1')!.clock, 'soon').mockImplementation(() => {});
  const now = jest.spyOn(cluster.nodes.get('m1')!.clock, 'monotonicMs');
  now.mockReturnValueOnce(0).mockReturnValueOnce(limits.slice_ms);
  void b!.replica.writeQueue.apply([undefined].values());
  soon.mockRestore();
  now.mockRestore();
  a!.put('key', '1');
  await cluster.clock.run(limits.frame_wait_ms / 2);
  expect([b!.state(), cluster.stats('m1', 'm0').framesWaited]).toEqual([{}, 1]);
  b!.replica.writeQueue.finishNow();
  await cluster.clock.run(1);
  expect(b!.state()).toEqual({ key: '1' });
  await cluster.stop();
});
