import assert from 'node:assert/strict';
import { test } from 'node:test';
import { slowestTable } from './slowest.ts';

test('a rare function that holds up the slowest write comes first, with its caller', () => {
  const node = (id, functionName, children) => ({ id, callFrame: { functionName }, children });
  const nodes = [node(1, '(root)', [2, 3]), node(2, 'put'), node(3, 'tick', [4]), node(4, 'collect')];
  // No write waits for the last ten samples.
  const samples = [...Array(95).fill(2), 3, 4, 4, 4, 4, ...Array(10).fill(3)];
  const profile = { nodes, samples, startTime: 1_000, timeDeltas: samples.map(() => 1) };
  const quick = Array.from({ length: 95 }, (_, i) => ({ fromUs: 1_000 + i, toUs: 1_001 + i }));
  const table = slowestTable('', [{ fromUs: 1_095, toUs: 1_100 }, ...quick], [profile]);
  assert.deepEqual(table.split('\n').slice(2), [
    '| `tick` | 100.0 % | 5.0 % |',
    '| `collect` | 80.0 % | 4.0 % |',
  ]);
});
