import { expect, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import type { StoreClient } from './store-client.ts';
import { checkUsersCanBeCopied } from './users.ts';

/** Checks a store whose user alice has all roles. @param sizes the number of permissions of each role */
function check(sizes: Record<string, number>, keyBytes = 1): Promise<void> {
  const permission = { key: Buffer.alloc(keyBytes), range_end: Buffer.alloc(0) };
  const store = {
    call: async (_method: string, _request: unknown, _response: unknown, { role = '' }) => ({
      users: ['alice'],
      roles: Object.keys(sizes),
      perm: Array.from({ length: sizes[role] ?? 0 }, () => permission),
      enabled: false,
    }),
  } as unknown as StoreClient;
  return checkUsersCanBeCopied(store, store);
}

const full = { a: limits.role_permissions, b: limits.user_permissions - limits.role_permissions };

test('an import refuses a role or user with too many permissions before it copies anything', async () => {
  await check(full);
  await expect(check({ a: limits.role_permissions + 1 })).rejects.toThrow('cannot copy the role "a"');
  await expect(check({ a: limits.role_key_bytes / 1_024 + 1 }, 1_024)).rejects.toThrow('bytes of keys');
  await expect(check({ ...full, c: 1 })).rejects.toThrow('cannot copy the user "alice"');
});

test('the permission that a store reports for the role root does not count', async () => {
  await check({ ...full, root: 1 });
});
