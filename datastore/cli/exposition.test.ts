import { expect, test } from '@jest/globals';
import { growth } from '../testing/growth.ts';
import { parseExposition } from './exposition.ts';

test('a series with labels', () => {
  expect(parseExposition('# comment\nup{a="1",b_c="x,y"} 2\n')).toEqual([
    { name: 'up', labels: { a: '1', b_c: 'x,y' }, value: 2 },
  ]);
});

test('a label has the value that it had before it was escaped', () => {
  expect(parseExposition('up{a="q\\"\\\\n\\n\r"} 1')[0]?.labels).toEqual({ a: 'q"\\n\n\r' });
});

test('the time to skip a malformed label does not grow with the square of its length', () => {
  expect(growth((size) => parseExposition(`up{${'a'.repeat(size)}} 1`), 1_000)).toBeLessThan(64);
});
