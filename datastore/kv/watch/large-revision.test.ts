import { expect, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import { createWatchHub } from './hub.ts';
import { FakeHistory, FakeOutput, StepClock, watchOf } from './testing.ts';

test('a revision with many changes arrives in one message, before later ones', () => {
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
  clock.settle();
  const events = output.messages.flatMap((message) => (message.type === 'events' ? [message.changes] : []));
  expect(events.map(({ length }) => length)).toEqual([count, 1]);
  expect(events[0]!.map(({ kv }) => kv.key)).toEqual(Array.from({ length: count }, (_, i) => `k${i}`));
});
