import { expect, test } from '@jest/globals';
import { Accounts } from '../auth/accounts.ts';
import { Facts } from '../auth/facts.ts';
import { restoreAccounts, saveAccounts, type SavedAccounts } from '../auth/saved-accounts.ts';
import { MemorySpace } from '../auth/testing/memory-space.ts';
import { DatabaseReader } from './bbolt/reader.ts';
import { planDatabase } from './bbolt/writer.ts';
import { nodeRandom } from '../../host/node-random.ts';
import { runAtOnce } from '../../host/time-slices.ts';
import { readAccounts, userBuckets } from './users.ts';

const saved: SavedAccounts = {
  enabled: true,
  users: [
    { name: 'alice', hash: '$2a$10$abc', roles: ['reader', 'root'] },
    { name: 'certificate', hash: null, roles: [] },
    { name: 'root', hash: '$2a$10$xyz', roles: ['root'] },
  ],
  roles: [
    {
      name: 'reader',
      permissions: [
        { type: 'READ', key: '/a/', end: '/a0' },
        { type: 'READWRITE', key: 'x'.repeat(200), end: '' },
        { type: 'WRITE', key: '\xff', end: '\0' },
      ],
    },
    { name: 'root', permissions: [] },
  ],
};

test('users and roles are the same after a backup and its restore', async () => {
  const plan = runAtOnce(planDatabase(userBuckets(saved)));
  const bytes = Buffer.concat([...plan.chunks()].filter((chunk) => chunk !== undefined));
  const file = {
    size: () => Promise.resolve(bytes.length),
    read: (at: number, length: number) => Promise.resolve(bytes.subarray(at, at + length)),
  };
  const read = await readAccounts(await DatabaseReader.open(file as never, bytes.length));
  expect(read).toEqual(saved);

  const space = new MemorySpace();
  let ids = 0;
  const facts = new Facts({
    space,
    newId: () => String(ids++),
    slot: () => 0,
    unreachable: () => [],
    report: () => undefined,
  });
  const accounts = new Accounts(facts);
  space.commit(restoreAccounts(facts, nodeRandom, read));
  expect(saveAccounts(accounts)).toEqual(saved);
});
