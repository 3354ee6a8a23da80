/** A stream with a pass of its own stops in the middle of its changes when its client does not read. */
import { expect, test } from '@jest/globals';
import { limits } from '../base/limits.ts';
import { SimRandom } from '../testing/sim-random.ts';
import { createWatchHub } from './hub.ts';
import type { ServerWatchStream } from './stream.ts';
import { FakeHistory, FakeOutput, StepClock, watchOf } from './testing.ts';

const WATCHERS = 5;
const KEYS = Array.from({ length: 100 }, (_, i) => ({ key: `a${i}` }));

/** One watcher has got revision 2. Then a compaction is made, and a write at revision 4. */
function stalledAndCompacted(compacted: number) {
  const [history, clock] = [new FakeHistory(), new StepClock()];
  const options = { progressIntervalMs: 1_000, crowd: 1 };
  const hub = createWatchHub({ clock, random: new SimRandom(1) }, history, () => 'ok', options);
  const output = Object.assign(new FakeOutput(), {
    held: 0,
    holdChanges: (count: number) => void (output.held = count),
  });
  const stream = hub.open(output);
  for (let i = 0; i < WATCHERS; i++) stream.create(watchOf('a', { end: `b${i}` }));
  const write = (keys: typeof KEYS): void => {
    history.write(keys);
    history.show();
    clock.settle();
  };
  output.bytesPerEvent = limits.watch_buffer_bytes;
  write(KEYS);
  write([{ key: 'other' }]);
  expect(output.held).toBeGreaterThan(0);
  history.compact(compacted);
  write([{ key: 'a' }]);
  const { held } = output;
  output.bytesPerEvent = 0;
  output.drain();
  clock.settle();
  const received = Array.from({ length: WATCHERS }, (): (number | string)[] => []);
  for (const message of output.messages) {
    const own = received[Number(message.watchId)]!;
    if (message.type === 'events') own.push(...message.changes.map(({ revision }) => revision));
    else if (message.type === 'canceled') own.push(`compacted at ${message.compactRevision}`);
  }
  return { held, received };
}

const everything = [...KEYS.map(() => 2), 4];

test('a stalled stream does not keep changes that have been compacted', () => {
  const { held, received } = stalledAndCompacted(3);
  expect(held).toBe(0);
  expect(received).toEqual([everything, ...Array<string[]>(WATCHERS - 1).fill(['compacted at 3'])]);
});

test('a stalled stream reads the compacted revision again, because its previous values are freed', () => {
  const { held, received } = stalledAndCompacted(2);
  expect(held).toBe(0);
  expect(received).toEqual(Array(WATCHERS).fill(everything));
});

test('a stalled stream keeps its changes if earlier ones are compacted', () => {
  const { held, received } = stalledAndCompacted(1);
  expect(held).toBeGreaterThan(0);
  expect(received).toEqual(Array(WATCHERS).fill(everything));
});

test('a canceled watcher and its range keep no keys, because what waits may still refer to them', () => {
  const host = { clock: new StepClock(), random: new SimRandom(1) };
  const hub = createWatchHub(host, new FakeHistory(), () => 'ok');
  const stream = hub.open(new FakeOutput()) as ServerWatchStream;
  stream.create(watchOf('a', { end: 'b' }));
  const watcher = stream.watchers.get(0n)!;
  const range = watcher.watchedRange!;
  stream.cancel(0n);
  expect([watcher.start, watcher.end, range.start, range.end]).toEqual(['', '', '', '']);
});
