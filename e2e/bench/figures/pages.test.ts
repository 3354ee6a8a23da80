/** node --test e2e/bench/figures/pages.test.ts */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inTurns } from './method.ts';
import { comparisonTable, ratio, withRange, withFigures } from './pages.ts';

test('a row has rounded figures and their ratio, or says that a server failed', () => {
  const table = comparisonTable([
    ['puts/s', [[6_889], [9_852]]],
    ['put', [[108.4], [2.04]], 'ms'],
    ['watchers', [[NaN], [402]], 'ms'],
  ]);
  assert.deepEqual(table.split('\n').slice(2), [
    '| puts/s | 6,890 | 9,850 | 1.43 |',
    '| put | 108 ms | 2 ms | 0.02 |',
    '| watchers | failed | 402 ms |  |',
  ]);
});

test('a figure is a median with its range, unless a round has failed', () => {
  assert.equal(withRange([3, 1, 20], 'ms'), '3 ms (1–20)');
  assert.equal(withRange([3, 1, NaN]), 'failed');
});

test('a ratio compares the same rounds, and is even if its range includes 1', () => {
  assert.equal(ratio([12, 26, 44], [10, 20, 40]), '1.30 (1.10–1.30)');
  assert.equal(ratio([12, 26, 36], [10, 20, 40]), 'even (0.90–1.30)');
});

test('systems take turns, and each begins a round', async () => {
  let turn = 0;
  const turns = await inTurns(['a', 'b', 'c'], 3, (system) => `${system}${++turn}`);
  assert.deepEqual(turns.map(String), ['a1,a6,a8', 'b2,b4,b9', 'c3,c5,c7']);
});

test('only the places of figures that were measured change', () => {
  const place = (name: string, text: string): string => `<!-- bench ${name} -->\n\n${text}\n\n<!-- end -->`;
  const page = (first: string): string => `${place('a', first)}\n\nProse.\n\n${place('b', 'old')}\n`;
  assert.equal(withFigures(page('old'), { a: 'new $&', unknown: 'x' }), page('new $&'));
});
