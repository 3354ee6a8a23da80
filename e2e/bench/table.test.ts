/** node --test e2e/bench/table.test.ts */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CASES, SETUPS, operations } from './cases.ts';
import { median } from './figures/method.ts';
import type { Sample, System } from './round.ts';
import { curveTable, table } from './table.ts';

function sample(system: System, opsPerSecond: number): Sample {
  const [setup, measured] = [SETUPS[0], CASES[0]];
  assert.ok(setup !== undefined && measured !== undefined);
  return { system, setup, measured, opsPerSecond, p50Ms: 1, p99Ms: 2, rssMib: 50 };
}

test('the median of an even number of values is the mean of the middle two', () => {
  assert.equal(median([4, 1, 3, 2]), 2.5);
  assert.equal(median([9, 1, 2]), 2);
  assert.ok(Number.isNaN(median([])));
});

test('the table has ratios of medians, and the range of neighbouring rounds', () => {
  const samples = [
    sample('etcd', 100),
    sample('edgestore', 300),
    sample('etcd', 200),
    sample('edgestore', 200),
  ];
  assert.match(table(samples), /\| 150 \(100–200\) \| 250 \(200–300\) \| even \(1\.00–3\.00\) \|/);
});

test('the table has a dash for a system that was not measured', () => {
  assert.match(table([sample('etcd', 100)]), /\| 100 \| – \| +\|/);
});

test('every case has enough operations for a p99', () => {
  for (const setup of SETUPS)
    for (const measured of CASES) assert.ok(operations(setup, measured, 0.001) >= 100);
});

test('--scale does not change the number of operations of cold cases', () => {
  const setup = SETUPS[0];
  assert.ok(setup !== undefined);
  for (const measured of CASES)
    assert.equal(
      operations(setup, measured, 0.5),
      measured.cold === true ? measured.total : measured.total / 2,
    );
  assert.ok(CASES.some(({ cold }) => cold));
});

test('the curve table has the median of each window over all rounds', () => {
  const runs = new Map<System, number[][]>([
    [
      'etcd',
      [
        [1, 5],
        [2, 4],
        [3, 3],
      ],
    ],
    ['edgestore', [[9, 8]]],
  ]);
  assert.equal(
    curveTable(runs, 2_000).split('\n').slice(2).join('\n'),
    '| 1 to 2,000 | 2.000 | 9.000 |\n| 2,001 to 4,000 | 4.000 | 8.000 |',
  );
});
