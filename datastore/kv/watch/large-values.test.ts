import { expect, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import { createWatchHub, defaultWatchOptions } from './hub.ts';
import { FakeHistory, FakeOutput, StepClock, watchOf } from './testing.ts';

const KEYS = Array.from({ length: 20 }, (_, i) => `k${i}`);
const size = limits.watch_buffer_bytes;

/** A store with large values, and a client whose buffer is full after one of them. */
function withLargeValues(options = defaultWatchOptions) {
  const history = new FakeHistory();
  const clock = new StepClock();
  const hub = createWatchHub({ clock, random: new SimRandom(1) }, history, () => 'ok', options);
  const output = new FakeOutput();
  output.bytesPerEvent = size + 1;
  for (const key of KEYS) history.write([{ key, size }]);
  history.show();
  return {
    history,
    watch: (startRevision: number, prevKv = true) =>
      hub.open(output).create(watchOf('k', { end: 'l', prevKv, startRevision })),
    /** Lets the client read until nothing more comes. @returns what it got each time */
    read: () => {
      const portions = [];
      for (clock.settle(); output.messages.length > 0; clock.settle()) {
        portions.push(output.take());
        output.drain();
      }
      return portions;
    },
  };
}

type Store = ReturnType<typeof withLargeValues>;

function expectOneEventAtATime({ read }: Store): void {
  const keys = read().map((messages) =>
    messages.flatMap((message) => (message.type === 'events' ? message.changes.map(({ kv }) => kv.key) : [])),
  );
  expect(keys).toEqual(KEYS.map((key) => [key]));
}

function deleteOneByOne({ history }: Store): void {
  for (const key of KEYS) history.write([{ key, delete: true }]);
  history.show();
}

test('a short history of large values is sent as the client reads it', () => {
  const store = withLargeValues();
  store.watch(1);
  expectOneEventAtATime(store);
});

test('past deletions of large values are sent as the client reads them', () => {
  const store = withLargeValues();
  const from = store.history.visibleRevision + 1;
  deleteOneByOne(store);
  store.watch(from);
  expectOneEventAtATime(store);
});

test('deletions of large values that become visible together are sent as the client reads them', () => {
  const store = withLargeValues();
  store.watch(0);
  deleteOneByOne(store);
  expectOneEventAtATime(store);
});

test('a revision whose events exceed the memory for clients makes only those watchers list again', () => {
  const [withValues, withoutValues] = [true, false].map((prevKv) => {
    const { history, watch, read } = withLargeValues({
      ...defaultWatchOptions,
      clientMemoryBytes: 10 * size,
    });
    watch(0, prevKv);
    history.write(KEYS.map((key) => ({ key, delete: true })));
    history.show();
    return read().flat().slice(1);
  });
  const revision = KEYS.length + 2;
  expect(withValues!.map(({ type }) => type)).toEqual(['canceled']);
  expect(withValues).toMatchObject([
    { compactRevision: revision + 1, reason: expect.stringContaining('too large') },
  ]);
  expect(withoutValues).toMatchObject([{ type: 'events', revision }]);
});

test('a large value of another key does not divide a short history into several messages', () => {
  const { history, watch, read } = withLargeValues();
  const from = history.visibleRevision + 1;
  history.write([{ key: 'k-before' }]);
  history.write([{ key: 'other', size }]);
  history.write([{ key: 'k-after' }]);
  history.show();
  watch(from);
  expect(read().flat()).toMatchObject([{ type: 'created' }, { type: 'events', revision: from + 2 }]);
});
