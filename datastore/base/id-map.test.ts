import { expect, test } from '@jest/globals';
import { IdMap } from './id-map.ts';

test('keeps IDs of either sign apart', () => {
  const map = new IdMap<number>();
  const ids = [0n, 1n, -1n, 2n ** 63n - 1n, -(2n ** 63n)];
  ids.forEach((id, n) => map.set(id, n));
  expect([...map].map(String)).toEqual(ids.map((id, n) => `${id},${n}`));
  expect([map.delete(1n), map.delete(1n), map.get(-1n), map.size]).toEqual([true, false, 2, 4]);
  map.clear();
  expect([map.has(0n), map.size]).toEqual([false, 0]);
});
