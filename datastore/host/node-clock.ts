import type { Clock, Timer } from './host.ts';

/** 24.8 days: Node's timers fire at once if they are to take longer. */
const TIMER_MS_MAX = 2 ** 31 - 1;
export const GRID_MS = 250;

/** The system's clocks and Node's timers, which do not keep the process alive. */
export const nodeClock: Clock = {
  gridMs: GRID_MS,
  wallMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  after(delayMs, fn) {
    if (delayMs > TIMER_MS_MAX) return afterLong(delayMs, fn);
    const timer = setTimeout(fn, delayMs);
    timer.unref();
    return { cancel: () => clearTimeout(timer) };
  },
  soon(fn) {
    setImmediate(fn);
  },
};

function afterLong(delayMs: number, fn: () => void): Timer {
  let timer = nodeClock.after(TIMER_MS_MAX, () => (timer = nodeClock.after(delayMs - TIMER_MS_MAX, fn)));
  return { cancel: () => timer.cancel() };
}
