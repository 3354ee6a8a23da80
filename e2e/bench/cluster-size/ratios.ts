/** How many times as fast as etcd EdgeStore is, and whether that has fallen. */
import type { Outcomes } from './results.ts';

type Load = Outcomes['load'];

/** Above 1, EdgeStore is the faster one. */
export const ratiosOf = (etcd: Load, edgestore: Load): Record<string, number> => ({
  'puts of 1,000 clients': edgestore.puts.opsPerSecond / etcd.puts.opsPerSecond,
  'ranges of 1,000 clients': edgestore.ranges.opsPerSecond / etcd.ranges.opsPerSecond,
  'puts of one client': etcd.singlePuts.p50Ms / edgestore.singlePuts.p50Ms,
});

/** A few runs can agree by chance, so the spread is taken to be at least this. */
const MIN_SPREAD = 0.1;

/**
 * Whether all present ratios are below the lowest of the baseline by more than its spread, which is how far
 * that is below its median.
 */
export function hasFallen(baseline: readonly number[], present: readonly number[]): boolean {
  const sorted = baseline.toSorted((a, b) => a - b);
  const [lowest, median] = [sorted[0]!, sorted[(sorted.length - 1) >> 1]!];
  const spread = Math.max(MIN_SPREAD, 1 - lowest / median);
  return Math.max(...present) < lowest * (1 - spread);
}
