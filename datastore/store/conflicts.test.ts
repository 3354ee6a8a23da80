import { expect, test } from '@jest/globals';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { Conflict } from '../kv/keyspace/conflict.ts';
import { limits } from '../base/limits.ts';
import { logId, Space } from '../replication/types.ts';
import { Conflicts } from './conflicts.ts';

const conflict = (key: string, value: Uint8Array | null): Conflict => ({
  key,
  space: Space.client,
  kind: 'opaque',
  rule: 'last-writer',
  path: '',
  winner: { lamport: 2, log: logId(1, 7) },
  loser: { lamport: 1, log: logId(0, 5) },
  value,
});

test('the alarm for a lost compare-and-swap ends after an hour, and a replay does not raise it', () => {
  let nowMs = 1_000;
  const log = new Conflicts({ wallMs: () => nowMs });
  const lostSwap = { ...conflict('k', null), compareAndSwap: true as const };
  log.add(lostSwap);
  log.recovered();
  expect([log.hasRecentLostSwap, log.lostSwaps]).toEqual([false, 0]);
  log.add(lostSwap);
  nowMs += 3_599_000;
  expect([log.hasRecentLostSwap, log.lostSwaps]).toEqual([true, 1]);
  nowMs += 1_000;
  expect([log.hasRecentLostSwap, log.lostSwaps]).toEqual([false, 1]);
});

test('losing writes are counted and kept with a copy of their value', () => {
  const log = new Conflicts({ wallMs: () => 1_000 });
  const value = new Uint8Array([1, 2]);
  log.add(conflict('replayed', value));
  log.recovered();
  log.add(conflict('k', value));
  log.add(conflict('gone', null));
  log.addUnsalvaged('aside', value, { lamport: 9, log: logId(3, 1) });
  value.fill(0);
  expect(log.entries).toMatchObject([
    { key: 'replayed', timeMs: null },
    {
      key: 'k',
      timeMs: 1_000,
      space: 'client',
      rule: 'last-writer',
      winner: { lamport: 2, log: '1.00000007' },
      loser: { lamport: 1, log: '0.00000005' },
      size: 2,
      value: new Uint8Array([1, 2]),
    },
    { key: 'gone', size: null, value: null },
    { key: 'aside', rule: 'unseen', winner: null, loser: { lamport: 9, log: '3.00000001' } },
  ]);
  expect([...log.counts]).toEqual([
    { kind: 'opaque', rule: 'last-writer', count: 2 },
    { kind: 'opaque', rule: 'unseen', count: 1 },
  ]);
});

test('the list is bounded, drops the oldest first, and keeps only the size of long values', () => {
  const log = new Conflicts({ wallMs: () => 1 });
  log.recovered();
  for (let i = 0; i < limits.conflict_entries * 3; i++) log.add(conflict(`k${i}`, null));
  expect(log.entries.length).toBe(limits.conflict_entries);
  expect(log.entries.at(-1)!.key).toBe(`k${limits.conflict_entries * 3 - 1}`);
  expect(log.dropped).toBe(limits.conflict_entries * 2);
  log.add(conflict('long', new Uint8Array(limits.conflict_value_bytes + 1)));
  expect(log.entries.at(-1)).toMatchObject({ size: limits.conflict_value_bytes + 1, value: null });
  for (let i = 0; i < limits.conflict_entries; i++)
    log.add(conflict(`v${i}`, new Uint8Array(limits.conflict_value_bytes)));
  const kept = log.entries.reduce((sum, entry) => sum + (entry.value?.length ?? 0), 0);
  expect(kept).toBeLessThanOrEqual(limits.conflict_edit_values_bytes);
  expect(kept).toBeGreaterThan(limits.conflict_edit_values_bytes / 2);
  expect([...log.counts]).toEqual([
    { kind: 'opaque', rule: 'last-writer', count: limits.conflict_entries * 4 + 1 },
  ]);
});

test('entries with long keys or paths are dropped, and their memory is freed', async () => {
  const log = new Conflicts({ wallMs: () => 0 });
  const long = 'x'.repeat(limits.conflict_bytes / 2);
  const added = Array.from({ length: 20 }, (_, i) => {
    log.add(i < 10 ? conflict(long + i, null) : { ...conflict('k', null), path: long + i });
    return new WeakRef(log.entries.at(-1)!.loser);
  });
  // What a WeakRef was made for is kept until the end of the turn.
  await new Promise((resolve) => setImmediate(resolve));
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
  expect(added.filter((entry) => entry.deref() !== undefined).length).toBeLessThan(5);
  expect([log.entries.length, log.dropped]).toEqual([1, 19]);
});

test('a client that makes up kinds of objects cannot make the counts grow without bound', () => {
  const log = new Conflicts({ wallMs: () => 0 });
  log.recovered();
  log.add({ ...conflict('k', null), kind: 'x'.repeat(100_000) });
  expect(log.entries[0]!.kind).toBe('other');
  for (let i = 0; i < 2_000; i++) log.add({ ...conflict('k', null), kind: `Kind${i}` });
  log.add({ ...conflict('k', null), kind: 'Kind0' });
  const counts = [...log.counts];
  expect(counts.length).toBe(limits.conflict_kinds + 1);
  expect(counts.find(({ kind }) => kind === 'Kind0')!.count).toBe(2);
  expect(counts.reduce((sum, { count }) => sum + count, 0)).toBe(2_002);
});
