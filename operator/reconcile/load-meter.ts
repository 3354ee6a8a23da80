/** Turns the counters in the reports of the replicas into rates. */
import { LOAD_WINDOW_MS } from '../limits.ts';
import type { LoadReport, ReplicaReport } from '../replica/replica-api.ts';

interface Reading {
  /** The report that was seen last. The poller returns the same one until it asks the replica again. */
  readonly seen: ReplicaReport;
  readonly atMs: number;
  readonly counters: LoadReport;
  readonly rates: LoadReport | null;
}

function nextReading(
  before: Reading | undefined,
  seen: ReplicaReport,
  counters: LoadReport,
  atMs: number,
): Reading {
  if (before === undefined) return { seen, atMs, counters, rates: null };
  if (before.seen === seen || atMs - before.atMs < LOAD_WINDOW_MS) return { ...before, seen };
  const rate = (name: keyof LoadReport): number =>
    ((counters[name] - before.counters[name]) * 1_000) / (atMs - before.atMs);
  const rates = {
    reads: rate('reads'),
    writes: rate('writes'),
    watchEvents: rate('watchEvents'),
    sentBytes: rate('sentBytes'),
  };
  const hasRestarted = Object.values(rates).some((value) => value < 0);
  return { seen, atMs, counters, rates: hasRestarted ? null : rates };
}

export class LoadMeter {
  /** By key of the EdgeStore, and name of the replica. */
  readonly #readings = new Map<string, Map<string, Reading>>();

  /** The load of each replica per second; null until all have been observed for long enough. */
  measure(key: string, reports: Iterable<ReplicaReport>, nowMs: number): LoadReport[] | null {
    const before = this.#readings.get(key);
    const readings = new Map<string, Reading>();
    for (const report of reports)
      if (report.load !== undefined)
        readings.set(report.name, nextReading(before?.get(report.name), report, report.load, nowMs));
    this.#readings.set(key, readings);
    const all = [...readings.values()].map(({ rates }) => rates);
    return all.every((rates) => rates !== null) ? all : null;
  }

  forget(key: string): void {
    this.#readings.delete(key);
  }
}
