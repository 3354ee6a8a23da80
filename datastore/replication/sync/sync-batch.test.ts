/**
 * A sync batch is applied in steps, with the same result as if it were applied at once: completely or not at
 * all.
 */
import { describe, expect, jest, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { captureReplica, loadReplica } from '../testing.ts';
import { LwwSink } from '../../testing/lww-sink.ts';
import { ManualClock } from '../../testing/manual-clock.ts';
import { MemoryJournal } from '../../testing/memory-journal.ts';
import { answerOf, pull } from '../../testing/pulling.ts';
import { decodeFrame, type Frame } from '../log/frame.ts';
import type { Logs } from '../log/logs.ts';
import { Replica } from '../replica.ts';
import type { Write } from '../types.ts';

const layout = {
  segmentRecords: 8,
  segmentBytes: 1_000,
  groupSegments: 3,
  pieceRecords: 8,
  pieceBytes: 1_000,
};
const put = (key: string, value: string): Write => ({
  space: 0,
  key,
  value: new Uint8Array(Buffer.from(value)),
  lease: 0n,
});
const del = (key: string): Write => ({ space: 0, key, value: null, lease: 0n });

interface Made {
  replica: Replica;
  sink: LwwSink;
  clock: ManualClock;
  journal: MemoryJournal;
  failures: unknown[];
}

function make(slot: number, entries: readonly Uint8Array[] = [], segmentBytes = layout.segmentBytes): Made {
  const clock = new ManualClock();
  clock.lookMs = 2;
  const sink = new LwwSink(true);
  const journal = new MemoryJournal();
  journal.durable.push(...entries);
  const failures: unknown[] = [];
  const replica = new Replica({
    clock,
    sink,
    layout: { ...layout, segmentBytes },
    onFatal: (error) => failures.push(error),
  });
  replica.onNote('other', () => {});
  for (const entry of entries) replica.recovery.replay(entry);
  if (!replica.initialised) void replica.initialise({ slot, incarnation: 500 + slot, striding: true });
  replica.start(journal);
  return { replica, sink, clock, journal, failures };
}

async function fill({ replica, clock }: Made, from: number, to: number): Promise<void> {
  for (let i = from; i < to; i++) {
    replica.commit(
      i % 7 === 6
        ? [del(`k${(i * 5) % 40}`)]
        : [
            put(`k${(i * 11) % 40}`, `${replica.revisions.slot}:${i}`),
            put(`own${replica.revisions.slot}`, `${i}`),
          ],
    );
    if (i % 3 === 0) await clock.settle();
  }
  await clock.settle();
}

const pieces = (from: Made, to: Made, pieceBytes: number, piece?: () => void): Promise<Frame[]> =>
  answerOf(from, to.replica.durable.vector, pieceBytes, piece === undefined ? {} : { piece });
const settle = (from: Made, to: Made): Promise<string> => pull(to, from, 400);

/** A replica whose two logs depend on each other, and have been garbage collected many times. */
async function donor(): Promise<Made> {
  const [x, y] = [make(0), make(1)];
  for (let round = 0; round < 4; round++) {
    await fill(x, round * 50, round * 50 + 50);
    await settle(x, y);
    await fill(y, round * 50, round * 50 + 50);
    await settle(y, x);
  }
  return x;
}

describe('a response that another peer continues', () => {
  /** `owner` has moved the record of `kept` to the end of its log, which `behind` does not know yet. */
  async function cutOff() {
    const [owner, behind, joiner] = [make(0), make(1), make(2)];
    const write = async (key: string): Promise<void> => {
      owner.replica.commit([put(key, 'value')]);
      await owner.clock.settle();
    };
    await write('kept');
    for (let i = 0; i < 40; i++) await write(`k${i}`);
    await settle(owner, behind);
    const pushed: Frame[] = [];
    owner.replica.outbox.onFrame(({ bytes }) => pushed.push(decodeFrame(bytes)));
    for (let i = 0; i < 200; i++) await write(`k${i % 7}`);
    const first = (await pieces(owner, joiner, 200))[0]!;
    const continueWith = async (peer: Made, piece = first): Promise<string> => {
      const received = piece.updates.map(
        ({ log, toClock }) => [log, { clock: toClock - 1, lamport: 0 }] as const,
      );
      const rest = await answerOf(peer, new Map(received), 200);
      const result = joiner.replica.sync.applyResponse([piece, ...rest], false, 1);
      await joiner.clock.settle();
      return result;
    };
    return { owner, behind, joiner, first, pushed, continueWith };
  }

  test('does not lose a record that the first peer had moved', async () => {
    const { owner, behind, joiner, continueWith } = await cutOff();
    await continueWith(behind);
    await settle(owner, joiner);
    expect(joiner.sink.state()).toBe(owner.sink.state());
  });

  test('is applied if that peer holds as much as the first', async () => {
    const { owner, behind, joiner, continueWith } = await cutOff();
    await settle(owner, behind);
    expect(await continueWith(behind)).toBe('applied');
    expect(joiner.sink.state()).toBe(owner.sink.state());
  });

  test('loses no record if a peer of an earlier release has crashed in between', async () => {
    const { owner, behind, joiner, pushed, continueWith } = await cutOff();
    const disk = [...behind.journal.durable];
    // A peer passes on the records of others before they are durable.
    behind.journal.held = true;
    for (const frame of pushed) behind.replica.sync.applyFrame(frame);
    const response = behind.replica.sync.createResponse(new Map(), 200);
    const piece = { ...decodeFrame((await response.next())!), dependencies: new Map() };
    await continueWith(make(1, disk), piece);
    await settle(owner, joiner);
    expect(joiner.sink.state()).toBe(owner.sink.state());
  });

  test('is refused if the first peer runs an earlier release, which does not say what it holds', async () => {
    const { owner, behind, first, continueWith } = await cutOff();
    const piece = { ...first, dependencies: new Map() };
    expect(await continueWith(behind, piece)).toBe('waiting');
    expect(await continueWith(owner, piece)).toBe('waiting');
  });
});

describe('a sync batch', () => {
  test('is dropped if its sender is removed while it is written to the journal', async () => {
    const [sender, b] = [make(0), make(1)];
    await fill(sender, 0, 50);
    await b.clock.settle();
    b.journal.held = true;
    const done = b.replica.sync.applyResponse(await pieces(sender, b, 300));
    await b.clock.settle();
    // From this report the other members conclude where the removed log ends (protocol rule 12).
    let reported: number | undefined;
    const held = (): number => b.replica.sync.report().held.get(sender.replica.log)?.clock ?? 0;
    b.replica.sync.onReportChange(() => (reported ??= held()));
    b.replica.setMembers([{ slot: 1, log: b.replica.log }], 1, [sender.replica.log]);
    b.journal.held = false;
    b.journal.release();
    await b.clock.settle();
    expect([reported, held(), await done]).toEqual([0, 0, 'waiting']);
  });

  test('has the same result as a single frame while the donor continues to write', async () => {
    const a = await donor();
    const [stepped, whole] = [make(2), make(3)];
    let n = 1_000;
    const batch = await pieces(a, stepped, 200, () => void a.replica.commit([put(`k${n % 40}`, `${n++}`)]));
    expect(batch.length).toBeGreaterThan(20);
    await a.clock.settle();
    const result = stepped.replica.sync.applyResponse(batch);
    await stepped.clock.settle();
    expect(await result).toBe('applied');
    // The last writes came after the end of the response.
    await settle(a, stepped);
    // A piece also ends with its time slice.
    a.clock.lookMs = 0;
    const all = await pieces(a, whole, 1e9);
    expect(all.length).toBe(1);
    expect(whole.replica.sync.applyFrame(all[0]!)).toBe('applied');
    await whole.clock.settle();
    expect(stepped.sink.state()).toBe(whole.sink.state());
    expect(stepped.sink.physical).toBe(whole.sink.physical);
    for (const [log, digest] of whole.replica.durable.digests)
      if (log !== whole.replica.log) expect(stepped.replica.durable.digests.get(log)).toBe(digest);
    expect(stepped.failures).toEqual([]);
  });

  test('is invisible until it is complete, and a crash leaves all or nothing of it', async () => {
    const a = make(0);
    await fill(a, 0, 200);
    const b = make(1);
    b.replica.commit([put('mine', '1')]);
    await b.clock.settle();
    // Each step takes a turn.
    b.clock.lookMs = limits.slice_ms;
    const before = {
      visible: b.sink.visible,
      state: b.sink.state(),
      vector: b.replica.durable.vector,
      entries: b.journal.durable.length,
    };
    const done = b.replica.sync.applyResponse(await pieces(a, b, 300));
    let half = 0;
    for (let i = 0; i < 5_000; i++) {
      await b.clock.turns(1);
      if (b.replica.writeQueue.closed === null) {
        if (half > 0) break;
        expect([b.sink.state(), b.replica.durable.vector]).toEqual([before.state, before.vector]);
        continue;
      }
      half++;
      // Notes of other modules are still written, and become durable.
      void b.replica.note('other', new Uint8Array(1));
      expect(b.sink.visible).toBe(before.visible);
      expect(b.replica.durable.vector).toEqual(before.vector);
      expect(b.replica.sync.applyFrame(decodeFrame(a.replica.sync.reportFrame()))).toBe('waiting');
    }
    expect(half).toBeGreaterThan(5);
    await b.clock.settle();
    expect(await done).toBe('applied');
    expect(b.sink.state()).toBe([...a.sink.state().split('\n'), 'mine=1'].sort().join('\n'));
    let all = false;
    for (let entries = before.entries; entries <= b.journal.durable.length; entries++) {
      const again = make(1, b.journal.durable.slice(0, entries));
      expect([before.state, b.sink.state()]).toContain(again.sink.state());
      if (entries === b.journal.durable.length) expect(again.sink.state()).toBe(b.sink.state());
      else all ||= again.sink.state() === b.sink.state();
      if (all) expect(again.sink.state()).toBe(b.sink.state());
      // The replica can continue from there and apply the batch.
      await settle(a, again);
      expect(again.sink.state()).toBe(b.sink.state());
    }
  });

  test('is complete after a restart from a checkpoint that was made between its parts', async () => {
    const a = make(0);
    await fill(a, 0, 200);
    const b = make(1);
    b.replica.commit([put('mine', '1')]);
    await b.clock.settle();
    const first = b.journal.durable.length;
    expect(await settle(a, b)).toBe('applied');
    for (let at = first; at < b.journal.durable.length; at++) {
      const earlySink = new LwwSink();
      const early = new Replica({ clock: new ManualClock(), sink: earlySink, layout });
      early.onNote('other', () => {});
      for (const entry of b.journal.durable.slice(0, at)) early.recovery.replay(entry);
      const sink = new LwwSink();
      const late = new Replica({ clock: new ManualClock(), sink, layout });
      loadReplica(late, sink, captureReplica(early, earlySink));
      for (const entry of b.journal.durable.slice(at)) late.recovery.replay(entry);
      expect(sink.state()).toBe(b.sink.state());
    }
  });

  test('is completed at once by a write here, which then supersedes what it contains', async () => {
    const a = make(0);
    await fill(a, 0, 100);
    const b = make(1);
    await b.clock.settle();
    const done = b.replica.sync.applyResponse(await pieces(a, b, 300));
    while (b.replica.writeQueue.closed === null) await b.clock.turns(1);
    const { durable } = b.replica.commit([put('own0', 'mine')]);
    expect(b.replica.writeQueue.closed).toBeNull();
    await b.clock.settle();
    await durable;
    expect(await done).toBe('applied');
    expect(b.sink.get('own0')).toBe('mine');
    const again = make(1, b.journal.durable);
    expect(again.sink.trace).toEqual(b.sink.trace);
  });

  test('is applied even if clients write without a pause', async () => {
    const a = make(0);
    await fill(a, 0, 100);
    const b = make(1);
    await b.clock.settle();
    let writes = 0;
    let over = false;
    // Like the transaction engine. What is applied during one journal write starts the next at once.
    const writer = async (): Promise<void> => {
      while (!over) {
        for (let batch = b.replica.writeQueue.closed; batch !== null; batch = b.replica.writeQueue.closed)
          await batch;
        writes++;
        await b.replica.commit([put(`mine${writes % 5}`, `${writes}`)]).durable;
      }
    };
    const writers = [
      writer(),
      Promise.resolve()
        .then(() => b.clock.turns(1))
        .then(writer),
    ];
    let result = '';
    void b.replica.sync.applyResponse(await pieces(a, b, 300)).then((outcome) => (result = outcome));
    for (let i = 0; i < 2_000 && result === ''; i++) await b.clock.turns(1);
    expect(result).toBe('applied');
    const during = writes;
    for (let i = 0; i < 50; i++) await b.clock.turns(1);
    expect(writes).toBeGreaterThan(during);
    over = true;
    await b.clock.settle();
    await Promise.all(writers);
    expect(b.sink.get('own0')).toBe(a.sink.get('own0'));
    expect(b.failures).toEqual([]);
  });

  test('that is much smaller than a segment is applied at once, without making writes wait', async () => {
    for (const [segmentBytes, small] of [
      [100_000, true],
      [1_000, false],
    ] as const) {
      const a = make(0);
      await fill(a, 0, 5);
      const b = make(1, [], segmentBytes);
      b.journal.held = true;
      b.replica.commit([put('mine', '1')]);
      await b.clock.settle();
      const before = b.sink.visible;
      const done = b.replica.sync.applyResponse(await pieces(a, b, 300));
      await b.clock.settle();
      // The write of this replica is not durable yet.
      expect(b.replica.writeQueue.closed).toBeNull();
      expect(b.sink.get('own0') === a.sink.get('own0')).toBe(small);
      expect(b.sink.visible).toBe(before);
      b.journal.held = false;
      b.journal.release();
      await b.clock.settle();
      expect(await done).toBe('applied');
      expect(b.sink.state()).toBe([...a.sink.state().split('\n'), 'mine=1'].sort().join('\n'));
      const again = make(1, b.journal.durable, segmentBytes);
      expect(again.sink.trace).toEqual(b.sink.trace);
    }
  });

  test('that deletes many records is not small', async () => {
    const a = make(0, [], 100_000);
    const b = make(1, [], 100_000);
    for (let i = 0; i < 100; i++) a.replica.commit([put(`k${i}`, 'x')]);
    await a.clock.settle();
    expect(await settle(a, b)).toBe('applied');
    for (const other of [a, b])
      other.replica.setMembers(
        [a, b].map(({ replica }) => ({ slot: replica.revisions.slot, log: replica.log })),
      );
    a.replica.sync.learnReport(b.replica.sync.report());
    // One record overwrites everything, so whole segments are deleted and the update is short.
    for (let round = 0; round < 3; round++) {
      a.replica.commit(Array.from({ length: 100 }, (_, i) => put(`k${i}`, 'y')));
      await a.clock.settle();
    }
    const batch = await pieces(a, b, 1e9);
    expect(
      batch.reduce(
        (bytes, { updates }) => bytes + updates.reduce((sum, { update }) => sum + update.length, 0),
        0,
      ),
    ).toBeLessThan(100_000 / 16);
    const done = b.replica.sync.applyResponse(batch);
    let steps = 0;
    for (let i = 0; i < 1_000; i++) {
      await b.clock.turns(1);
      if (b.replica.writeQueue.closed !== null) steps++;
    }
    expect(await done).toBe('applied');
    expect(steps).toBeGreaterThan(0);
    expect(b.sink.state()).toBe(a.sink.state());
  });

  test('does not make writes wait for a full disk', async () => {
    const a = make(0);
    await fill(a, 0, 100);
    const b = make(1);
    await b.clock.settle();
    b.journal.held = true;
    b.replica.commit([put('mine', '1')]);
    await b.clock.turns(1);
    const done = b.replica.sync.applyResponse(await pieces(a, b, 300));
    b.journal.release(1);
    for (let i = 0; i < 100 && b.replica.writeQueue.closed === null; i++) {
      await b.clock.turns(1);
      // The parts must become durable first. Then the batch waits for this write.
      b.replica.commit([put('mine', `${i}`)]);
      if (b.replica.writeQueue.closed === null) b.journal.release();
    }
    const waiting = b.replica.writeQueue.closed;
    expect(waiting).not.toBeNull();
    let resumed = false;
    void waiting!.then(() => (resumed = true));
    b.journal.full = true;
    b.journal.release();
    await b.clock.turns(3);
    expect(b.replica.writable).toBe(false);
    expect([resumed, b.replica.writeQueue.closed]).toEqual([true, null]);
    b.journal.held = b.journal.full = false;
    b.clock.advance(1_000);
    await b.clock.settle();
    expect(await done).toBe('applied');
    expect(b.failures).toEqual([]);
  });

  test('lets clients write after a few group commits if the replica never stops writing', async () => {
    const a = make(0);
    await fill(a, 0, 100);
    const b = make(1);
    await b.clock.settle();
    // Like the expiry of leases, which does not wait for sync batches.
    let over = false;
    const done = b.replica.sync.applyResponse(await pieces(a, b, 300)).then((outcome) => {
      over = true;
      return outcome;
    });
    let longest = 0;
    let appends = 0;
    let waiting: Promise<void> | null = null;
    for (let i = 0; i < 400 && !over; i++) {
      if (i < 300) b.replica.commit([put('lease', `${i}`)]);
      // A group commit ends only when the next write is waiting, so the replica is never idle.
      b.journal.held = i < 300;
      b.journal.release();
      await b.clock.turns(1);
      const pending = i < 300 ? b.replica.writeQueue.closed : null;
      if (pending === null || pending !== waiting) appends = b.journal.appends;
      else longest = Math.max(longest, b.journal.appends - appends);
      waiting = pending;
    }
    await b.clock.settle();
    expect(await done).toBe('applied');
    expect(longest).toBeGreaterThan(0);
    expect(longest).toBeLessThanOrEqual(4);
    expect(b.sink.get('own0')).toBe(a.sink.get('own0'));
  });
});

test('a piece with many updates, as a salvage makes it, is checked in several turns', async () => {
  const [from, to] = [await donor(), make(2)];
  const all = await pieces(from, to, 100);
  const updates = all.flatMap((piece) => piece.updates);
  const inspect = jest.spyOn(to.replica.logs as Logs, 'inspect');
  let checkedInFirstTurn = 0;
  inspect.mockImplementationOnce(() => to.clock.soon(() => (checkedInFirstTurn = inspect.mock.calls.length)));
  const result = to.replica.sync.applyResponse([{ ...all.at(-1)!, updates }]);
  await to.clock.settle();
  expect(await result).toBe('applied');
  expect(checkedInFirstTurn).toBeLessThan(updates.length);
});
