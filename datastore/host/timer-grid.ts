/**
 * Lets the timers of periodic work fire together. Waking the process often takes more processor time than the
 * work itself, and a replica has a dozen such timers, and one more for each link.
 */
import type { Clock, Timer } from './host.ts';

/** Like `clock.after`, but up to half of `clock.gridMs` earlier or later. */
export const afterAbout = (clock: Clock, delayMs: number, fn: () => void): Timer =>
  clock.after(
    clock.gridMs === undefined ? delayMs : alignDelay(clock.monotonicMs(), delayMs, clock.gridMs),
    fn,
  );

/** @returns the delay nearest to `delayMs` that ends at a multiple of `gridMs`; shorter delays as they are */
export function alignDelay(nowMs: number, delayMs: number, gridMs: number): number {
  if (delayMs < gridMs) return delayMs;
  return Math.round((nowMs + delayMs) / gridMs) * gridMs - Math.floor(nowMs);
}
