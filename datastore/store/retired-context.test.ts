/**
 * A record's context does not list retired logs. If the record and the retirement arrive in one batch, every
 * merge must already see that the author knew those logs.
 */
import { expect, test } from '@jest/globals';
import { removing } from '../replication/membership/configuration.ts';
import { configMap, MAP, put, SalvageCluster } from '../testing/salvage-cluster.ts';

/** r2 has written the object and was removed. r0 has retired its log, and r1 does not know that yet. */
async function retiredAtOneOfTwo() {
  const cluster = new SalvageCluster(3);
  await cluster.start();
  const [r0, r1] = cluster.stores;
  await cluster.write(2, configMap({ a: 'old' }));
  await cluster.exchange(2, 0, 1, 2);
  await cluster.decide(removing(3n), 0, 1);
  for (let round = 0; round < 10 && r0!.replica.logs.retired.size === 0; round++) {
    await cluster.pull(r1!, r0!);
    await cluster.pull(r0!, r1!);
  }
  expect([r0, r1].map((store) => store!.replica.logs.retired.size)).toEqual([1, 0]);
  return cluster;
}

test('a deletion wins over an update of an object that a removed member has created', async () => {
  const cluster = await retiredAtOneOfTwo();
  await cluster.write(0, put(MAP, null));
  await cluster.write(1, configMap({ a: 'new' }));
  await cluster.exchange(1, 1, 0);
  expect(cluster.stores.slice(0, 2).map(({ keyspace }) => keyspace.get(MAP) !== null)).toEqual([
    false,
    false,
  ]);
});
