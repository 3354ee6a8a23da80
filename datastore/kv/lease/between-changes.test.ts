import { expect, test } from '@jest/globals';
import { afterAbout } from '../../host/timer-grid.ts';
import type { Clock } from '../../host/host.ts';
import { clockBetweenChanges } from './between-changes.ts';

test('periodic work that waits for changes wakes the process together with other periodic work', () => {
  const delays: number[] = [];
  const after = (ms: number) => (delays.push(ms), { cancel() {} });
  const clock: Clock = { gridMs: 250, wallMs: () => 0, monotonicMs: () => 30, after, soon() {} };
  for (const one of [clock, clockBetweenChanges(clock, (work) => work())]) afterAbout(one, 500, () => {});
  expect(delays).toEqual([470, 470]);
});
