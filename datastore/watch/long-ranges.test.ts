/** Comparing a key with a range takes time in proportion to what they have in common. */
import { expect, jest, test } from '@jest/globals';
import { SimRandom } from '../testing/sim-random.ts';
import { createWatchHub } from './hub.ts';
import type { ServerWatchStream } from './stream.ts';
import { FakeHistory, FakeOutput, StepClock, watchOf } from './testing.ts';

const PREFIX = 'k'.repeat(15_990);

test.each([
  { ranges: 1_000, keys: 1, watched: true, crowd: 2_000 },
  { ranges: 100, keys: 60, watched: true, crowd: 2_000 },
  { ranges: 1, keys: 3_000, watched: true, crowd: 2_000 },
  { ranges: 10, keys: 3_000, watched: false, crowd: 1 },
])('long keys are compared with few ranges in a step: %j', ({ ranges, keys, watched, crowd }) => {
  const [history, clock, output] = [new FakeHistory(), new StepClock(), new FakeOutput()];
  const options = { progressIntervalMs: 1_000, crowd };
  const hub = createWatchHub({ clock, random: new SimRandom(1) }, history, () => 'ok', options);
  const stream = hub.open(output) as ServerWatchStream;
  for (let i = 0; i < ranges; i++) stream.create(watchOf(`${PREFIX}b${i}`, { end: `${PREFIX}z` }));
  let [compared, most] = [0, 0];
  for (const { watchedRange, start } of stream.watchers.values())
    Object.defineProperty(watchedRange, 'start', { get: () => ((most = Math.max(most, ++compared)), start) });
  jest.spyOn(clock, 'monotonicMs').mockImplementation(() => (compared = 0));
  history.write(Array.from({ length: keys }, (_, i) => ({ key: PREFIX + (watched ? 'm' : 'a') + i })));
  history.show();
  clock.settle();
  const events = output.messages.reduce((sum, m) => sum + (m.type === 'events' ? m.changes.length : 0), 0);
  expect(events).toBe(watched ? ranges * keys : 0);
  expect(most).toBeLessThan(600);
});
