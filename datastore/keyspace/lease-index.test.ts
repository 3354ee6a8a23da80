import { expect, test } from '@jest/globals';
import { LeaseIndex } from './lease-index.ts';
import type { KeyValue } from './types.ts';

const entries = Array.from({ length: 400 }, (_, i) => ({ key: String(i) }));
const attached = { lease: 7n } as KeyValue;

test('a lease is listed as long as it has keys', () => {
  const index = new LeaseIndex();
  for (const entry of entries) index.move(entry, null, 7n);
  expect(entries.every((entry) => index.has(7n, entry))).toBe(true);
  for (const entry of entries) index.move(entry, attached, 0n);
  expect([...index.leases()]).toEqual([]);
});

test.each([
  [1, false],
  [100, true],
  [350, true],
])('an iteration over %i keys includes those attached meanwhile (others leave: %s)', (count, detaches) => {
  const index = new LeaseIndex();
  for (const entry of entries.slice(0, count)) index.move(entry, null, 7n);
  const visited: string[] = [];
  for (const key of index.keysOf(7n)) {
    const next = entries[count + visited.length];
    if (next !== undefined) index.move(next, null, 7n);
    if (detaches) index.move(entries[Number(key)]!, attached, 0n);
    visited.push(key);
  }
  expect(visited).toEqual(entries.map(({ key }) => key));
});
