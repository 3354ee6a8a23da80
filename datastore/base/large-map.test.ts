import { expect, jest, test } from '@jest/globals';
import { random } from '../keyspace/testing/records.ts';
import { largestTableDuring } from '../testing/largest-table.ts';
import { hashOfText, LargeMap } from './large-map.ts';

test('holds the same entries as a Map, while it is small and when it is large', () => {
  const below = random(1);
  const map = new LargeMap<number>();
  const model = new Map<string, number>();
  for (let i = 0; i < 30_000; i++) {
    const n = below(10_000);
    const key = String(n).padStart(n % 200, 'k');
    if (map.get(key) !== model.get(key) || map.has(key) !== model.has(key) || map.size !== model.size)
      throw new Error(`they differ in step ${i}`);
    const isDeletion = below(4) === 0;
    for (const each of [map, model])
      if (isDeletion) each.delete(key);
      else each.set(key, i);
  }
  expect(model.size).toBeGreaterThan(4_096);
  expect([...map].map(String).sort()).toEqual([...model].map(String).sort());
  expect([...map.keys()]).toEqual([...map].map(([key]) => key));
  expect([...map.values()]).toEqual([...map].map(([, value]) => value));
});

test.each([4_000, 6_000])(
  'an iteration over %i entries visits each once, while others come and go',
  (count) => {
    const map = new LargeMap<number>();
    for (let n = 0; n < count; n++) map.set(String(n), n);
    const visited: number[] = [];
    for (const n of map.values()) {
      if (n < 0) continue;
      visited.push(n);
      map.set(String(-n - 1), -1);
      if (n % 2 === 0) map.delete(String(n));
    }
    expect([visited.length, new Set(visited).size]).toEqual([count, count]);
  },
);

test('no Map holds all keys that end in the same 128 bytes', async () => {
  const keys = Array.from({ length: 25_000 }, (_, n) => `${n}${'e'.repeat(128)}`);
  expect(new Set(keys.map(hashOfText)).size).toBe(1);
  const map = new LargeMap<number>();
  expect(await largestTableDuring(async () => keys.forEach((key, n) => map.set(key, n)))).toBeLessThan(
    16_384,
  );
  expect(keys.every((key, n) => map.get(key) === n)).toBe(true);
  for (const key of keys) map.set(key, 0);
  expect(map.size).toBe(keys.length);
  for (const key of map.keys()) map.delete(key);
  expect(map.size).toBe(0);
});

test('a table that has been large keeps no empty shards', () => {
  const map = new LargeMap<number>();
  for (let n = 0; n < 6_000; n++) map.set(String(n), n);
  for (let n = 0; n < 5_999; n++) map.delete(String(n));
  expect([map.get('0'), map.has('1'), map.delete('2')]).toEqual([undefined, false, false]);
  const visits = jest.spyOn(Map.prototype, 'values');
  const left = [...map.values()];
  const maps = visits.mock.calls.length;
  visits.mockRestore();
  // The first Map, and the shard of the last entry.
  expect([left, maps]).toEqual([[5_999], 2]);
});
