import { expect, test } from '@jest/globals';
import { random } from '../keyspace/testing/records.ts';
import type { KeyRange } from '../keyspace/types.ts';
import { IntervalSet } from './intervals.ts';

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
