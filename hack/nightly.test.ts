import { expect, test } from '@jest/globals';
import { partOf } from '../e2e/suite.ts';
import { suites } from '../e2e/suites.ts';

test('the parts of the nightly run have each long suite once, and can end within the limit of their job', () => {
  const parts = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10].map((number) => partOf(suites, `${number}/10`));
  const namesOf = (some) => some.map(({ name }) => name).sort();
  expect(namesOf(parts.flat())).toEqual(namesOf(suites.filter(({ long }) => long)));
  for (const part of parts)
    expect(part.reduce((sum, { limitMinutes }) => sum + limitMinutes, 0)).toBeLessThan(240);
});

test.each(['0/8', '9/8', '3', 'a/b'])('%s is refused as a part', (part) => {
  expect(() => partOf(suites, part)).toThrow('is no part');
});
