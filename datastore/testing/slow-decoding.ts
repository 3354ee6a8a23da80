/** For tests that large objects are decoded in steps, wherever that happens. */
import { jest } from '@jest/globals';
import type { Clock } from '../host/host.ts';

/** Two objects with this text are too large to be merged at once. */
export const LONG_TEXT = 'x'.repeat(40_000);

/** Until the mocks are restored, decoding a JSON value with `LONG_TEXT` takes a whole time slice. */
export function slowDownDecoding(clock: Clock): { readonly count: number; readonly inTurnMax: number } {
  const decoded = { count: 0, inTurnMax: 0 };
  let inTurn = 0;
  const { decode } = TextDecoder.prototype;
  jest.spyOn(TextDecoder.prototype, 'decode').mockImplementation(function (this: unknown, bytes) {
    if ((bytes?.byteLength ?? 0) > LONG_TEXT.length) {
      decoded.count++;
      decoded.inTurnMax = Math.max(decoded.inTurnMax, ++inTurn);
    }
    return decode.call(this, bytes);
  });
  const [monotonicMs, soon] = [clock.monotonicMs.bind(clock), clock.soon.bind(clock)];
  jest.spyOn(clock, 'monotonicMs').mockImplementation(() => monotonicMs() + 10 * decoded.count);
  jest.spyOn(clock, 'soon').mockImplementation((fn) => soon(() => ((inTurn = 0), fn())));
  return decoded;
}
