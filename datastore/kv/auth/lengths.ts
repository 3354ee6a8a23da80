/** Limits for new names and permissions. etcd does not have them. */
import { errTooLong, errTooManyPermissions } from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';

/** @throws EtcdError */
export function checkNameLength(kind: 'user' | 'role', name: string): void {
  const limit = limits.auth_name_characters;
  if (name.length > limit) throw errTooLong(`${kind} name`, `${limit} characters`);
}

/** @throws EtcdError */
export function checkPermissionLength(key: ArrayLike<unknown>, end: ArrayLike<unknown>): void {
  const limit = limits.permission_key_bytes;
  if (Math.max(key.length, end.length) > limit)
    throw errTooLong('key or range end of a permission', `${limit} bytes`);
}

/** @throws EtcdError */
export function checkRoleSize(
  role: string,
  permissions: readonly { key: ArrayLike<unknown>; end: ArrayLike<unknown> }[],
): void {
  const holder = `role ${JSON.stringify(role)}`;
  if (permissions.length > limits.role_permissions)
    throw errTooManyPermissions(holder, `${limits.role_permissions}`);
  if (permissions.reduce((sum, { key, end }) => sum + key.length + end.length, 0) > limits.role_key_bytes)
    throw errTooManyPermissions(holder, `${limits.role_key_bytes} bytes of keys and range ends`);
}

/** @param permissions of all its roles @throws EtcdError */
export function checkUserSize(user: string, permissions: number): void {
  if (permissions > limits.user_permissions)
    throw errTooManyPermissions(
      `user ${JSON.stringify(user)}`,
      `${limits.user_permissions} in all its roles`,
    );
}
