import { expect, test } from '@jest/globals';
import { Space } from '../replica/types.ts';
import { twoStores } from '../testing/two-stores.ts';

const COUNT = 6_000;

/** The most entries that any Map or Set had when one was added to it. */
async function largestTableDuring(work: () => Promise<void>): Promise<number> {
  const [set, add] = [Map.prototype.set, Set.prototype.add];
  let largest = 0;
  // Spies of jest would use the Maps that they watch.
  Map.prototype.set = function (key, value) {
    largest = Math.max(largest, this.size);
    return set.call(this, key, value);
  };
  Set.prototype.add = function (value) {
    largest = Math.max(largest, this.size);
    return add.call(this, value);
  };
  try {
    await work();
  } finally {
    [Map.prototype.set, Set.prototype.add] = [set, add];
  }
  return largest;
}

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
