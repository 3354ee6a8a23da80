import { status } from '@grpc/grpc-js';
import { expect, jest, test } from '@jest/globals';
import { KeyValue } from '../../api/generated/mvccpb/kv.ts';
import { keysOf, pairs, withPrefix } from './keys.ts';
import { StoreError, type StoreClient } from './store-client.ts';

test.each([
  ['', '00', '00'],
  ['ab', '6162', '6163'],
  ['a\u007f', '617f', '6180'],
])('the range of the prefix %j', (prefix, key, end) => {
  const bounds = withPrefix(prefix);
  expect([bounds.key.toString('hex'), bounds.range_end.toString('hex')]).toEqual([key, end]);
});

test('keys of two stores are paired in order', async () => {
  const store = async function* (keys: string): AsyncGenerator<KeyValue, void> {
    for (const key of keys) yield KeyValue.fromPartial({ key: Buffer.from(key) });
  };
  const found: string[] = [];
  for await (const pair of pairs(store('abdf'), store('bceg')))
    found.push(pair.map((kv) => kv?.key.toString() ?? '-').join(''));
  expect(found).toEqual(['a-', 'bb', '-c', 'd-', '-e', 'f-', '-g']);
});

test('pages stay small while keys are small, because large values may follow', async () => {
  const limits: number[] = [];
  const range = async ({ limit }: { limit: bigint }) => {
    limits.push(Number(limit));
    const kvs = [KeyValue.fromPartial({ key: Buffer.from(String(limits.length)) })];
    return { kvs, more: limits.length < 9 };
  };
  const store = { endpoint: { address: 'x:1' }, range } as unknown as StoreClient;
  for await (const kv of keysOf(store, withPrefix(''), 0n)) expect(kv.value.length).toBe(0);
  expect([limits.length, Math.max(...limits)]).toEqual([9, 500]);
});

test('the compact key and the keys with which the operator tests replication are not copied', async () => {
  const names = ['/edgestore.dev/probe/store-0', 'a', 'compact_rev_key'];
  const kvs = names.map((name) => KeyValue.fromPartial({ key: Buffer.from(name) }));
  const store = { endpoint: { address: 'x:1' }, range: async () => ({ kvs, more: false }) };
  const found: string[] = [];
  for await (const { key } of keysOf(store as unknown as StoreClient, withPrefix(''), 0n))
    found.push(key.toString());
  expect(found).toEqual(['a']);
});

test.each(['a', 'c'])('the source of an import cannot send the key %s if the prefix is b', async (key) => {
  const kvs = [KeyValue.fromPartial({ key: Buffer.from(key) })];
  const store = { endpoint: { address: 'x:1' }, range: async () => ({ kvs, more: false }) };
  const keys = keysOf(store as unknown as StoreClient, withPrefix('b'), 0n);
  await expect(keys.next()).rejects.toThrow(`x:1 has sent a key that was not asked for: "${key}"`);
});

/** A store with the keys 1 to 200, on a link on which pages of more than `keysInTime` keys time out. */
function slowStore(keysInTime: number): StoreClient {
  const endpoint = { address: 'x:1', tls: false };
  const all = Array.from({ length: 200 }, (_, i) => KeyValue.fromPartial({ key: Buffer.from([i + 1]) }));
  const range = async ({ key, limit }: { key: Buffer; limit: bigint }) => {
    if (limit > keysInTime)
      throw new StoreError(endpoint, { code: status.DEADLINE_EXCEEDED, message: 'late' });
    const rest = all.filter((kv) => kv.key.compare(key) >= 0);
    return { kvs: rest.slice(0, Number(limit)), more: rest.length > limit };
  };
  return { endpoint, range } as unknown as StoreClient;
}

test('a page that takes too long is requested again with fewer keys', async () => {
  const found: number[] = [];
  for await (const { key } of keysOf(slowStore(5), withPrefix(''), 0n)) found.push(key[0]!);
  expect(found).toEqual(Array.from({ length: 200 }, (_, i) => i + 1));
});

test('a single key that takes too long is an error', async () => {
  await expect(keysOf(slowStore(0), withPrefix(''), 0n).next()).rejects.toThrow('x:1: late');
});

test('on a slow link, pages do not grow again until they take too long', async () => {
  const store = slowStore(20);
  let nowMs = 0;
  let timeouts = 0;
  const range = async (request: { limit: bigint }) => {
    const tookMs = 3_000 * Number(request.limit);
    nowMs += Math.min(tookMs, 60_000);
    if (tookMs > 60_000) timeouts++;
    return store.range(request);
  };
  const clock = jest.spyOn(Date, 'now').mockImplementation(() => nowMs);
  const found: KeyValue[] = [];
  for await (const kv of keysOf({ range } as unknown as StoreClient, withPrefix(''), 0n)) found.push(kv);
  clock.mockRestore();
  expect([found.length, timeouts]).toEqual([200, 1]);
});

test('a list that ends before the number of keys that the store counts is an error', async () => {
  const range = async () => ({ kvs: [KeyValue.fromPartial({ key: Buffer.from('a') })], count: 1_500n });
  const store = { endpoint: { address: 'x:1' }, range } as unknown as StoreClient;
  await expect(Array.fromAsync(keysOf(store, withPrefix(''), 5n))).rejects.toThrow(
    'counts 1500 keys, but lists 1',
  );
});
