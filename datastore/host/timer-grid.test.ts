import { expect, test } from '@jest/globals';
import type { Clock } from './host.ts';
import { afterAbout } from './timer-grid.ts';

function firesAtMs(nowMs: number, delayMs: number, grid: Pick<Clock, 'gridMs'> = { gridMs: 250 }): number {
  let atMs = NaN;
  const after = (ms: number) => ((atMs = nowMs + ms), { cancel() {} });
  afterAbout({ ...grid, wallMs: () => 0, monotonicMs: () => nowMs, after, soon() {} }, delayMs, () => {});
  return atMs;
}

test('periodic timers that were set at different times fire together', () => {
  expect([firesAtMs(10, 1_000), firesAtMs(430, 500), firesAtMs(870, 250)]).toEqual([1_000, 1_000, 1_000]);
});

test('a timer that has fired a little early or late keeps its period', () => {
  expect([firesAtMs(999, 1_000), firesAtMs(1_090, 1_000)]).toEqual([2_000, 2_000]);
});

test('short delays are exact, and so are all delays of a clock without a grid', () => {
  expect([firesAtMs(7, 10), firesAtMs(7, 1_000, {})]).toEqual([17, 1_007]);
});
