/** All users and roles of a store, as they are saved in backups. */
import type { Random } from '../../host/host.ts';
import type { Write } from '../../replication/types.ts';
import type { Accounts } from './accounts.ts';
import type { Facts } from './facts.ts';
import { permissionName } from './fact-values.ts';
import { ROOT, type Permission } from './types.ts';

export interface SavedUser {
  readonly name: string;
  /** Of the password, with bcrypt; null: the user has none. */
  readonly hash: string | null;
  readonly roles: readonly string[];
}

export interface SavedRole {
  readonly name: string;
  readonly permissions: readonly Permission[];
}

export interface SavedAccounts {
  readonly enabled: boolean;
  readonly users: readonly SavedUser[];
  readonly roles: readonly SavedRole[];
}

export function saveAccounts(accounts: Accounts): SavedAccounts {
  const users = accounts
    .unsortedUsers()
    .sort()
    .map((name) => ({ name, hash: accounts.user(name)?.hash ?? null, roles: accounts.rolesOf(name) }));
  const roles = accounts
    .unsortedRoles()
    .sort()
    .map((name) => ({ name, permissions: accounts.permissionsOf(name) }));
  return { enabled: accounts.enabled !== undefined, users, roles };
}

/** The writes that create users and roles in a store that has none. */
export function restoreAccounts(facts: Facts, random: Random, saved: SavedAccounts): Write[] {
  const id = (): string => Buffer.from(random.bytes(8)).toString('hex');
  const roleIds = new Map([[ROOT, ROOT]]);
  const writes: Write[] = [];
  for (const { name, permissions } of saved.roles) {
    const roleId = id();
    if (name !== ROOT) roleIds.set(name, roleId);
    writes.push(...facts.set('role', '', name, { id: roleId }));
    for (const permission of permissions)
      writes.push(
        ...facts.set('permission', name, permissionName(permission), {
          ...permission,
          roleId: roleIds.get(name)!,
        }),
      );
  }
  for (const { name, hash, roles } of saved.users) {
    const user = { id: id(), hash };
    writes.push(...facts.set('user', '', name, user));
    for (const role of roles) {
      const roleId = roleIds.get(role);
      if (roleId !== undefined) writes.push(...facts.set('grant', name, role, { userId: user.id, roleId }));
    }
    if (saved.enabled && name === ROOT) {
      const secret = Buffer.from(random.bytes(32)).toString('base64');
      writes.push(...facts.set('enabled', '', '', { secret, root: user }));
    }
  }
  return writes;
}
