import { expect, test } from '@jest/globals';
import { report } from '../testing.ts';
import { LoadMeter } from './load-meter.ts';

const after = (writes: number) => [
  report(0, [0], { load: { reads: 0, writes, watchEvents: 0, sentBytes: 0 } }),
];

test('rates come from fresh reports of one process', () => {
  const meter = new LoadMeter();
  const [first, second] = [after(100), after(3_100)];
  expect(meter.measure('a', first, 0)).toBeNull();
  expect(meter.measure('a', second, 30_000)).toMatchObject([{ writes: 100 }]);
  expect(meter.measure('a', second, 60_000)).toMatchObject([{ writes: 100 }]);
  expect(meter.measure('a', after(7), 61_000)).toBeNull();
});
