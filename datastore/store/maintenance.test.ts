import { expect, test } from '@jest/globals';
import { crc32 } from 'node:zlib';
import type { Journal } from '../disk/journal/types.ts';
import { Keyspace } from '../kv/keyspace/keyspace.ts';
import { put, recordIn } from '../kv/keyspace/testing/records.ts';
import { logId } from '../replication/types.ts';
import { ManualClock } from '../testing/manual-clock.ts';
import type { Alarms } from './alarms.ts';
import { hashKv, logicalDigest } from './hash.ts';
import { Maintenance, type MaintenanceParts } from './maintenance.ts';

test('HashKV at the compacted revision names the compaction before it, as in etcd', async () => {
  const clock = new ManualClock();
  const keyspace = new Keyspace({ clock, revision: 9 });
  const maintenance = new Maintenance({
    clock,
    keyspace,
    journal: {} as Journal,
    alarms: {} as Alarms,
    memberId: 1n,
    isSoleMember: () => true,
    isMember: () => true,
    quotaBytes: -1,
    collectAllGarbage: () => Promise.resolve(),
    whenWhole: (read) => Promise.resolve(read()),
  });
  const compactRevisionAt = async (revision: number): Promise<number> =>
    (await maintenance.hashKv(revision)).compactRevision;
  keyspace.sink.compacted(5);
  expect(await compactRevisionAt(5)).toBe(-1);
  expect(await compactRevisionAt(6)).toBe(5);
  keyspace.sink.compacted(7);
  expect([await compactRevisionAt(7), await compactRevisionAt(0)]).toEqual([5, 7]);
  await expect(maintenance.hashKv(6)).rejects.toThrow('compacted');
});

test('the hash of an empty store is not 0, which the JSON gateway would leave out', async () => {
  const clock = new ManualClock();
  expect(await hashKv(clock, new Keyspace({ clock, revision: 1 }), 1)).not.toBe(0);
});

test('large values are hashed in several turns, with the same result', async () => {
  const keyspace = new Keyspace({ clock: new ManualClock() });
  const writes = ['a', 'b', 'c', 'd'].map((key) => put(key, key.repeat(1_048_576)));
  keyspace.sink.applyRecord(recordIn(keyspace, 1, logId(1, 7), writes), 2);
  let turns = 1;
  const clock = { soon: (fn: () => void) => (turns++, fn()) };
  const digest = await logicalDigest(clock, keyspace, 2, () => false);
  const parts = writes.flatMap(({ key, value }) => [Buffer.from(key), Buffer.alloc(8), value!]);
  expect(digest).toBe(crc32(Buffer.concat(parts)));
  expect(turns).toBeGreaterThanOrEqual(writes.length);
});

test.each([
  [1, 'has 1 MiB free and needs 50 MiB'],
  [280, 'Raise the quota that the file system has'],
])('the advice for a disk that refuses writes with %d MiB free', (mebibytes, advice) => {
  const shortage = { path: 'data', freeBytes: mebibytes * 2 ** 20, neededBytes: 50 * 2 ** 20 };
  const parts = { clock: new ManualClock(), journal: { shortage } } as unknown as MaintenanceParts;
  expect(new Maintenance(parts).diskProblem()).toContain(advice);
});
