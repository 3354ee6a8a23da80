import { expect, test } from '@jest/globals';
import { LargeSet } from './large-set.ts';

const COUNT = 40_000;

function filled(): LargeSet<number> {
  const set = new LargeSet<number>();
  for (let i = 0; i < COUNT; i++) set.add(i);
  return set;
}

test('has each item once, also if an earlier part has room for it', () => {
  const set = filled();
  expect([set.delete(0), set.delete(0)]).toEqual([true, false]);
  set.add(COUNT - 1);
  expect([set.size, [...set].length]).toEqual([COUNT - 1, COUNT - 1]);
  expect([set.delete(COUNT - 1), set.has(COUNT - 1), set.has(COUNT - 2)]).toEqual([true, false, true]);
});

test('an iteration visits the items that stay, and none that was deleted before its turn', () => {
  const set = filled();
  let sum = 0;
  for (const item of set) {
    sum += item % 2 === 0 ? 1 : COUNT;
    set.delete(item);
    set.delete(item + 1);
  }
  expect([sum, set.size]).toEqual([COUNT / 2, 0]);
});
