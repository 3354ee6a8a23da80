import { expect, test } from '@jest/globals';
import { Keyspace } from './keyspace.ts';
import { LeaseIndex } from './lease-index.ts';
import { put, TestClock } from './testing/records.ts';

const names = Array.from({ length: 400 }, (_, i) => String(i));
const { sink, state } = new Keyspace({ clock: new TestClock() });
sink.applyLocal(
  names.map((name) => put(name, 'v')),
  2,
);
const entries = names.map((name) => state.keys.get(name)!);

test('a lease is listed as long as it has keys', () => {
  const index = new LeaseIndex(state.keys);
  for (const entry of entries) index.move(entry, 0n, 7n);
  expect(entries.every((entry) => index.has(7n, entry))).toBe(true);
  for (const entry of entries) index.move(entry, 7n, 0n);
  expect([...index.leases()]).toEqual([]);
});

test.each([
  [1, false],
  [100, true],
  [350, true],
])('an iteration over %i keys includes those attached meanwhile (others leave: %s)', (count, detaches) => {
  const index = new LeaseIndex(state.keys);
  for (const entry of entries.slice(0, count)) index.move(entry, 0n, 7n);
  const visited: string[] = [];
  for (const key of index.keysOf(7n)) {
    const next = entries[count + visited.length];
    if (next !== undefined) index.move(next, 0n, 7n);
    if (detaches) index.move(entries[Number(key)]!, 7n, 0n);
    visited.push(key);
  }
  expect(visited).toEqual(names);
});
