import { expect, test } from '@jest/globals';
import { growth } from '../testing/growth.ts';
import { parseExposition } from './exposition.ts';

test('a series with labels', () => {
  expect(parseExposition('# comment\nup{a="1",b_c="x,y"} 2\n')).toEqual([
    { name: 'up', labels: { a: '1', b_c: 'x,y' }, value: 2 },
  ]);
});

test('the time to skip a malformed label does not grow with the square of its length', () => {
  expect(growth((size) => parseExposition(`up{${'a'.repeat(size)}} 1`), 1_000)).toBeLessThan(64);
});
