/** node --test e2e/bench/cluster-size/ratios.test.ts */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lowestAllowed } from './ratios.ts';

test('a ratio may fall as far below its lowest run as that is below the median', () => {
  assert.equal(lowestAllowed([10, 120, 8, 16, 17]), 4);
});
