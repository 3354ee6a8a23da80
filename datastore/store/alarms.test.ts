import { expect, test } from '@jest/globals';
import type { Journal } from '../disk/journal/types.ts';
import { Keyspace } from '../kv/keyspace/keyspace.ts';
import { TestClock } from '../kv/keyspace/testing/records.ts';
import { Alarms } from './alarms.ts';
import { Maintenance } from './maintenance.ts';

test('only members have alarms, so that a client cannot raise any number', async () => {
  const keyspace = new Keyspace({ clock: new TestClock() });
  let writes = 0;
  const alarms = new Alarms(keyspace.system, async () => void writes++);
  const maintenance = new Maintenance({
    clock: new TestClock() as never,
    keyspace,
    journal: {} as Journal,
    alarms,
    memberId: 1n,
    isMember: (id) => id <= 3n,
    quotaBytes: -1,
    collectAllGarbage: () => Promise.resolve(),
    whenWhole: (read) => Promise.resolve(read()),
  });
  await maintenance.activate({ memberId: 3n, type: 'CORRUPT' });
  await expect(maintenance.activate({ memberId: 4n, type: 'CORRUPT' })).rejects.toThrow('member not found');
  expect(writes).toBe(1);
});
