/** How many times as fast as etcd EdgeStore is, and whether that has fallen. */
import type { Outcomes } from './results.ts';

type Load = Outcomes['load'];

/** Above 1, EdgeStore is the faster one. */
export const ratiosOf = (etcd: Load, edgestore: Load): Record<string, number> => ({
  'puts of 1,000 clients': edgestore.puts.opsPerSecond / etcd.puts.opsPerSecond,
  'ranges of 1,000 clients': edgestore.ranges.opsPerSecond / etcd.ranges.opsPerSecond,
  'puts of one client': etcd.singlePuts.p50Ms / edgestore.singlePuts.p50Ms,
});

/**
 * The lowest recorded ratio, less the spread: the factor by which it is below the median. High ratios do not
 * count, because a single stall of etcd causes one.
 */
export function lowestAllowed(recorded: readonly number[]): number {
  const sorted = recorded.toSorted((a, b) => a - b);
  const [lowest, median] = [sorted[0]!, sorted[(sorted.length - 1) >> 1]!];
  return lowest * (lowest / median);
}
