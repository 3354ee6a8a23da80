import { expect, test } from '@jest/globals';
import { logId } from '../replica/types.ts';
import type { Write } from '../replica/types.ts';
import { Keyspace } from './keyspace.ts';
import { del, put, TestClock, TestRecord } from './testing/records.ts';

test('a recording has the keys that a lease had at its beginning and has lost since', () => {
  const keyspace = new Keyspace({ clock: new TestClock() });
  let revision = 1;
  const apply = (...writes: Write[]): void =>
    void keyspace.sink.applyRecord(new TestRecord(revision, logId(1, 7), writes), ++revision);
  apply(put('deleted', 'old', 9n), put('moved', 'old', 9n), put('kept', 'old', 9n), put('other', 'old', 8n));
  const end = keyspace.leases.recordLeaving(9n);
  apply(del('deleted'), put('moved', 'new', 8n), put('later', 'new', 9n), del('other'));
  apply(del('later'));
  const left = end();
  apply(del('kept'));
  expect(left.map(({ key, value }) => `${key}=${Buffer.from(value).toString()}`)).toEqual([
    'deleted=old',
    'moved=old',
  ]);
});
