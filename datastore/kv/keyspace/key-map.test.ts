import { expect, test } from '@jest/globals';
import { logId } from '../../replication/types.ts';
import { KeyMap } from './key-map.ts';
import { Keyspace } from './keyspace.ts';
import { put, recordIn, TestClock } from './testing/records.ts';

test('holds short and long keys', () => {
  const map = new KeyMap<number>();
  const keys = [1, 16_383, 16_384, 100_000].flatMap((length) =>
    ['a', 'b'].map((end) => end.padStart(length)),
  );
  for (const [i, key] of keys.entries()) map.set(key, i);
  expect(keys.map((key) => map.get(key))).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
  expect([...map.values()]).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
  for (const key of keys.slice(0, 5)) map.delete(key);
  expect(keys.map((key) => map.get(key) !== undefined)).toEqual([...Array(5).fill(false), true, true, true]);
  expect(map.size).toBe(3);
});

test('a keyspace with many keys of the same great length answers', async () => {
  const clock = new TestClock();
  const keyspace = new Keyspace({ clock });
  const key = (i: number): string => String(i).padStart(16_384, 'k');
  // In a plain Map each look-up compares all of these keys, which takes minutes.
  for (let i = 0; i < 8_000; i++) {
    keyspace.sink.applyRecord(recordIn(keyspace, i + 1, logId(1, 7), [put(key(i), 'v', 9n)]), i + 2);
    if (i % 100 === 0) await new Promise<void>((resolve) => setImmediate(resolve));
  }
  expect(keyspace.get(key(7_999), 8_001)).not.toBeNull();
  expect(keyspace.get(key(8_000), 8_001)).toBeNull();
  expect([...keyspace.leases.keysOf(9n)]).toHaveLength(8_000);
}, 20_000);
