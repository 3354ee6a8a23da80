import { expect, test } from '@jest/globals';
import { SimClock } from '../../testing/sim-clock.ts';
import { PushBatcher } from './push-batcher.ts';

/** A writer with one frame each millisecond. @returns the messages of its second second */
async function messagesAt(recordsPerFrame, ackWanted = false) {
  const clock = new SimClock();
  let messages = 0;
  const batcher = new PushBatcher(
    clock,
    () => 3,
    () => messages++,
  );
  batcher.ackWanted = ackWanted;
  for (let ms = 1; ms <= 2_000; ms++) {
    if (ms === 1_000) messages = 0;
    batcher.add(new Uint8Array(2_000), Math.floor(ms * recordsPerFrame));
    await clock.run(1);
  }
  return messages;
}

test('a busy writer sends a message every 25 ms, and any other every 5 ms', async () => {
  expect(await messagesAt(5)).toBeCloseTo(40, -1);
  expect(await messagesAt(0.2)).toBeCloseTo(200, -1);
});

test('frames that clients wait for are sent at once, however busy the writer is', async () => {
  expect(await messagesAt(5, true)).toBeGreaterThanOrEqual(1_000);
});
