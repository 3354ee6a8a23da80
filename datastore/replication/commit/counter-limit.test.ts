import { describe, expect, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { A, B, cluster, put, type SmallMember } from '../../testing/small-cluster.ts';
import { CounterLimit, counterLimit } from './counter-limit.ts';

const DAY_MS = 86_400_000;
const now = Date.UTC(2027, 5, 1);

class TestClock {
  wall: number;
  constructor(wallMs: number) {
    this.wall = wallMs;
  }
  wallMs = (): number => this.wall;
  monotonicMs = (): number => 0;
}

/** A limit that has begun to apply. */
function begun(clock: TestClock, heard = 1, saved: Uint8Array | null = null): CounterLimit {
  const limit = new CounterLimit(clock);
  limit.begin(heard, saved);
  return limit;
}

describe('the speed limit of the counter', () => {
  test('leaves room until 2094', () => {
    expect(counterLimit(0)).toBe(limits.counter_base);
    expect(counterLimit(Date.UTC(2093, 0))).toBeLessThan(limits.lamport_max);
    expect(counterLimit(Date.UTC(2095, 0))).toBeGreaterThan(limits.lamport_max);
  });

  test('follows the clock, but never goes back behind a time that was known', () => {
    const clock = new TestClock(now);
    const limit = begun(clock);
    expect(limit.incarnationStart).toBe(counterLimit(now + DAY_MS));
    expect(limit.clientLimit).toBe(counterLimit(now + 4 * DAY_MS));
    const saved = limit.save();
    clock.wall = 0;
    expect(begun(clock, 1, saved).timeMs).toBe(now);
  });

  test('a clock set to 2099 costs a year at most, however often the replica starts', () => {
    const clock = new TestClock(now);
    let saved = begun(clock).save();
    clock.wall = Date.UTC(2099, 0);
    for (let start = 0; start < 10; start++) {
      const limit = begun(clock, 1, saved);
      expect(limit.timeMs).toBe(now + limits.clock_ahead_ms);
      saved = limit.save();
    }
    // With peers whose clocks are right it costs nothing.
    const limit = begun(clock, 1, saved);
    limit.peerClocks = () => [now + 5_000, now + 6_000];
    expect(limit.timeMs).toBe(now + 6_000);
  });

  test('counters of peers are accepted a week ahead, and once those of a clock that was a year ahead', () => {
    const limit = begun(new TestClock(now));
    expect(limit.accepts(counterLimit(now + 7 * DAY_MS))).toBe(true);
    expect(limit.accepts(counterLimit(now + 3 * limits.clock_ahead_ms))).toBe(false);
    expect(limit.incarnationStart).toBe(counterLimit(now + DAY_MS));
    expect(limit.accepts(counterLimit(now + 0.9 * limits.clock_ahead_ms))).toBe(true);
    expect(limit.accepts(counterLimit(now + 1.8 * limits.clock_ahead_ms))).toBe(false);
  });

  test('a cluster whose counter is above the limit already goes on', () => {
    const clock = new TestClock(now);
    const heard = limits.lamport_max / 2;
    const limit = begun(clock, heard);
    for (const each of [limit, begun(clock, 1, limit.save())]) {
      expect(each.accepts(heard + 1_000_000)).toBe(true);
      expect(each.clientLimit).toBeGreaterThan(heard + 1_000_000);
      expect(each.accepts(limits.lamport_max - 1)).toBe(false);
    }
    // The last counters are left for writes.
    const last = begun(clock, limits.lamport_max - 1_000);
    expect(last.clientLimit).toBe(limits.lamport_max - limits.counter_reserve);
    expect(last.accepts(limits.lamport_max - 1)).toBe(true);
  });
});

test('clients that name revisions cannot use up the counter', async () => {
  const [a] = (await cluster(A, B)) as [SmallMember, SmallMember];
  const { replica } = a;
  const limit = replica.counterLimit.clientLimit;
  let refused = 0;
  for (let named = 1; named < limits.lamport_max; named *= 2) {
    const before = replica.currentRevision;
    try {
      replica.revisionAdvancer.advanceAbove(named * 512 + 2);
    } catch (error) {
      expect(error).toMatchObject({ code: 14 });
      expect(replica.currentRevision).toBe(before);
      refused++;
    }
  }
  expect(refused).toBeGreaterThan(5);
  expect(replica.highestCounter).toBeLessThanOrEqual(limit);
  await a.write(put('k', 'still writable'));
  expect(a.sink.get('k')).toBe('still writable');
});

test('reboots do not add up, and other members know the revisions of the last incarnation', async () => {
  const [a, b] = (await cluster(A, B)) as [SmallMember, SmallMember];
  const start = b.replica.counterLimit.incarnationStart;
  for (let reboot = 1; reboot <= 10; reboot++) {
    void b.replica.reincarnate(reboot);
    await b.clock.settle();
    await b.write(put('k', `${reboot}`));
  }
  expect(b.replica.highestCounter).toBeLessThan(start + 1_000);
  const known = b.replica.currentRevision + 1;
  expect(a.replica.revisions.classify(known)).toBe('foreign');
  expect(a.replica.revisionAdvancer.advanceAbove(known)!.revision).toBeGreaterThan(known);
});

test('writes of a peer above the limit wait, and are applied when the limit has grown', async () => {
  const [a, b] = (await cluster(A, B)) as [SmallMember, SmallMember];
  a.replica.counterLimit.begin(1, null);
  const inYears = (years: number) => (): number[] => [
    limits.counter_epoch_ms + years * limits.clock_ahead_ms,
  ];
  b.replica.counterLimit.peerClocks = inYears(1.5);
  b.replica.revisionAdvancer.raiseFloor();
  await b.write(put('k', 'ahead'));
  await expect(a.pull(b)).rejects.toThrow('above the speed limit');
  expect(() => a.replica.sync.applyFrame(b.frames.at(-1)!)).toThrow('above the speed limit');
  expect([a.sink.get('k'), a.failures]).toEqual([null, []]);
  a.replica.counterLimit.peerClocks = inYears(1);
  expect(await a.pull(b)).toBe('applied');
  expect(a.sink.get('k')).toBe('ahead');
});
