/** The work of one turn has a limit, however many watchers a client has created. */
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { limits } from '../base/limits.ts';
import { runAtOnce } from '../host/time-slices.ts';
import { largestTableDuring } from '../testing/largest-table.ts';
import { SimRandom } from '../testing/sim-random.ts';
import { createWatchHub } from './hub.ts';
import type { Hub } from './hub.ts';
import type { ServerWatchStream } from './stream.ts';
import { FakeHistory, FakeOutput, StepClock, watchOf } from './testing.ts';
import { WatcherIndex } from './watcher-index.ts';

const COUNT = 3 * limits.watch_crowd;
const history = new FakeHistory();
const clock = new StepClock();
const hub = createWatchHub({ clock, random: new SimRandom(1) }, history, () => 'ok');
let output: FakeOutput;
let stream: ReturnType<typeof hub.open>;

beforeEach(() => {
  clock.tick = () => 0;
  output = new FakeOutput();
  stream = hub.open(output);
  for (let i = 0; i < COUNT; i++) stream.create(watchOf('a', { range: { start: 'a', end: `b${i % 300}` } }));
  output.take();
});
afterEach(() => {
  jest.restoreAllMocks();
  stream.close();
});

const put = (keys: readonly string[]): void => {
  history.write(keys.map((key) => ({ key })));
  history.show();
};

test('an event is sent to some watchers in each turn, and other streams do not wait for them', () => {
  const other = new FakeOutput();
  const watch = hub.open(other);
  watch.create(watchOf('a'));
  // A slice is over when the clock has been read a few times.
  clock.tick = () => 1;
  put(['a']);
  expect(other.messages).toHaveLength(2);
  let most = 0;
  for (let before = output.messages.length; clock.step(); before = output.messages.length)
    most = Math.max(most, output.messages.length - before);
  expect(output.messages).toHaveLength(COUNT);
  expect(most).toBeLessThanOrEqual(16 * limits.slice_ms);
  watch.close();
});

test('a client that stops reading, continues, or closes its stream costs no visit to each watcher', () => {
  const moves = [jest.spyOn(WatcherIndex.prototype, 'add'), jest.spyOn(WatcherIndex.prototype, 'delete')];
  output.bytesPerEvent = 2 * limits.watch_buffer_bytes;
  put(['a']);
  clock.settle();
  expect(output.messages.length).toBeLessThanOrEqual(16);
  put(['a']);
  output.bytesPerEvent = 0;
  output.drain();
  clock.settle();
  expect(output.messages.flatMap((m) => (m.type === 'events' ? m.changes : []))).toHaveLength(2 * COUNT);
  stream.close();
  for (const move of moves) expect(move).not.toHaveBeenCalled();
  expect(hub.stats).toMatchObject({ watchers: 0, slowWatchers: 0 });
});

test('a revision with many changes in many ranges takes no memory for all their pairs', () => {
  const group = jest.spyOn(WatcherIndex.prototype, 'group');
  const keys = Array.from({ length: 400 }, (_, i) => `a${i}`);
  put(keys);
  clock.settle();
  const index = group.mock.contexts.at(-1) as WatcherIndex;
  expect(runAtOnce(index.group(group.mock.lastCall![0], []))).toBe(false);
  const sizes = output.messages.map((message) => (message.type === 'events' ? message.changes.length : 0));
  expect(sizes).toEqual(Array(COUNT).fill(keys.length));
});

test('a change of other keys is not read again from history for a stream with many watchers', () => {
  const read = jest.spyOn(history, 'changes');
  put(['other']);
  clock.settle();
  expect(read).not.toHaveBeenCalled();
  put(['other', 'a']);
  clock.settle();
  expect(output.messages).toHaveLength(COUNT);
});

