/** The work of a change must not grow with the number of users and roles that it does not concern. */
import { afterEach, expect, jest, test } from '@jest/globals';
import { detachedFacts } from '../backup/users.ts';
import { limits } from '../../base/limits.ts';
import { nodeRandom } from '../../host/node-random.ts';
import { KeyspaceSink } from '../keyspace/sink.ts';
import { Space } from '../../replication/types.ts';
import { StateMachine } from '../../store/state-machine.ts';
import { ManualClock } from '../../testing/manual-clock.ts';
import { MemoryJournal } from '../../testing/memory-journal.ts';
import { Facts, isFactKey } from './facts.ts';
import { restoreAccounts } from './saved-accounts.ts';
import { memoryAuth } from './testing/memory-auth.ts';
import type { FactSpace } from './types.ts';

afterEach(() => void jest.restoreAllMocks());

async function withUsers(count: number) {
  const { auth, space } = memoryAuth();
  for (let i = 0; i < count; i++) await auth.administration.addUser(`u${i}`, null);
  return { accounts: auth.accounts, change: auth.administration, space };
}

test('a change of a role visits only the users who have it', async () => {
  const { accounts, change } = await withUsers(300);
  await change.addRole('r');
  await change.grantRole('u7', 'r');
  const get = jest.spyOn(Facts.prototype, 'get');
  await change.grantPermission('r', { type: 'READ', key: 'k', end: '' });
  await change.deleteRole('r');
  expect(get.mock.calls.length).toBeLessThan(30);
  expect(accounts.rolesOf('u7')).toEqual([]);
});

test('each change looks at a few removals, and those that must stay do not hold up the others', async () => {
  const count = 3 * limits.auth_collected_facts;
  const { change, space } = await withUsers(count);
  for (let i = 0; i < count; i++) await change.deleteUser(`u${i}`);
  const removals = () => [...space.entries()].filter(([key]) => isFactKey(key) && key.includes('/user/'));
  const staying = removals().slice(0, limits.auth_collected_facts);
  const stamps = new Set<unknown>(staying.map(([key]) => space.stampOf(key)));
  const isKnown = jest
    .spyOn(space, 'isKnownToAll')
    .mockImplementation((...[stamp]: unknown[]) => !stamps.has(stamp));
  await change.addRole('a');
  expect(isKnown).toHaveBeenCalledTimes(limits.auth_collected_facts);
  await change.addRole('b');
  await change.addRole('c');
  expect(removals()).toEqual(staying);
});

test('a record has few writes of users and roles, because it is applied in one step', () => {
  const { replica } = new StateMachine({ clock: new ManualClock() });
  replica.start(new MemoryJournal());
  void replica.initialise({ slot: 1, incarnation: 7, striding: false });
  const users = Array.from({ length: 300 }, (_, i) => ({ name: `u${i}`, hash: null, roles: ['all'] }));
  const saved = { enabled: false, users, roles: [{ name: 'all', permissions: [] }] };
  const writes = restoreAccounts(detachedFacts(nodeRandom), nodeRandom, saved);
  const apply = jest.spyOn(KeyspaceSink.prototype, 'applyRecord');
  replica.commit(writes);
  replica.writeQueue.finishNow();
  expect(apply.mock.calls.map(([record]) => record.writes.length)).toEqual([256, 256, writes.length - 512]);
  // An ordinary change, with the garbage that it deletes, stays one record and is pushed to the peers.
  expect(replica.writer.isLarge(writes.slice(0, limits.auth_collected_facts + 10))).toBe(false);
  expect(replica.writer.isLarge(writes.map((write) => ({ ...write, space: Space.client })))).toBe(false);
});

test('users and roles beyond the limits are refused, except root, and the others can change', async () => {
  const { accounts, change } = await withUsers(3);
  await change.addRole('r');
  const settable: { users_max: number; roles_max: number } = limits;
  jest.replaceProperty(settable, 'users_max', 2);
  jest.replaceProperty(settable, 'roles_max', 1);
  await expect(change.addUser('new', null)).rejects.toThrow('too many users');
  await expect(change.addRole('new')).rejects.toThrow('too many roles');
  await change.addUser('root', null);
  await change.addRole('root');
  await change.grantRole('u2', 'r');
  expect([accounts.unsortedUsers().length, accounts.rolesOf('u2')]).toEqual([4, ['r']]);
  for (const name of ['u0', 'u1', 'u2']) await change.deleteUser(name);
  await change.addUser('new', null);
});

test('one change collects no removal twice, because a record must not write a key twice', () => {
  let learn: Parameters<FactSpace['onChange']>[0] = () => {};
  const facts = detachedFacts(nodeRandom, {
    onChange: (fn) => void (learn = fn),
    stampOf: () => ({ log: 1, lamport: 1 }),
    isKnownToAll: () => true,
  });
  const { key, value } = facts.remove('user', '', 'NAME')[0]!;
  const keys = Array.from({ length: 1_000 }, (_, i) => key.replace('NAME', `n${i}`));
  const firstRound = limits.auth_collected_facts + 1;
  for (const removal of keys.slice(0, firstRound)) learn(removal, value);
  facts.collect();
  for (const removal of keys.slice(firstRound)) learn(removal, value);
  // A peer collects all but the last one of the present round, and the last one of the next.
  const left = [keys[firstRound - 1], keys.at(-1)];
  for (const removal of keys) if (!left.includes(removal)) learn(removal, null);
  expect(facts.collect().map((write) => write.key)).toEqual(left);
});
