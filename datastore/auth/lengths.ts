/** Limits for the lengths of new names and permissions. etcd does not have them. */
import { errTooLong } from '../base/errors.ts';
import { limits } from '../base/limits.ts';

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
