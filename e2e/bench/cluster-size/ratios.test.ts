/** node --test e2e/bench/cluster-size/ratios.test.ts */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasFallen } from './ratios.ts';

test('a ratio may fall as far below the lowest of the baseline as that is below its median', () => {
  assert.equal(hasFallen([10, 120, 8, 16, 17], [4]), false);
  assert.equal(hasFallen([10, 120, 8, 16, 17], [3.9]), true);
});

test('if the baseline has no spread, a ratio may fall by a tenth', () => {
  assert.equal(hasFallen([10], [9.1]), false);
  assert.equal(hasFallen([10, 10, 10], [8.9]), true);
});

test('a ratio has not fallen if one attempt was fast enough', () => {
  assert.equal(hasFallen([10, 10, 10], [2, 10, 2]), false);
});
