import { expect, test } from '@jest/globals';
import { largestTableDuring } from '../testing/largest-table.ts';
import { LeaseIndex } from './lease-index.ts';
import type { KeyValue } from './types.ts';

const entries = Array.from({ length: 40_000 }, (_, i) => ({ key: String(i) }));
const attached = { lease: 7n } as KeyValue;

test('no Set holds all keys of a large lease', async () => {
  const index = new LeaseIndex();
  const largest = await largestTableDuring(async () =>
    entries.forEach((entry) => index.move(entry, null, 7n)),
  );
  expect(largest).toBeLessThan(16_384);
  expect(entries.every((entry) => index.has(7n, entry))).toBe(true);
  for (const entry of entries) index.move(entry, attached, 0n);
  expect([...index.leases()]).toEqual([]);
});

test.each([
  [1, false],
  [16_384, true],
  [35_000, true],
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
