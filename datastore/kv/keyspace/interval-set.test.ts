import { describe, expect, jest, test } from '@jest/globals';
import { IntervalSet } from './interval-set.ts';
import { random } from './testing/records.ts';
import type { KeyRange } from './types.ts';

const KEYS = [...'abcdefghijklmnop'].flatMap((key) => [key, `${key}\0`]);
const contains = ({ start, end }: KeyRange, key: string): boolean =>
  end === undefined ? key === start : key >= start && (end === '\0' || key < end);

test('has exactly the keys of the ranges that were added or moved to it', () => {
  const below = random(1);
  for (let round = 0; round < 2_000; round++) {
    const sets = [new IntervalSet(), new IntervalSet()] as const;
    const ranges = Array.from({ length: below(10) }, (): KeyRange => {
      const at = below(KEYS.length);
      const end = below(3) === 0 ? undefined : (KEYS[Math.max(0, at + below(10) - 1)] ?? '\0');
      return end === undefined ? { start: KEYS[at]! } : { start: KEYS[at]!, end };
    });
    for (const range of ranges) sets[below(2)]!.add(range);
    sets[0].moveFrom(sets[1]);
    const expected = KEYS.filter((key) => ranges.some((range) => contains(range, key)));
    expect(KEYS.filter((key) => sets[0].has(key))).toEqual(expected);
  }
});

describe('covers', () => {
  const set = IntervalSet.of([
    { start: 'k' },
    { start: 'a', end: 'c' },
    { start: 'c', end: 'e' },
    { start: 'b', end: 'd' },
    { start: 'x', end: '\0' },
  ]);

  test('a range is covered by several ranges together', () => {
    expect(set.covers({ start: 'a', end: 'e' })).toBe(true);
    expect(set.covers({ start: 'a', end: 'e\0' })).toBe(false);
    expect(set.covers({ start: '`', end: 'b' })).toBe(false);
    expect(set.covers({ start: 'a', end: '\0' })).toBe(false);
  });

  test('a single key', () => {
    expect(set.covers({ start: 'k' })).toBe(true);
    expect(set.covers({ start: 'k', end: 'k\0' })).toBe(true);
    expect(set.covers({ start: 'k', end: 'l' })).toBe(false);
    expect(set.covers({ start: 'k\0' })).toBe(false);
  });

  test('an open end', () => {
    expect(set.covers({ start: 'y', end: '\0' })).toBe(true);
    expect(set.covers({ start: 'y', end: 'z' })).toBe(true);
    expect(set.covers({ start: 'w', end: '\0' })).toBe(false);
  });

  test('an empty range outside of the set is not covered', () => {
    expect(set.covers({ start: 'm', end: 'b' })).toBe(false);
  });
});

test('a set of many ranges is built without inserting them one by one', () => {
  const ranges = Array.from({ length: 100 }, (_, i) => ({ start: `k${i}` }));
  const splice = jest.spyOn(Array.prototype, 'splice');
  const set = IntervalSet.of(ranges);
  const insertions = splice.mock.calls.length;
  splice.mockRestore();
  expect(insertions).toBe(0);
  expect(ranges.every((range) => set.covers(range))).toBe(true);
});

test('any three ranges give the same set at once as one by one', () => {
  const keys = ['a', 'a\0', 'b', 'c'];
  const ranges = keys.flatMap((start) => [undefined, '\0', ...keys].map((end) => ({ start, end })));
  const triples = ranges.flatMap((a) => ranges.flatMap((b) => ranges.map((c) => [a, b, c])));
  const different = triples.filter((triple) => {
    const [atOnce, oneByOne] = [IntervalSet.of(triple), new IntervalSet()];
    for (const range of triple) oneByOne.add(range);
    return ranges.some((range) => atOnce.covers(range) !== oneByOne.covers(range));
  });
  expect(different).toEqual([]);
});
