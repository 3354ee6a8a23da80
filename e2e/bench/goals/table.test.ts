/** node --test e2e/bench/goals/table.test.ts */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { goalsTable } from './table.ts';

function tableOf(name: string, etcd: number[], edgestore: number[]): string {
  const figures = [
    ...etcd.map((value) => ({ system: 'etcd' as const, name, value })),
    ...edgestore.map((value) => ({ system: 'edgestore' as const, name, value })),
  ];
  return goalsTable(figures, 1);
}

test('a missed goal says by how much, and in how many rounds it was reached', () => {
  assert.match(
    tableOf('1 put-1000 ops/s', [100, 100, 100], [110, 120, 160]),
    /\*\*1\.20\*\* \| 1\.10–1\.60 \| \*\*missed by 20 %\*\* \(reached in 1 of 3 rounds\) \|/,
  );
});

test('a lower latency reaches its goal, and a higher one misses it', () => {
  assert.match(tableOf('3 put-1000 p99 ms', [100], [50]), /3 members .* \| reached \|/);
  assert.match(tableOf('3 put-1000 p99 ms', [100], [150]), /3 members .*missed by 50 %/);
});

test('watchers are served only if they are in every round, whatever etcd does', () => {
  assert.match(tableOf('100000 watchers ms', [1, 1, 1], [1, 1, NaN]), /100,000 watchers .*missed/);
  assert.match(tableOf('100000 watchers ms', [NaN], [1]), /100,000 watchers .* \| reached \|/);
});

test('no goal is reached without figures', () => {
  assert.doesNotMatch(goalsTable([], 1), /reached/);
});
