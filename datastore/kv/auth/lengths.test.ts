import { expect, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { nodeRandom } from '../../host/node-random.ts';
import { Facts } from './facts.ts';
import { restoreAccounts } from './saved-accounts.ts';
import { memoryAuth } from './testing/memory-auth.ts';
import { MemorySpace } from './testing/memory-space.ts';
import type { Permission } from './types.ts';

const read = (key: string): Permission => ({ type: 'READ', key, end: '' });

/** Roles as they come from a snapshot, a peer or an earlier version. Alice has all but the last one. */
function withRoles(sizes: Record<string, number>, keyBytes = 0) {
  const space = new MemorySpace();
  const facts = new Facts({
    space: new MemorySpace(),
    newId: () => '0',
    slot: () => 0,
    unreachable: () => [],
    report() {},
  });
  const roles = Object.entries(sizes).map(([name, length]) => ({
    name,
    permissions: Array.from({ length }, (_, i) => read(`${name}${i}`.padEnd(keyBytes))),
  }));
  const users = [{ name: 'alice', hash: null, roles: Object.keys(sizes).slice(0, -1) }];
  space.commit(restoreAccounts(facts, nodeRandom, { enabled: false, users, roles }));
  const { auth } = memoryAuth({}, space);
  return { auth, change: auth.administration, space };
}

test('a role has a limited number of permissions, and a revocation makes room', async () => {
  const { change } = withRoles({ a: limits.role_permissions - 1 });
  await change.grantPermission('a', read('x'));
  await expect(change.grantPermission('a', read('y'))).rejects.toThrow(
    'role "a" would have too many permissions: at most 1000 are allowed',
  );
  await change.revokePermission('a', 'x', '');
  await change.grantPermission('a', read('y'));
});

test('the keys of a role are limited together', async () => {
  const { change } = withRoles({ a: limits.role_key_bytes / 1_024 }, 1_024);
  await expect(change.grantPermission('a', read('x'))).rejects.toThrow('at most 131072 bytes of keys');
});

test('a user has a limited number of permissions, in whatever order they are granted', async () => {
  const { change } = withRoles({ a: limits.user_permissions - 1, b: 1, other: 1 });
  const refusal = 'user "alice" would have too many permissions: at most 2000 in all its roles are allowed';
  await expect(change.grantPermission('b', read('x'))).rejects.toThrow(refusal);
  await expect(change.grantRole('alice', 'other')).rejects.toThrow(refusal);
  await change.revokePermission('a', 'a0', '');
  await change.grantRole('alice', 'other');
  await expect(change.grantPermission('other', read('x'))).rejects.toThrow(refusal);
  await change.revokeRole('alice', 'other');
  await change.grantPermission('other', read('x'));
});

test('a stored role above the limits works, and can be changed without growing', async () => {
  const { auth, change } = withRoles({ a: limits.user_permissions + 2, other: 0 });
  const alice = { user: 'alice', revision: null };
  auth.requireAccess(alice, { start: 'a2001' }, 'read');
  await change.grantPermission('a', { ...read('a1'), type: 'WRITE' });
  auth.requireAccess(alice, { start: 'a1' }, 'write');
  await change.revokePermission('a', 'a2', '');
  await change.grantRole('alice', 'root');
});

test('permissions of a role that has lost to another of the same name take no room', async () => {
  const { auth, change, space } = withRoles({ a: limits.user_permissions, other: 0 });
  // A site that has not seen this role creates one with its name, and wins.
  const site = memoryAuth({}, new MemorySpace(1));
  await site.auth.administration.addRole('a');
  for (const record of site.space.records) space.apply(record);
  expect(auth.accounts.permissionsOf('a')).toEqual([]);
  await change.grantPermission('other', read('x'));
  await change.grantRole('alice', 'other');
  await change.grantRole('alice', 'a');
  await change.grantPermission('a', read('x'));
});

test('a hash that would keep all other logins waiting is refused', async () => {
  const { auth } = memoryAuth({ bcryptCost: 10 });
  const set = ({ administration }: typeof auth, prefix: string) =>
    administration.changePassword('alice', '', prefix.padEnd(60, 'a'));
  await auth.administration.addUser('alice', 'old');
  // bcryptjs also computes the last two.
  for (const prefix of ['$2a$31$', '$2y$15$', '$2$31$', '$2b$31!'])
    await expect(set(auth, prefix)).rejects.toThrow('bcrypt cost');
  expect(auth.accounts.user('alice')!.hash).toBe('plain:old');
  await set(auth, '$2a$14$');

  const slow = memoryAuth({ bcryptCost: 16 }).auth;
  await slow.administration.addUser('alice', 'old');
  await set(slow, '$2a$16$');
});
