import { expect, jest, test } from '@jest/globals';
import { logId } from '../replica/types.ts';
import { KeyMap } from './key-map.ts';
import { KeyTable } from './key-table.ts';
import { Keyspace } from './keyspace.ts';
import { put, random, TestClock, TestRecord } from './testing/records.ts';

test('holds the same entries as a Map, before and after it is divided', () => {
  const below = random(1);
  const table = new KeyTable<{ key: string }>();
  const model = new Map<string, { key: string }>();
  for (let i = 0; i < 30_000; i++) {
    const n = below(10_000);
    const entry = { key: String(n).padStart(n % 1_000 === 0 ? 20_000 : n % 200, 'k') };
    if (table.get(entry.key) !== model.get(entry.key)) throw new Error(`step ${i} finds another entry`);
    if (below(4) === 0) {
      table.delete(entry.key);
      model.delete(entry.key);
    } else {
      table.put(entry);
      model.set(entry.key, entry);
    }
  }
  const values = [...table.values()];
  expect([table.size, values.length, new Set(values).size]).toEqual(Array(3).fill(model.size));
  expect(values.every((entry) => model.get(entry.key) === entry)).toBe(true);
  expect(model.size).toBeGreaterThan(4_096);
});

test('no Map holds all keys of a large keyspace, since it would grow in one step', () => {
  const keyspace = new Keyspace({ clock: new TestClock() });
  const set = jest.spyOn(KeyMap.prototype, 'set');
  const writes = Array.from({ length: 20_000 }, (_, i) => put(`/registry/pods/team-${i}/web`, ''));
  keyspace.sink.applyRecord(new TestRecord(1, logId(1, 7), writes), 2);
  const sizes = [...new Set(set.mock.contexts as KeyMap<unknown>[])].map(({ size }) => size);
  set.mockRestore();
  // The first one was divided.
  expect(sizes[0]).toBeLessThan(5_000);
  expect(Math.max(...sizes.slice(1))).toBeLessThan(200);
});
