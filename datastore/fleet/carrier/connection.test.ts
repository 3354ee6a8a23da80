import { expect, test } from '@jest/globals';
import { ManualClock } from '../../testing/manual-clock.ts';
import { fleetLimits } from '../limits.ts';
import { Connection } from './connection.ts';

function asking(request) {
  const [clock, ends] = [new ManualClock(), []];
  const channel = { receivedBytes: 0, send() {}, listen() {}, close: (reason) => ends.push(reason) };
  new Connection(channel, clock).ask(request, 'opened').catch(() => {});
  return { clock, channel, ends };
}

test('an answer may take as long as it keeps arriving at 32 kbit/s', () => {
  const { clock, channel, ends } = asking({ type: 'round' });
  for (let second = 0; second < 600; second++) {
    channel.receivedBytes += 4_000;
    clock.advance(1_000);
  }
  expect(ends).toEqual([]);
  clock.advance(2 * fleetLimits.answer_ms);
  expect(ends).toEqual(['the hub does not answer']);
});

test('the largest object has time to go up at 32 kbit/s', () => {
  const { clock, ends } = asking({
    type: 'round',
    push: [{ value: new Uint8Array(fleetLimits.object_bytes) }],
  });
  clock.advance(fleetLimits.object_bytes / 4 + 10_000);
  expect(ends).toEqual([]);
});
