import { expect, test } from '@jest/globals';
import { growth } from '../testing/growth.ts';
import { parseQuantity, quantityBytes } from './quantity.ts';

test.each([
  ['1Gi', 1_073_741_824],
  ['500m', 1],
  ['2k', 2_000],
  [7, 7],
  ['1.5Ki', 1_536],
  ['1.5Gi', 1.5 * 2 ** 30],
  ['500M', 5e8],
  ['7', 7],
])('%s is %d bytes', (quantity, bytes) => expect(quantityBytes(quantity)).toBe(bytes));

test('an invalid quantity', () => {
  expect(parseQuantity('much')).toBeUndefined();
  expect(() => quantityBytes('1Pb')).toThrow('invalid quantity');
  expect(() => quantityBytes('much')).toThrow('invalid quantity "much"');
});

test.each([
  ['1.', 1],
  ['.5', 0.5],
  ['-1.5e3', -1_500],
  ['1.k', 1_000],
  ['.', undefined],
  ['1..', undefined],
])('%s is %s', (text, value) => expect(parseQuantity(text)).toBe(value));

test('the time to reject many digits does not grow with the square of their number', () => {
  expect(growth((size) => parseQuantity(`${'1'.repeat(size)}x`), 1_000)).toBeLessThan(64);
});
