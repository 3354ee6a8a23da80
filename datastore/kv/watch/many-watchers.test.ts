/** A stream with very many watchers. */
import { expect, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import { createWatchHub } from './hub.ts';
import { FakeHistory, FakeOutput, StepClock, watchOf } from './testing.ts';

const COUNT = 3 * limits.watch_slice_watchers;

/** The watchers have different ranges, all with the keys that begin with "a". */
function crowded() {
  const [history, clock, output] = [new FakeHistory(), new StepClock(), new FakeOutput()];
  const hub = createWatchHub({ clock, random: new SimRandom(1) }, history, () => 'ok');
  const stream = hub.open(output);
  for (let i = 0; i < COUNT; i++) stream.create(watchOf('a', { end: `b${i}` }));
  output.take();
  const put = (...keys: string[]): void => {
    history.write(keys.map((key) => ({ key })));
    history.show();
  };
  return { history, clock, hub, output, stream, put };
}

/** For each watcher, the revisions of its events, or why it was canceled. */
function received({ messages }: FakeOutput): (number | string)[][] {
  const all = Array.from({ length: COUNT }, (): (number | string)[] => []);
  for (const message of messages) {
    const own = all[Number(message.watchId)]!;
    if (message.type === 'events') own.push(...new Set(message.changes.map(({ revision }) => revision)));
    else if (message.type === 'canceled') own.push(`compacted at ${message.compactRevision}`);
  }
  return all;
}

test('a client that stops reading is sent nothing more, and gets everything when it continues', () => {
  const { clock, output, put } = crowded();
  output.bytesPerEvent = 2 * limits.watch_buffer_bytes;
  put('a');
  put('a');
  clock.settle();
  expect(output.messages).toHaveLength(1);
  output.bytesPerEvent = 0;
  output.drain();
  clock.settle();
  expect(received(output)).toEqual(Array(COUNT).fill([2, 3]));
});

test('a compaction cancels only those watchers of a stalled stream that lack what it has removed', () => {
  const { history, clock, output, put } = crowded();
  output.bytesPerEvent = 2 * limits.watch_buffer_bytes;
  put('a');
  put('other');
  history.compact(3);
  put('a');
  output.bytesPerEvent = 0;
  output.drain();
  clock.settle();
  expect(received(output)).toEqual([[2, 4], ...Array<string[]>(COUNT - 1).fill(['compacted at 3'])]);
});

test('a revision with too many changes in too many ranges reaches every watcher whole', () => {
  const { clock, output, put } = crowded();
  const keys = Array.from({ length: 30 }, (_, i) => `a${i}`);
  const { watch_pairs } = limits;
  Object.assign(limits, { watch_pairs: 100 });
  try {
    put(...keys);
    expect(output.messages).toEqual([]);
    clock.settle();
  } finally {
    Object.assign(limits, { watch_pairs });
  }
  const sizes = output.messages.map((message) => (message.type === 'events' ? message.changes.length : 0));
  expect(sizes).toEqual(Array(COUNT).fill(keys.length));
});

test('another stream does not wait until all of them have caught up', () => {
  const { history, clock, hub, output, put } = crowded();
  for (let i = 0; i <= limits.watch_batch_changes; i++) history.write([{ key: 'other' }]);
  put('a');
  const other = new FakeOutput();
  hub.open(other).create(watchOf('a', { startRevision: history.visibleRevision }));
  other.onMessage = () => expect(output.messages).toEqual([]);
  clock.settle();
  expect([other.messages.length, output.messages.length]).toEqual([2, COUNT]);
});

test('a stream that is closed while its events are sent gets no more, and its watchers do not count', () => {
  for (const isBehind of [false, true]) {
    const { clock, hub, output, stream, put } = crowded();
    output.onMessage = () => stream.close();
    output.bufferedBytes = isBehind ? Infinity : 0;
    put('a');
    output.drain();
    clock.settle();
    put('a');
    expect(output.messages).toHaveLength(1);
    expect(hub.stats).toMatchObject({ watchers: 0, slowWatchers: 0, streams: 0 });
  }
});

test('many watchers of one key get a burst of events in few messages, and a lone event at once', () => {
  const [history, clock, output] = [new FakeHistory(), new StepClock(), new FakeOutput()];
  const stream = createWatchHub({ clock, random: new SimRandom(1) }, history, () => 'ok').open(output);
  for (let i = 0; i < COUNT; i++) stream.create(watchOf('a'));
  output.take();
  const put = (): void => {
    history.write([{ key: 'a' }]);
    history.show();
    clock.settle();
  };
  for (let i = 0; i < 10; i++) put();
  clock.pass(limits.watch_burst_ms);
  expect(received(output)).toEqual(Array(COUNT).fill([2, 3, 4, 5, 6, 7, 8, 9, 10, 11]));
  expect(output.messages.length).toBe(5 * COUNT);
  clock.pass(100);
  put();
  expect(output.messages.length).toBe(6 * COUNT);
});
