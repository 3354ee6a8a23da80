import { expect, test } from '@jest/globals';
import { WatchResponse } from '../../api/generated/etcdserverpb/rpc.ts';
import { KeyValue } from '../../api/generated/mvccpb/kv.ts';
import { errLeaseExist, errLeaseNotFound } from '../../base/errors.ts';
import { withPrefix } from './keys.ts';
import { MirroredLeases } from './leases.ts';
import { Mirror } from './mirror.ts';
import { StoreError, type StoreClient } from './store-client.ts';

const endpoint = { address: 'x:1', tls: false };

/** A store with leases and their keys, in which a lease ends when `expire` is called. */
class FakeStore {
  readonly endpoint = endpoint;
  readonly leases = new Set<bigint>();
  readonly keys = new Map<string, bigint>();
  renewed = 0;

  leaseTtl = async (id: bigint): Promise<bigint> => (this.leases.has(id) ? 60n : 0n);
  async grantLease(id: bigint): Promise<void> {
    if (this.leases.has(id)) throw new StoreError(endpoint, errLeaseExist());
    this.leases.add(id);
  }
  async renewLease(id: bigint): Promise<boolean> {
    this.renewed++;
    return this.leases.has(id);
  }
  async put(key: Buffer, _value: Buffer, lease: bigint): Promise<void> {
    if (lease !== 0n && !this.leases.has(lease)) throw new StoreError(endpoint, errLeaseNotFound());
    this.keys.set(key.toString(), lease);
  }
  expire(id: bigint): void {
    this.leases.delete(id);
    for (const [key, lease] of this.keys) if (lease === id) this.keys.delete(key);
  }

  revision = async (): Promise<bigint> => 5n;
  range = async () => ({
    kvs: [...this.keys].map(([key, lease]) => KeyValue.fromPartial({ key: Buffer.from(key), lease })),
    more: false,
  });
  /** Says that there are no changes. */
  watch = () =>
    Object.assign(
      (async function* () {
        yield WatchResponse.fromPartial({ header: { revision: 5n }, watch_id: -1n });
      })(),
      { write: () => true, cancel: () => undefined },
    );
  get client(): StoreClient {
    return this as unknown as StoreClient;
  }
}

test('a lease that an earlier import has granted is renewed before keys are attached to it', async () => {
  const [source, target] = [new FakeStore(), new FakeStore()];
  source.leases.add(7n);
  target.leases.add(7n);
  expect(await new MirroredLeases(source.client, target.client).leaseFor(7n)).toBe(7n);
  expect(target.renewed).toBe(1);
});

test('if a lease has ended only at the target, its keys are copied again', async () => {
  const [source, target] = [new FakeStore(), new FakeStore()];
  source.leases.add(7n);
  source.keys.set('a', 7n).set('b', 7n);
  const mirror = new Mirror(source.client, target.client, withPrefix(''));
  await mirror.copy();
  expect(await mirror.follow(null)).toBe(true);
  target.expire(7n);
  await mirror.leases.renew();
  expect(await mirror.follow(null)).toBe(false);
  await mirror.copy();
  expect(await mirror.follow(null)).toBe(true);
  expect(target.keys).toEqual(source.keys);

  // The same if a change of a key shows it first.
  target.expire(7n);
  await mirror.copy();
  expect(target.keys).toEqual(source.keys);
  expect(await mirror.follow(null)).toBe(false);
});
