/** node --test e2e/bench/cluster-size/request-times.test.ts */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requestTimes } from './request-times.ts';

/** @param counts of the requests that took at most 1 s, at most 2 s, and any time */
const histogram = (verb: string, subresource: string, counts: readonly number[]) =>
  ['1', '2', '+Inf'].map((le, i) => ({
    name: 'apiserver_request_duration_seconds_bucket',
    labels: { verb, resource: 'pods', subresource, le },
    value: counts[i]!,
  }));

test('only the requests between the scrapes count, and bindings are apart from creations', () => {
  const before = [...histogram('POST', '', [500, 500, 500]), ...histogram('LIST', '', [3, 3, 3])];
  const after = [
    ...histogram('POST', '', [500, 600, 600]),
    ...histogram('LIST', '', [3, 3, 3]),
    ...histogram('POST', 'binding', [80, 80, 100]),
    ...histogram('WATCH', '', [0, 0, 9]),
  ];
  assert.deepEqual(requestTimes(before, after), {
    'POST pods': { count: 100, p50Ms: 1_500, p99Ms: 1_990 },
    'POST pods/binding': { count: 100, p50Ms: 625, p99Ms: 2_000 },
  });
});
