/** The work of a change must not grow with the number of users and roles that it does not concern. */
import { afterEach, expect, jest, test } from '@jest/globals';
import { limits } from '../base/limits.ts';
import { Facts, isFactKey } from './facts.ts';
import { memoryAuth } from './testing/memory-auth.ts';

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
