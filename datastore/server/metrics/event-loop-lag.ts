/** The metrics `nodejs_eventloop_lag_*`. They cover the time since the last scrape. */
import { Gauge, type Registry } from 'prom-client';
import { sampleEventLoopLag } from '../../host/event-loop-lag.ts';

/** Replaces prom-client's metrics of the same names in `registry`. */
export function provideEventLoopLag(registry: Registry, microseconds = sampleEventLoopLag()): void {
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