describe('closed streams that shared a pass', () => {
  function openAndClose(): FakeOutput {
    const closed = new FakeOutput();
    const watch = hub.open(closed);
    for (let i = 0; i < limits.watch_crowd; i++) watch.create(watchOf(`closed${i}`));
    watch.close();
    closed.take();
    return closed;
  }

  test('their watchers are removed in slices, and get no events meanwhile', () => {
    clock.settle();
    const removals = jest.spyOn(WatcherIndex.prototype, 'delete');
    const closed = openAndClose();
    expect(removals).not.toHaveBeenCalled();
    put(['closed0']);
    clock.settle();
    expect(removals).toHaveBeenCalledTimes(limits.watch_crowd);
    expect(closed.messages).toEqual([]);
  });

  test('their watchers do not count as slow', () => {
    const live = hub.open(new FakeOutput());
    live.create(watchOf('other'));
    openAndClose();
    // So many changes that the passes continue in slices.
    put(Array<string>(limits.watch_batch_changes + 1).fill('other'));
    const { watchers, slowWatchers } = hub.stats;
    live.close();
    clock.settle();
    expect([watchers, slowWatchers]).toEqual([COUNT + 1, COUNT + 1]);
  });

  test('their watchers do not pile up if new ones come faster than the slices remove them', () => {
    const additions = jest.spyOn(WatcherIndex.prototype, 'add');
    for (let i = 0; i < 3; i++) openAndClose();
    expect((additions.mock.contexts.at(-1) as WatcherIndex).size).toBe(limits.watch_crowd);
    clock.settle();
  });
});

test.each(['are closed', 'want no puts'])('watchers that %s end a step like all others', (kind) => {
  const watch = hub.open(new FakeOutput());
  // Each of them must filter the changes, because it starts in the middle of them.
  const request = watchOf('late', {
    startRevision: history.visibleRevision + 2,
    noPut: kind !== 'are closed',
  });
  for (let i = 0; i < limits.watch_crowd; i++) watch.create(request);
  if (kind === 'are closed') watch.close();
  history.write([{ key: 'late' }]);
  clock.tick = () => 1;
  const filter = jest.spyOn(Array.prototype, 'filter');
  put(['late']);
  const filtered = filter.mock.calls.length;
  filter.mockRestore();
  watch.close();
  clock.settle();
  expect(filtered).toBeGreaterThan(0);
  expect(filtered).toBeLessThanOrEqual(16 * (limits.watch_fan_out_ms + 1));
});

test('the search for a free watch ID does not go through all that the client has chosen', () => {
  for (let id = COUNT; id < 2 * COUNT; id++) stream.create(watchOf('a', { watchId: BigInt(id) }));
  const has = jest.spyOn((stream as ServerWatchStream).watchers, 'has');
  stream.create(watchOf('a'));
  const lookups = has.mock.calls.length;
  has.mockRestore();
  expect(lookups).toBeLessThan(COUNT / 2);
  const ids = output.take().map(({ watchId }) => watchId);
  expect(new Set(ids).size).toBe(COUNT + 1);
});

test.each(['one key', 'different keys'])('no Map or Set holds all watchers of %s', async (kind) => {
  const largest = await largestTableDuring(async () => {
    for (let i = 0; i < 17_000; i++) stream.create(watchOf(kind === 'one key' ? 'k' : `k${i}`));
  });
  expect(largest).toBeLessThanOrEqual(16_384);
});

test('a progress request visits few watchers in a turn, and is answered when all have started', () => {
  const startRevision = history.visibleRevision + 1;
  for (let i = 0; i < COUNT; i++) stream.create(watchOf('a', { startRevision }));
  output.take();
  stream.requestProgress();
  clock.settle();
  expect(output.take()).toEqual([]);
  put(['other']);
  clock.settle();
  let visits = 0;
  for (const watcher of (stream as ServerWatchStream).watchers.values())
    Object.defineProperty(watcher, 'state', { get: () => (visits++, 'synced') });
  stream.requestProgress();
  expect(visits).toBeLessThan(COUNT / 4);
  clock.settle();
  expect(output.take()).toEqual([{ type: 'progress', watchId: -1n, revision: startRevision }]);
});

test('a watcher that is created while periodic progress is being sent gets its notifications', () => {
  let intervalPassed: (() => void) | undefined;
  jest.spyOn(hub as Hub, 'afterProgressInterval').mockImplementation((fn) => {
    intervalPassed = fn;
    return { cancel: () => {} };
  });
  const passInterval = (): void => {
    const fn = intervalPassed;
    intervalPassed = undefined;
    fn?.();
  };
  // So many that they are not visited in the order of their creation.
  for (let i = 0; i < 6_000; i++) stream.create(watchOf('a'));
  stream.create(watchOf('a', { watchId: 100_000n, progressNotify: true }));
  stream.cancel(100_000n);
  passInterval();
  clock.tick = () => limits.slice_ms;
  for (let i = 0; i < (COUNT + 5_800) / 64; i++) clock.step();
  stream.create(watchOf('a', { watchId: 100_001n, progressNotify: true }));
  clock.settle();
  output.take();
  passInterval();
  clock.settle();
  expect(output.take()).toMatchObject([{ type: 'progress', watchId: 100_001n }]);
});
