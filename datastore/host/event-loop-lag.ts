/**
 * Measures how late a timer fires. Node's own monitor wakes the process a hundred times a second, which is
 * much of the work of an idle replica. This one does so only under load.
 */
import { createHistogram, type RecordableHistogram } from 'node:perf_hooks';
import { alignDelay } from './timer-grid.ts';
import { GRID_MS } from './node-clock.ts';

const BUSY_INTERVAL_MS = 10;
const IDLE_INTERVAL_MS = 250;
/** The event loop is busy if it has worked for this part of the time since the last sample. */
const BUSY_UTILIZATION = 0.1;

/** What is measured. */
interface EventLoop {
  /** Monotonic. */
  nowMs(): number;
  /** How long it has worked since the process started. */
  activeMs(): number;
  after(delayMs: number, fn: () => void): void;
}

const processEventLoop: EventLoop = {
  nowMs: () => performance.now(),
  activeMs: () => performance.eventLoopUtilization().active,
  after: (delayMs, fn) => void setTimeout(fn, delayMs).unref(),
};

/** @returns a histogram of microseconds, to which samples are added until the process ends */
export function sampleEventLoopLag(loop: EventLoop = processEventLoop): RecordableHistogram {
  const microseconds = createHistogram();
  const sampleAfter = (aboutMs: number): void => {
    const fromMs = loop.nowMs();
    const intervalMs = alignDelay(fromMs, aboutMs, GRID_MS);
    const activeMs = loop.activeMs();
    loop.after(intervalMs, () => {
      const elapsedMs = loop.nowMs() - fromMs;
      // A histogram cannot record 0.
      microseconds.record(Math.max(1, Math.round((elapsedMs - intervalMs) * 1_000)));
      const busy = loop.activeMs() - activeMs >= elapsedMs * BUSY_UTILIZATION;
      sampleAfter(busy ? BUSY_INTERVAL_MS : IDLE_INTERVAL_MS);
    });
  };
  sampleAfter(IDLE_INTERVAL_MS);
  return microseconds;
}
