/** Salvage of keys that had siblings shortly before the replica went away (protocol rules 4 and 16). */
import { beforeEach, expect, test } from '@jest/globals';
import { evicting, removing } from '../../../replication/membership/configuration.ts';
import { put, SalvageCluster } from '../../../testing/salvage-cluster.ts';

const key = '/registry/things/x';
let cluster: SalvageCluster;

beforeEach(async () => {
  cluster = new SalvageCluster();
  await cluster.start();
});

const store = (slot: number) => cluster.stores[slot]!;
const pull = (to: number, from: number) => cluster.pull(store(to), store(from));
const head = (slot: number) => store(slot).keyspace.state.keys.get(key)?.write ?? null;

/**
 * Two replicas write the key concurrently, and all receive both writes. Only the winner has the merge record.
 * @param gap how far the record's stamp is above that of the winning write
 */
async function conflict(loser: number, winner: number, value: string | null, gap: number): Promise<void> {
  const third = 3 - loser - winner;
  await cluster.write(loser, put(key, 'loses'));
  await cluster.raiseStamps(winner, 5);
  await cluster.write(winner, put(key, 'first'), put(key, value));
  await pull(loser, winner);
  await pull(third, loser);
  await cluster.raiseStamps(winner, gap);
  await pull(winner, loser);
  await pull(winner, third);
  await cluster.clock.run(3_000);
  expect([winner, loser, third].map((slot) => head(slot)?.merged === true)).toEqual([true, false, false]);
}

const forgetAt = (...slots: number[]) =>
  cluster.collectUntil(() => slots.every((slot) => head(slot) === null));

test('a merge record on a returning disk does not undo a deletion that is still stored', async () => {
  await conflict(0, 2, 'wins', 20);
  await cluster.write(0, put(key, null));
  await cluster.decide(evicting(3n), 0, 1);
  await cluster.exchange(3, 0, 1);
  await cluster.joinAgain();
  expect(head(2)).not.toBeNull();
  await cluster.salvage();
  await cluster.serve();
  expect(cluster.get(key)).toBeNull();
  // The key was deleted again, so the result does not depend on how long the first deletion is kept.
  expect(store(0).keyspace.state.keys.get(key)?.record?.log).toBe(store(2).replica.log);
});

test.each([
  ['puts', 'later'],
  ['deletions', null],
])('a merge record on a returning disk does not undo later concurrent %s', async (_, value) => {
  await conflict(0, 2, 'wins', 40);
  for (const slot of [0, 1]) await cluster.write(slot, put(key, value));
  await pull(2, 0);
  await pull(2, 1);
  // The report of r2 arrives, but its records do not.
  for (const slot of [0, 1]) store(slot).replica.stability.learnReport(store(2).replica.sync.report());
  await cluster.decide(evicting(3n), 0, 1);
  await cluster.exchange(3, 0, 1);
  await cluster.returnWithOldDisk();
  expect(cluster.get(key)).toBe(value);
});

test.each([
  ['a merge record', []],
  ['an update after a merge record', [put(key, 'updated')]],
])('%s on the disk of a removed replica does not create a deleted key again', async (_, writes) => {
  await conflict(0, 2, 'wins', 0);
  await cluster.write(2, ...writes);
  await cluster.write(0, put(key, null));
  await cluster.decide(removing(3n), 0, 1);
  await cluster.exchange(6, 0, 1);
  expect(store(0).replica.logs.retired.has(store(2).replica.log)).toBe(true);
  await cluster.returnWithOldDisk();
  expect(cluster.get(key)).toBeNull();
});

test('the merge record of a deletion does not undo a later write on a returning disk', async () => {
  await conflict(2, 0, null, 20);
  await cluster.write(2, put(key, 'created again'));
  await cluster.decide(evicting(3n), 0, 1);
  await cluster.exchange(1, 0, 1);
  await cluster.joinAgain();
  expect(head(2)?.merged).toBe(true);
  await cluster.salvage();
  await cluster.serve();
  expect(cluster.get(key)).toBe('created again');
});

test('a replica keeps its disk if a deletion is forgotten that a salvaged write has won over', async () => {
  await conflict(1, 0, null, 10);
  await cluster.write(2, put(key, 'created again'));
  await cluster.decide(evicting(3n), 0, 1);
  await forgetAt(0);
  await cluster.joinAgain(undefined, (joined) => cluster.pull(joined, store(1)));
  await cluster.salvage();
  await pull(1, 2);
  expect([1, 2].map((slot) => store(slot).keyspace.siblings!.size)).toEqual([1, 1]);
  await cluster.serve();
  expect(cluster.get(key)).toBe('created again');
});

test('a key that is created again beside an overwritten merge record survives the salvage', async () => {
  await conflict(1, 0, 'wins', 10);
  await cluster.write(1, put(key, null));
  await pull(2, 1);
  await pull(2, 0);
  await pull(0, 2);
  await cluster.write(2, put(key, 'created again'));
  await cluster.decide(evicting(3n), 0, 1);
  await forgetAt(0, 1);
  await cluster.returnWithOldDisk();
  expect(cluster.get(key)).toBe('created again');
});
