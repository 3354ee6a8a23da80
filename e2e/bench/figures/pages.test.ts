/** node --test e2e/bench/figures/pages.test.ts */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { comparisonTable, withFigures } from './pages.ts';

test('a row has rounded figures and their ratio, or says that a server failed', () => {
  const table = comparisonTable([
    ['puts/s', 6_889, 9_852],
    ['put', 108.4, 2.04, 'ms'],
    ['watchers', NaN, 402, 'ms'],
  ]);
  assert.deepEqual(table.split('\n').slice(2), [
    '| puts/s | 6,890 | 9,850 | 1.43 |',
    '| put | 108 ms | 2 ms | 0.02 |',
    '| watchers | failed | 402 ms |  |',
  ]);
});

test('only the places of figures that were measured change', () => {
  const place = (name: string, text: string): string => `<!-- bench ${name} -->\n\n${text}\n\n<!-- end -->`;
  const page = (first: string): string => `${place('a', first)}\n\nProse.\n\n${place('b', 'old')}\n`;
  assert.equal(withFigures(page('old'), { a: 'new $&', unknown: 'x' }), page('new $&'));
});
