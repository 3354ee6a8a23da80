/** Limits for the figures that `npm run figures` prints. `npm run lint:imports` forbids import cycles. */
import { expect, test } from '@jest/globals';
import { sourceFigures } from './figures.ts';

/** Product files that may have more than 400 lines, with the reasons. */
const LONG: Readonly<Record<string, string>> = {};

const figures = sourceFigures();

test('no line is longer than 110 columns', () => {
  expect(figures.wideLines).toEqual([]);
});

test('less than 2 % of the type names are defined in several product files', () => {
  expect(figures.sharedTypeNames.size / figures.typeNames).toBeLessThan(0.02);
});

test('at most three product files have more than 400 lines, each with a reason', () => {
  expect(Object.keys(LONG).length).toBeLessThanOrEqual(3);
  expect(figures.longFiles.map(([file]) => file).filter((file) => LONG[file] === undefined)).toEqual([]);
});
