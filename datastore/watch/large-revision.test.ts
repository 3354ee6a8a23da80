import { expect, jest, test } from '@jest/globals';
import { limits } from '../base/limits.ts';
import { KeyMap } from '../keyspace/key-map.ts';
import type { KeyChange } from '../keyspace/types.ts';
import { SimRandom } from '../testing/sim-random.ts';
import { createWatchHub, defaultWatchOptions } from './hub.ts';
import { FakeHistory, FakeOutput, StepClock, watchOf } from './testing.ts';
import { WatcherIndex } from './watcher-index.ts';

test('a revision with many changes is read in slices, and arrives in one message', () => {
  const history = new FakeHistory();
  const clock = new StepClock();
  const hub = createWatchHub({ clock, random: new SimRandom(1) }, history, () => 'ok');
  const output = new FakeOutput();
  hub.open(output).create(watchOf('k', { end: 'l' }));
  const count = 3 * limits.watch_batch_changes;
  history.write(Array.from({ length: count }, (_, i) => ({ key: `k${i}` })));
  history.show();
  history.write([{ key: 'k-after' }]);
  history.show();
  // Each reading of the clock, after 64 changes, takes one millisecond.
  clock.tick = () => 1;
  const received = () => output.messages.filter(({ type }) => type === 'events').length;
  let turns = 0;
  while (received() < 2 && clock.step()) turns++;
  expect(turns).toBeGreaterThan(count / 64 / limits.slice_ms / 2);
  const events = output.messages.flatMap((message) => (message.type === 'events' ? [message.changes] : []));
  expect(events.map(({ length }) => length)).toEqual([count, 1]);
  expect(events[0]!.map(({ kv }) => kv.key)).toEqual(Array.from({ length: count }, (_, i) => `k${i}`));
});

/** A revision with many changes, which counts how often they are measured. It has been read from history. */
function whileMeasured() {
  const history = new FakeHistory();
  const clock = new StepClock();
  const hub = createWatchHub({ clock, random: new SimRandom(1) }, history, () => 'ok');
  const outputs = [new FakeOutput(), new FakeOutput()];
  const streams = outputs.map((output) => hub.open(output));
  for (const stream of streams) stream.create(watchOf('k', { end: 'l' }));
  const count = 3 * limits.watch_batch_changes;
  history.write(Array.from({ length: count }, (_, i) => ({ key: `k${i}` })));
  const measured = { changes: 0 };
  const kv = Object.defineProperty({ ...history.all[0]!.kv }, 'value', {
    get: () => (measured.changes++, ''),
  });
  for (const change of history.all) Object.assign(change, { kv });
  history.show();
  // Each step is a turn.
  clock.tick = () => limits.slice_ms;
  while (measured.changes < count) clock.step();
  measured.changes = 0;
  return { clock, outputs, streams, count, measured };
}

test('a revision with many changes is measured in steps', () => {
  const { clock, count, measured } = whileMeasured();
  for (; clock.step(); measured.changes = 0) expect(measured.changes).toBeLessThan(count / 4);
});

test('a watcher that is canceled while its events are measured does not get them', () => {
  const { clock, outputs, streams, measured } = whileMeasured();
  while (measured.changes === 0) clock.step();
  streams[0]!.cancel(0n);
  clock.settle();
  expect(outputs.map(({ messages }) => messages.map(({ type }) => type))).toEqual([
    ['created', 'canceled'],
    ['created', 'events'],
  ]);
});

test('each long key is looked up among the watchers in a step of its own', () => {
  const history = new FakeHistory();
  const clock = new StepClock();
  const hub = createWatchHub({ clock, random: new SimRandom(1) }, history, () => 'ok', {
    ...defaultWatchOptions,
    crowd: 1,
  });
  const keys = Array.from({ length: 10 }, (_, i) => String(i).padStart(20_000, 'k'));
  const outputs = [new FakeOutput(), new FakeOutput()];
  hub.open(outputs[0]!).create(watchOf(keys[9]!));
  // With two watchers it has a pass of its own.
  const crowded = hub.open(outputs[1]!);
  for (const key of ['other', keys[9]!]) crowded.create(watchOf(key));
  const get = jest.spyOn(KeyMap.prototype, 'get');
  const mostAtOnce = { lookUps: 0 };
  clock.tick = () => {
    mostAtOnce.lookUps = Math.max(mostAtOnce.lookUps, get.mock.calls.length);
    get.mockClear();
    return 0;
  };
  history.write(keys.map((key) => ({ key })));
  history.show();
  clock.settle();
  get.mockRestore();
  expect(mostAtOnce.lookUps).toBe(1);
  expect(outputs.map(({ messages }) => messages.at(-1)!.type)).toEqual(['events', 'events']);
});

test('many changes that nobody watches are looked up in steps', () => {
  const changes = Array.from({ length: 10_000 }, (_, i) => ({ kv: { key: `k${i}` } }) as KeyChange);
  expect([...new WatcherIndex().group(changes, [])].length).toBeGreaterThan(8);
});
