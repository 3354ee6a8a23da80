import { expect, jest, test } from '@jest/globals';
import { limits } from '../base/limits.ts';
import { logId } from '../replica/types.ts';
import { Keyspace } from './keyspace.ts';
import { put, TestClock, TestRecord } from './testing/records.ts';
import { versionBytes } from './version.ts';

const LOG = logId(1, 7);
const KEYS = Array.from({ length: 4 * limits.step_keys }, (_, i) => String(i).padStart(4, '0'));

/** A result with small keys that are in one record with a large value. All are then overwritten. */
function overwritten() {
  const clock = new TestClock();
  const keyspace = new Keyspace({ clock });
  const writes = [...KEYS.map((key) => put(key, 'v')), put('large', 'v'.repeat(1_000_000))];
  const record = new TestRecord(2, LOG, writes, new Map());
  keyspace.sink.applyRecord(record, 2);
  keyspace.sink.applyRecord(new TestRecord(3, LOG, writes, new Map()), 3);
  keyspace.sink.durable(3);
  const { kvs } = keyspace.range({ range: { start: '0', end: 'a' }, limit: 0, countOnly: false }, 2);
  const onHeld = jest.fn<(bytes: number) => void>();
  const release = keyspace.compactor.results.add(kvs, onHeld, 2);
  const held = () => onHeld.mock.calls.reduce((sum, [bytes]) => sum + bytes, 0);
  return { clock, keyspace, record, onHeld, release, held };
}

test('a result counts the whole record of its compacted versions once, in steps', () => {
  const { clock, keyspace, record, onHeld, release, held } = overwritten();
  keyspace.sink.compacted(2);
  clock.run();
  expect(held()).toBe(0);
  keyspace.sink.compacted(3);
  clock.run();
  expect(held()).toBe(record.bytes.length + KEYS.length * versionBytes(4, 0));
  expect(onHeld).toHaveBeenCalledTimes(4);
  release();
  expect(held()).toBe(0);
});

test('a result that is released while it is measured counts nothing', () => {
  const { clock, keyspace, onHeld, release, held } = overwritten();
  onHeld.mockImplementationOnce(release);
  keyspace.sink.compacted(3);
  clock.run();
  expect(held()).toBe(0);
});

test('a result counts only its compacted values of a record that the store still uses', () => {
  const clock = new TestClock();
  const keyspace = new Keyspace({ clock });
  const record = new TestRecord(2, LOG, [put('a', 'old'), put('large', 'v'.repeat(1_000_000))], new Map());
  keyspace.sink.applyRecord(record, 2);
  keyspace.sink.durable(2);
  const { kvs } = keyspace.range({ range: { start: 'a' }, limit: 0, countOnly: false }, 2);
  let held = 0;
  keyspace.compactor.results.add(kvs, (bytes) => (held += bytes), 2);
  const overwrite = (key: string, revision: number): void => {
    keyspace.sink.applyRecord(new TestRecord(revision, LOG, [put(key, 'new')], new Map()), revision);
    keyspace.sink.durable(revision);
    keyspace.sink.compacted(revision);
    clock.run();
  };
  overwrite('a', 3);
  expect(held).toBe(versionBytes(1, 3));
  overwrite('large', 4);
  expect(held).toBe(record.bytes.length + versionBytes(1, 0));
});

test('a result counts a record once the log has dropped it, without another compaction', () => {
  const clock = new TestClock();
  const keyspace = new Keyspace({ clock });
  const [a, stays] = [put('a', 'old'), put('stays', 'v')];
  const record = new TestRecord(2, LOG, [a, put('large', 'v'.repeat(1_000_000)), stays], new Map());
  keyspace.sink.applyRecord(record, 2);
  keyspace.sink.durable(2);
  const { kvs } = keyspace.range({ range: { start: 'a' }, limit: 0, countOnly: false }, 2);
  let held = 0;
  keyspace.compactor.results.add(kvs, (bytes) => (held += bytes), 2);
  keyspace.sink.applyRecord(new TestRecord(3, LOG, [put('a', 'new'), put('large', 'new')], new Map()), 3);
  keyspace.sink.durable(3);
  keyspace.sink.compacted(3);
  clock.run();
  expect(held).toBe(versionBytes(1, 3));
  // The garbage collection copies the write that remains.
  keyspace.sink.moved(record, new TestRecord(2, LOG, [stays], new Map()));
  keyspace.sink.dropped(record, record.writes.slice(0, 2));
  clock.run();
  expect(held).toBe(record.bytes.length + versionBytes(1, 0));
});

test('a result counts what was compacted between its reading and its registration', () => {
  const { clock, keyspace, record } = overwritten();
  const { kvs } = keyspace.range({ range: { start: '0000' }, limit: 0, countOnly: false }, 2);
  keyspace.sink.compacted(3);
  clock.run();
  let held = 0;
  keyspace.compactor.results.add(kvs, (bytes) => (held += bytes), 2);
  clock.run();
  expect(held).toBe(record.bytes.length + versionBytes(4, 0));
});
