import { expect, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { ManualClock } from '../../testing/manual-clock.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import { AntiEntropy } from './anti-entropy.ts';
import { DeferredFrames } from './deferred-frames.ts';
import type { ActiveLink } from './peer.ts';

test('frames that wait only briefly are no sign that something is missing', () => {
  const clock = new ManualClock();
  const deferred = new DeferredFrames(
    clock,
    () => false,
    () => {},
    () => limits.frame_wait_ms,
    () => true,
  );
  const session = { dataMs: clock.monotonicMs(), hello: { log: 1 } };
  const link = { session, deferred, pull: { hasMoreThan: () => false } } as unknown as ActiveLink;
  const antiEntropy = new AntiEntropy(clock, new SimRandom(1), () => [link]);
  deferred.add(new Uint8Array(1));
  clock.advance(2 * limits.frame_wait_ms);
  expect(antiEntropy.wouldRepeat(link.pull)).toBe(true);
  clock.advance(limits.pull_stall_ms);
  expect(antiEntropy.wouldRepeat(link.pull)).toBe(false);
});
