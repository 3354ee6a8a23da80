import { expect, test } from '@jest/globals';
import { Space } from '../replica/types.ts';
import { largestTableDuring } from '../testing/largest-table.ts';
import { twoStores } from '../testing/two-stores.ts';

const COUNT = 6_000;

const put = (key: string, lease: bigint) => ({ space: Space.client, key, value: new Uint8Array(), lease });

test('no Map or Set holds all keys or leases, since it would grow in one step', async () => {
  const { a, wait } = await twoStores();
  const largest = await largestTableDuring(async () => {
    for (let at = 1; at <= COUNT; at += 1_000) {
      const ids = Array.from({ length: 1_000 }, (_, i) => BigInt(at + i));
      await wait(Promise.all(ids.map((id) => a.leases.grant(id, 3_600))));
      await wait(a.replica.commit(ids.map((id) => put(`key/${id}`, id))).durable);
    }
    (await wait(a.maintenance.snapshot())).release();
    // This writes a checkpoint.
    await wait(a.leases.stop());
  });
  expect(largest).toBeGreaterThan(1_000);
  expect(largest).toBeLessThan(5_000);
});
