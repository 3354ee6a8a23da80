/** A few bytes from a peer can inflate to a thousand times as many. They must not all be handled at once. */
import { expect, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { hello } from '../../testing/hello.ts';
import { idleLink } from '../../testing/idle-link.ts';
import { ManualClock } from '../../testing/manual-clock.ts';
import { DeferredFrames } from './deferred-frames.ts';
import { BundleCodec } from './metered/bundles.ts';
import { Packing } from './packing.ts';
import { IncompleteMessages } from './parts.ts';
import { Session } from './session.ts';
import { emptyStats } from './types.ts';
import { WIRE_VERSION } from './versions.ts';
import { encodeMessage, withoutChecksum } from './wire.ts';

function accepted() {
  const current = hello({ versionMax: WIRE_VERSION });
  const clock = new ManualClock();
  const seen = { messages: 0, messagesAtClose: -1, paused: false };
  const link = idleLink({
    setPaused: (paused) => void (seen.paused = paused),
  });
  const session: Session = new Session(link, false, current, clock, new IncompleteMessages(), {
    hello: () => session.accept(emptyStats('m1'), () => 1),
    message: () => void seen.messages++,
    closed: () => void (seen.messagesAtClose = seen.messages),
    config() {},
    join() {},
    failed() {},
  });
  session.start();
  link.onMessage(encodeMessage({ type: 'hello', hello: current }));
  return { clock, link, seen };
}

const zeros = (bytes: number) =>
  encodeMessage({ type: 'frames', ackWanted: false, frames: [new Uint8Array(bytes)] });

function bundlesOf(messages: readonly Uint8Array[]): () => Uint8Array {
  const codec = new BundleCodec();
  return () => encodeMessage({ type: 'bundle', bytes: codec.encode(messages.map(withoutChecksum)) });
}

const packing = new Packing();
const nudges = Array<Uint8Array>(limits.bundle_messages).fill(encodeMessage({ type: 'nudge' }));

test.each([
  ['bundles of zeros', bundlesOf([zeros(60_000)]), 1, 2],
  ['bundles of many messages', bundlesOf(nudges), nudges.length, 2 * nudges.length],
  ['packed messages', () => encodeMessage(packing.pack(zeros(4_000))!), 1, 20],
])('%s that arrive together are handled in several turns', (_what, next, messagesInEach, inTurnMax) => {
  const { clock, link, seen } = accepted();
  const count = 50;
  for (let i = 0; i < count; i++) link.onMessage(next());
  link.onClose(1_000, '');
  expect(seen.messages).toBeLessThanOrEqual(inTurnMax);
  expect(seen.paused).toBe(true);
  for (let turn = 0; turn <= count; turn++) {
    const before = seen.messages;
    clock.turn();
    expect(seen.messages - before).toBeLessThanOrEqual(inTurnMax);
  }
  expect(seen).toMatchObject({ messagesAtClose: count * messagesInEach, paused: false });
});

test('empty frames, which compress to nothing, count against the limit of deferred frames', () => {
  let gaveUp = false;
  const deferred = new DeferredFrames(
    new ManualClock(),
    () => false,
    () => (gaveUp = true),
    () => 100,
    () => true,
  );
  const empty = new Uint8Array(0);
  for (let i = 0; i < limits.frame_wait_bytes / 100; i++) deferred.add(empty);
  expect(gaveUp).toBe(true);
});
