import { expect, jest, test } from '@jest/globals';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { KeyValue as PbKeyValue } from '../../api/generated/mvccpb/kv.ts';
import { errTooManyRequests } from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';
import { planDatabase } from './bbolt/writer.ts';
import { runAtOnce } from '../../host/time-slices.ts';
import { StillClock } from '../../disk/journal/testing.ts';
import { Keyspace } from '../keyspace/keyspace.ts';
import { del, put, recordIn, TestClock } from '../keyspace/testing/records.ts';
import type { KeyValue } from '../keyspace/types.ts';
import type { KeyspaceView } from '../keyspace/view.ts';
import { Backups } from './backup.ts';
import { Bucket } from './buckets.ts';
import { collectContents } from './contents.ts';
import { keyValueBytes, readKey, readKeyValue, writeKeyValue } from './messages.ts';

const kv = (fields: Partial<KeyValue>): KeyValue => ({
  key: 'k',
  createRevision: 2,
  modRevision: 3,
  version: 1,
  lease: 0n,
  value: Buffer.alloc(0),
  ...fields,
});

test.each([
  kv({}),
  kv({ key: '\xff\0binary', value: Buffer.alloc(300, 1), lease: 5n }),
  kv({ lease: -1n, createRevision: 2 ** 40, modRevision: Number.MAX_SAFE_INTEGER, version: 128 }),
  kv({ lease: 2n ** 63n - 1n }),
  kv({ lease: 2n ** 55n, key: '' }),
  kv({ lease: 2n ** 56n }),
])('a key has the encoding of etcd: %#', (given) => {
  const bytes = Buffer.alloc(keyValueBytes(given), 0xee);
  writeKeyValue(bytes, 0, given);
  const { createRevision, modRevision, version, lease, value } = given;
  const expected = PbKeyValue.encode({
    key: Buffer.from(given.key, 'latin1'),
    create_revision: BigInt(createRevision),
    mod_revision: BigInt(modRevision),
    version: BigInt(version),
    lease,
    value: Buffer.from(value),
  }).finish();
  expect(bytes.equals(expected)).toBe(true);
  expect(readKeyValue(bytes)).toEqual({ ...given, value: Buffer.from(value) });
  expect(readKey(bytes).toString('latin1')).toBe(given.key);
});

test('it is reported if the chunks of a backup are not read any more', async () => {
  const clock = new StillClock();
  let stalls = 0;
  const { chunks } = await new Backups(clock, new Keyspace({ clock })).begin(() => stalls++);
  const reader = chunks[Symbol.asyncIterator]();
  await reader.next();
  clock.fire();
  expect(stalls).toBe(1);
  await reader.next();
  clock.fire();
  expect(stalls).toBe(1);
});

test('a key whose lease has expired meanwhile is in the backup with a lease', () => {
  const keyspace = new Keyspace({ clock: new StillClock() });
  keyspace.sink.applyRecord(recordIn(keyspace, 1, 1, [put('k', 'v', 5n)]), 2);
  keyspace.sink.durable(2);
  const view = keyspace.compactor.openView();
  keyspace.sink.applyRecord(recordIn(keyspace, 2, 1, [del('k')]), 3);
  const buckets = collectContents(keyspace, view);
  const leases = buckets.find(({ name }) => name === Bucket.leases)!;
  const plan = runAtOnce(planDatabase(buckets));
  expect([...leases.entries()].map((entry) => entry?.key.at(-1))).toEqual([5]);
  const bytes = Buffer.concat([...plan.chunks()].filter((chunk) => chunk !== undefined));
  expect(bytes.length).toBe(plan.sizeBytes);
});

test('only a few backups are made at the same time', async () => {
  const clock = new StillClock();
  const backups = new Backups(clock, new Keyspace({ clock }));
  const begun = await Promise.all(Array.from({ length: limits.backups }, () => backups.begin()));
  await expect(backups.begin()).rejects.toThrow(errTooManyRequests().message);
  begun[0]!.release();
  begun[0]!.release();
  await backups.begin();
  await expect(backups.begin()).rejects.toThrow(errTooManyRequests().message);
});

test('a backup does not sort in tiny batches because its keys are deleted while it begins', () => {
  const clock = new TestClock();
  const keyspace = new Keyspace({ clock });
  const keys = Array.from({ length: 600 }, (_, i) => `k${i}`);
  keyspace.sink.applyLocal(
    keys.map((key) => put(key, 'v')),
    2,
  );
  keyspace.sink.durable(2);
  const view = keyspace.compactor.openView();
  keyspace.sink.applyLocal(keys.map(del), 3);
  keyspace.sink.durable(3);
  keyspace.sink.compacted(3);
  clock.run();
  const entries = [...collectContents(keyspace, view)[0]!.entries()];
  expect(entries.filter((entry) => entry !== undefined)).toHaveLength(keys.length);
  expect(entries.filter((entry) => entry === undefined).length).toBeLessThan(10);
});

test('a backup that has been released keeps no more values', async () => {
  const clock = new StillClock();
  const keyspace = new Keyspace({ clock });
  const opened = jest.spyOn(keyspace.compactor, 'openView');
  const closed = jest.spyOn(keyspace.compactor, 'closeView');
  (await new Backups(clock, keyspace).begin()).release();
  expect(closed).toHaveBeenCalledWith(opened.mock.results[0]!.value as KeyspaceView);
});

test('one backup too many is refused until another has been released', async () => {
  const clock = new StillClock();
  const backups = new Backups(clock, new Keyspace({ clock }));
  const [first] = await Promise.all(Array.from({ length: limits.backups }, () => backups.begin()));
  await expect(backups.begin()).rejects.toThrow(errTooManyRequests().message);
  expect(await buffer(Readable.from(first!.chunks))).toHaveLength(first!.sizeBytes);
  first!.release();
  await expect(backups.begin()).resolves.toMatchObject({ revision: first!.revision });
});
