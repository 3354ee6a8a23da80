/** A scale-in by two: the replica that has adopted a log is removed before that log is retired. */
import { expect, jest, test } from '@jest/globals';
import { removing } from '../membership/configuration.ts';
import { put, SalvageCluster } from '../../testing/salvage-cluster.ts';
import { copiesIn } from '../testing.ts';

test('a transaction stays whole if a deletion in it is stable at the first adoption only', async () => {
  const cluster = new SalvageCluster(4);
  await cluster.start();
  const [r0, r1, r2, r3] = cluster.stores;
  await cluster.write(3, put('deleted', 'old'));
  await cluster.raiseStamps(3, 10);
  await cluster.wait(r3!.replica.commit([put('kept', 'acknowledged'), put('deleted', null)]).durable);
  await cluster.exchange(2, 0, 1, 2, 3);
  expect(r0!.keyspace.state.keys.get('deleted')?.storedWrites).toBe(1);

  await cluster.decide(removing(4n), 0, 1, 2);
  await cluster.pull(r0!, r1!);
  await cluster.pull(r0!, r2!);
  await cluster.pull(r1!, r0!);
  expect(new Set(copiesIn(r1!.replica.logs.docs.get(r0!.replica.log)!).map(({ log }) => log)).size).toBe(1);
  expect(r1!.replica.logs.retired.size).toBe(0);

  // As when the report of a member is ahead of what r1 holds.
  const isStable = jest.spyOn(r1!.replica.stability, 'isStable').mockReturnValue(false);
  await cluster.decide(removing(1n), 1, 2);
  await cluster.exchange(6, 1, 2);
  isStable.mockRestore();
  expect(r1!.replica.logs.retired.size).toBe(2);

  for (const slot of [1, 2]) {
    await cluster.wait(cluster.stores[slot]!.maintenance.defragment());
    await cluster.wait(cluster.stores[slot]!.stop());
    const { keyspace } = await cluster.open(slot);
    expect(Buffer.from(keyspace.get('kept')!.value).toString()).toBe('acknowledged');
  }
});
