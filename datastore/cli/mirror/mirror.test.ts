import { expect, test } from '@jest/globals';
import { KeyValue } from '../../api/generated/mvccpb/kv.ts';
import { WatchResponse, type RangeRequest, type WatchRequest } from '../../api/generated/etcdserverpb/rpc.ts';
import { withPrefix } from './keys.ts';
import { Mirror } from './mirror.ts';
import type { StoreClient } from './store-client.ts';

test('an import from a store in which nothing changes does not wait for a change', async () => {
  const starts: (bigint | undefined)[] = [];
  const store = {
    endpoint: { address: 'x:1', tls: false },
    revision: async () => 5n,
    range: async () => ({ kvs: [], more: false }),
    watch: () =>
      Object.assign(
        (async function* () {
          yield WatchResponse.fromPartial({ header: { revision: 5n }, watch_id: -1n });
        })(),
        {
          write({ request_union: request }: WatchRequest) {
            if (request?.$case === 'create_request') starts.push(request.value.start_revision);
            return true;
          },
          cancel: () => undefined,
        },
      ),
  } as unknown as StoreClient;
  const mirror = new Mirror(store, store, withPrefix(''));
  await mirror.copy();
  expect(await mirror.follow(null)).toBe(true);
  // With a later start revision, etcd would not answer the progress requests.
  expect(starts).toEqual([5n]);
});

/** A store with at most the key `k`. @param past, present its lease at revision 5 and now; null: no key */
function storeWith(past: bigint | null, present: bigint | null, ttl = 0n) {
  const deleted: string[] = [];
  const store = {
    endpoint: { address: 'x:1', tls: false },
    range: async ({ revision = 0n }: Partial<RangeRequest>) => {
      const lease = revision === 0n ? present : past;
      const kvs = lease === null ? [] : [KeyValue.fromPartial({ key: Buffer.from('k'), lease })];
      return { kvs, more: false };
    },
    leaseTtl: async () => ttl,
    delete: async (key: Buffer) => void deleted.push(key.toString()),
  };
  return Object.assign(store as unknown as StoreClient, { deleted });
}

function verify(source: StoreClient, target: StoreClient) {
  const mirror = new Mirror(source, target, withPrefix(''));
  mirror.applied = 5n;
  return mirror.verify();
}

test('a key that expires at both stores during the comparison is no difference', async () => {
  expect(await verify(storeWith(7n, null), storeWith(null, null))).toMatchObject({ keys: 1 });
});

test('a key whose lease ended before it was copied does not stay at the target for ever', async () => {
  const target = storeWith(0n, 0n);
  await verify(storeWith(7n, null), target);
  expect(target.deleted).toEqual(['k']);
});

test('a key that the source keeps although its lease does not exist stays at the target', async () => {
  const target = storeWith(0n, 0n);
  await verify(storeWith(7n, 7n), target);
  expect(target.deleted).toEqual([]);
});

test.each([null, 0n, 8n])(
  'a key with a lease that still exists differs from one with lease %s',
  async (lease) => {
    await expect(verify(storeWith(7n, 7n, 60n), storeWith(lease, lease))).rejects.toThrow('1 keys differ');
  },
);

/** A store that cannot send the events of revision 5. @param last its current revision */
function storeAfterLargeRevision(last: bigint, cancel_reason = 'too large') {
  const starts: bigint[] = [];
  const store = {
    endpoint: { address: 'x:1', tls: false },
    revision: async () => last,
    watch: () =>
      Object.assign(
        (async function* () {
          yield WatchResponse.fromPartial({ canceled: true, compact_revision: 6n, cancel_reason });
          yield WatchResponse.fromPartial({ header: { revision: last }, watch_id: -1n });
        })(),
        {
          write({ request_union: request }: WatchRequest) {
            if (request?.$case === 'create_request') starts.push(request.value.start_revision);
          },
          cancel: () => undefined,
        },
      ),
  } as unknown as StoreClient;
  const mirror = new Mirror(store, store, withPrefix(''));
  mirror.applied = 5n;
  return { mirror, starts };
}

test.each([
  ['is the last', 5n, [5n]],
  ['has others after it', 9n, [5n, 6n]],
])('a copied revision that is too large to watch and %s is not copied again', async (_, last, expected) => {
  const { mirror, starts } = storeAfterLargeRevision(last);
  expect(await mirror.follow(null)).toBe(true);
  expect([mirror.applied, starts]).toEqual([last, expected]);
});

test('a compaction at the next revision is not taken for a large revision', async () => {
  expect(await storeAfterLargeRevision(9n, '').mirror.follow(null)).toBe(false);
});
