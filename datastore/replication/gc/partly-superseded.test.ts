/** A record with several writes must not keep all of them for as long as one is needed. */
import { expect, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import type { Write } from '../types.ts';
import { A, B, cluster, del, put, rounds } from '../../testing/small-cluster.ts';

const TRANSACTIONS = 40;
const LARGE = '.'.repeat(20_000);

/** @returns the size of the first replica's log at both replicas, after it has committed these */
async function logBytesAfter(transactions: (i: number) => Write[][]): Promise<number[]> {
  const members = await cluster(A, B);
  for (let i = 0; i < TRANSACTIONS; i++)
    for (const writes of transactions(i)) await members[0]!.write(...writes);
  await rounds(members, limits.shrinking_ticks);
  for (const { failures } of members) expect(failures).toEqual([]);
  return members.map(({ replica }) => replica.logs.docs.get(A)!.bytes);
}

test('overwritten values are dropped although another key of their transaction stays', async () => {
  const sizes = await logBytesAfter((i) => [[put('state', LARGE), put(`entry ${i}`, '')]]);
  expect(Math.max(...sizes)).toBeLessThan(3 * LARGE.length);
});

test('deletions are dropped although another key of their transaction stays', async () => {
  const sizes = await logBytesAfter((i) => [[put(LARGE + i, '')], [del(LARGE + i), put(`entry ${i}`, '')]]);
  expect(Math.max(...sizes)).toBeLessThan(3 * LARGE.length);
});
