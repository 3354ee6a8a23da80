/** The latencies of an apiserver's requests between two scrapes of its metrics. */
import type { ScrapedSeries } from '../../../datastore/cli/exposition.ts';

export interface RequestTimes {
  readonly count: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** The number of requests that took at most so many seconds, in ascending order. */
type Buckets = Map<number, number>;

const RESOURCES = new Set(['pods', 'nodes', 'leases']);

/** Like Prometheus, it assumes that the requests of a bucket are spread evenly over it. */
function quantileMs(buckets: Buckets, share: number): number {
  const rank = share * buckets.get(Infinity)!;
  let [fromS, below] = [0, 0];
  for (const [toS, count] of buckets) {
    if (toS === Infinity) break;
    if (count >= rank) return 1_000 * (fromS + ((toS - fromS) * (rank - below)) / (count - below));
    [fromS, below] = [toS, count];
  }
  return 1_000 * fromS;
}

/** @returns the times by verb and resource, such as `POST pods/binding`; watches are left out */
export function requestTimes(
  before: readonly ScrapedSeries[],
  after: readonly ScrapedSeries[],
): Record<string, RequestTimes> {
  const byRequest = new Map<string, Buckets>();
  const add = (scrape: readonly ScrapedSeries[], sign: number): void => {
    for (const { name, labels, value } of scrape) {
      const { verb, resource = '', subresource, le } = labels;
      if (name !== 'apiserver_request_duration_seconds_bucket') continue;
      if (!RESOURCES.has(resource) || verb === 'WATCH') continue;
      const request = `${verb} ${resource}${subresource ? `/${subresource}` : ''}`;
      const buckets = byRequest.get(request) ?? new Map<number, number>();
      const limitS = le === '+Inf' ? Infinity : Number(le);
      byRequest.set(request, buckets.set(limitS, (buckets.get(limitS) ?? 0) + sign * value));
    }
  };
  add(after, 1);
  add(before, -1);
  return Object.fromEntries(
    [...byRequest].flatMap(([request, buckets]) => {
      const count = buckets.get(Infinity)!;
      if (count === 0) return [];
      return [[request, { count, p50Ms: quantileMs(buckets, 0.5), p99Ms: quantileMs(buckets, 0.99) }]];
    }),
  );
}
