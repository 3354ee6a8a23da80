import { expect, test } from '@jest/globals';
import { decodeCheckpoint } from '../kv/lease/checkpoint.ts';
import { Space } from '../replication/types.ts';
import { largestTableDuring } from '../testing/largest-table.ts';
import { twoStores } from '../testing/two-stores.ts';
import { FakeOutput, watchOf } from '../kv/watch/testing.ts';

const put = (key: string, lease: bigint) => ({ space: Space.client, key, value: new Uint8Array(), lease });

test('no table has the IDs of leases or watchers as bigints, which a client can make collide', async () => {
  const { a, wait } = await twoStores();
  const ids = Array.from({ length: 100 }, (_, i) => BigInt(i + 1));
  const useIds = async (): Promise<void> => {
    const stream = a.watch.open(new FakeOutput());
    for (const watchId of ids) stream.create(watchOf('watched', { watchId }));
    await wait(Promise.all(ids.map((id) => a.leases.grant(id, 3_600))));
    await wait(a.replica.commit(ids.map((id) => put(`key/${id}`, id))).durable);
    (await wait(a.maintenance.snapshot())).release();
    await wait(a.leases.stop());
    expect(decodeCheckpoint(a.notes.get('lease')!)?.deadlines.size).toBe(ids.length);
  };
  expect(await largestTableDuring(useIds, (key) => typeof key === 'bigint')).toBeLessThan(10);
});
