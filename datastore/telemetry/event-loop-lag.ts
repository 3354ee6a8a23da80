/**
 * The metrics `nodejs_eventloop_lag_*`: how late a timer fires. prom-client's own timer wakes the process a
 * hundred times a second, which is half of the work of an idle replica. This one does so only under load.
 */
import { createHistogram } from 'node:perf_hooks';
import { Gauge } from 'prom-client';
import type { Registry } from 'prom-client';

const BUSY_INTERVAL_MS = 10;
const IDLE_INTERVAL_MS = 250;
/** The event loop is busy if it has worked for this part of the time since the last sample. */
const BUSY_UTILIZATION = 0.1;

/** What is measured. */
export interface EventLoop {
  /** Monotonic. */
  nowMs(): number;
  /** How long it has worked since the process started. */
  activeMs(): number;
  after(delayMs: number, fn: () => void): void;
}

export const processEventLoop: EventLoop = {
  nowMs: () => performance.now(),
  activeMs: () => performance.eventLoopUtilization().active,
  after: (delayMs, fn) => void setTimeout(fn, delayMs).unref(),
};

/** Replaces prom-client's statistics of the lag in `registry`. They cover the time since the last scrape. */
export function provideEventLoopLag(registry: Registry, loop: EventLoop): void {
  const microseconds = createHistogram();
  const sampleAfter = (intervalMs: number): void => {
    const fromMs = loop.nowMs();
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

  const statistics = Object.entries({
    min: () => microseconds.min,
    max: () => microseconds.max,
    mean: () => microseconds.mean,
    stddev: () => microseconds.stddev,
    p50: () => microseconds.percentile(50),
    p90: () => microseconds.percentile(90),
    p99: () => microseconds.percentile(99),
  });
  // A scrape collects the metrics in the order of their registration, so the first one sets them all.
  const collect = (): void => {
    statistics.forEach(([, read], i) => gauges[i]!.set(microseconds.count === 0 ? 0 : read() / 1e6));
    microseconds.reset();
  };
  const gauges = statistics.map(([statistic], i) => {
    const name = `nodejs_eventloop_lag_${statistic}_seconds`;
    const help = `Delay of the event loop since the last scrape (${statistic}).`;
    registry.removeSingleMetric(name);
    return new Gauge({ name, help, registers: [registry], ...(i === 0 ? { collect } : {}) });
  });
}
