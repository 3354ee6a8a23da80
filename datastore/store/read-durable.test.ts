import { expect, test } from '@jest/globals';
import { putRequest } from '../testing/simulation/clients/requests.ts';
import { twoStores } from '../testing/two-stores.ts';
import { readDurable } from './read-durable.ts';

test.each([1, 5_000])('a lease is reported as ended only when its %i keys are gone, too', async (keys) => {
  const { a, wait, work } = await twoStores();
  await wait(a.leases.grant(7n, 60));
  const puts = Array.from({ length: keys }, async (_, i) => a.kv.put(putRequest(`k${i}`, Buffer.of(1), 7n)));
  await wait(Promise.all(puts));
  work.readingMs = 1;
  const revoked = a.leases.revoke(7n);
  async function keysWhenEnded(): Promise<unknown[]> {
    while (await readDurable(a.replica, () => a.leases.exists(7n))) await a.replica.writeQueue.changing;
    return [a.keyspace.get('k0'), a.keyspace.get(`k${keys - 1}`)];
  }
  expect(await wait(keysWhenEnded())).toEqual([null, null]);
  await wait(revoked);
});
