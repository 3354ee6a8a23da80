/** What a write keeps in memory counts toward the quota. */
import { expect, test } from '@jest/globals';
import { limits } from '../base/limits.ts';
import { runAtOnce } from '../host/time-slices.ts';
import { checkInvariants } from '../testing/keyspace-invariants.ts';
import { twoStores } from '../testing/two-stores.ts';
import { op, txnRequest } from '../kv/txn/testing/requests.ts';

const request = { lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false };

/** A small object in which the path of each field is long. */
function withLongPaths(value: number): Buffer {
  const fields = Object.fromEntries(Array.from({ length: 120 }, (_, i) => [`f${i}`, value]));
  const spec = { ['n'.repeat(1_000)]: fields };
  return Buffer.from(JSON.stringify({ apiVersion: 'x.io/v1', kind: 'Foo', metadata: { uid: 'u' }, spec }));
}

test('merge metadata that is much larger than its object counts toward the quota', async () => {
  const { a, b, wait, pull } = await twoStores();
  const key = '/registry/foos/x';
  for (const value of [1, 2]) await wait(a.kv.put({ ...request, key, value: withLongPaths(value) }));
  await pull(b, a);
  for (const { kv, keyspace } of [a, b]) {
    await wait(kv.compact(keyspace.visibleRevision, true));
    const heldBytes = keyspace.get(key)!.record.bytes.length;
    expect(heldBytes).toBeGreaterThan(100_000);
    expect(keyspace.bytes).toBeGreaterThan(0.9 * heldBytes);
  }
  // A merge record with the same value takes the place of this version, and lists no fields.
  const { keyspace, replica } = a;
  const merged = { space: 0, key, value: withLongPaths(2), lease: 0n, merged: true } as const;
  await wait(replica.commit([merged]).durable);
  expect(keyspace.bytes).toBeLessThan(10_000);
  checkInvariants(keyspace);
});

test('the next request is refused when merge metadata has filled the quota', async () => {
  const { a, wait } = await twoStores(undefined, [], { quotaBytes: 1_000_000 });
  const puts = (value: number) =>
    Array.from({ length: 30 }, (_, i) => op.put(`/registry/foos/${i}`, withLongPaths(value).toString()));
  await wait(a.kv.txn(txnRequest([], puts(1))));
  await wait(a.kv.txn(txnRequest([], puts(2))));
  const outcome = await wait(a.kv.txn(txnRequest([], puts(3)))).catch(String);
  expect(outcome).toContain('database space exceeded');
});

test('the value of a local key does not keep its request in memory', async () => {
  const { a, wait } = await twoStores(undefined, ['local/']);
  const value = Buffer.alloc(1_000_000, 'v').subarray(0, 100);
  await wait(a.kv.put({ ...request, key: 'local/x', value }));
  const stored = a.keyspace.get('local/x')!.value;
  expect([value.equals(stored), stored.buffer.byteLength]).toEqual([true, value.length]);
});

test('the history of small keys does not keep a copy of their large transaction each', async () => {
  const { a, b, wait, pull } = await twoStores();
  const write = (key: string, value: Uint8Array | null) => ({ space: 0, key, value, lease: 0n }) as const;
  const keys = ['a', 'b', 'c', 'd'];
  const small = keys.map((key) => write(key, Buffer.from(key)));
  const { revision, durable } = a.replica.commit([write('large', new Uint8Array(100_000)), ...small]);
  await wait(durable);
  // As that of leases, this garbage leaves no history.
  const garbage = { ...write('garbage', new Uint8Array(limits.segment_bytes)), space: 1 } as const;
  for (const key of keys) {
    await pull(b, a);
    for (let i = 0; i < 3; i++) await wait(a.replica.commit([write(key, Uint8Array.of(i))]).durable);
    for (const value of [garbage.value, new Uint8Array(0)])
      await wait(a.replica.commit([{ ...garbage, value }]).durable);
  }
  await pull(b, a);
  expect(a.keyspace.get('large')!.record.writes).toHaveLength(1);
  for (const { keyspace } of [a, b]) {
    const oldest = keys.map((key) => keyspace.state.keys.get(key)!.older![0]!);
    expect(oldest.map(({ value }) => Buffer.from(value).toString())).toEqual(keys);
    for (const { value } of oldest) expect(value.buffer.byteLength).toBeLessThan(20_000);
    expect(keyspace.state.storage.memoryBytes).toBeLessThan(100);
    expect(oldest[0]!.record.originRevision).toBe(revision);
    checkInvariants(keyspace);
  }
});

test('a backup does not keep a copy of a large transaction for each of its small keys', async () => {
  const { a, wait } = await twoStores();
  const write = (key: string, value: Uint8Array) => ({ space: 0, key, value, lease: 0n }) as const;
  const keys = ['a', 'b', 'c', 'd'];
  const small = keys.map((key) => write(key, Buffer.from(key)));
  await wait(a.replica.commit([write('large', new Uint8Array(100_000)), ...small]).durable);
  const view = a.keyspace.compactor.openView();
  const garbage = { ...write('garbage', new Uint8Array(limits.segment_bytes)), space: 1 } as const;
  for (const key of keys) {
    await wait(a.replica.commit([write(key, Uint8Array.of(0))]).durable);
    // The history loses the old version before the log drops it.
    await wait(a.kv.compact(a.keyspace.visibleRevision, true));
    for (const value of [garbage.value, new Uint8Array(0)])
      await wait(a.replica.commit([{ ...garbage, value }]).durable);
  }
  const values: Uint8Array[] = [];
  runAtOnce(view.scan(({ key, value }) => keys.includes(key) && values.push(value)));
  expect(values.map((value) => Buffer.from(value).toString())).toEqual(keys);
  for (const { buffer } of values) expect(buffer.byteLength).toBeLessThan(20_000);
  expect(a.keyspace.state.storage.memoryBytes).toBeLessThan(100);
  checkInvariants(a.keyspace);
});
