/** Copies users and roles. They are read from a snapshot, because no other RPC returns password hashes. */
import { randomUUID } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Permission_Type } from '../../api/generated/authpb/auth.ts';
import * as pb from '../../api/generated/etcdserverpb/rpc.ts';
import type { MessageCodec } from '../../api/services/rpc.ts';
import {
  checkNameLength,
  checkPermissionLength,
  checkRoleSize,
  checkUserSize,
} from '../../kv/auth/lengths.ts';
import type { SavedAccounts, SavedRole, SavedUser } from '../../kv/auth/saved-accounts.ts';
import { ROOT } from '../../kv/auth/types.ts';
import { BackupReader } from '../../kv/backup/read.ts';
import { ConfigError } from '../../config/errors.ts';
import { nodeDisk } from '../../host/node-disk.ts';
import type { StoreClient } from './store-client.ts';

/** Finds the reasons why `copyUsers` would fail, before any key is copied. @throws ConfigError */
export async function checkUsersCanBeCopied(source: StoreClient, target: StoreClient): Promise<void> {
  const users = await usersOf(source).catch((error: Error) => {
    throw new ConfigError(`${error.message}. --users needs a user with the role root at that store`);
  });
  const sizes = new Map<string, number>();
  for (const role of await rolesOf(source)) {
    const { perm } = await source.call('Auth/RoleGet', pb.AuthRoleGetRequest, pb.AuthRoleGetResponse, {
      role,
    });
    // For root, the response has a permission for all keys, which is not stored.
    if (role !== ROOT) sizes.set(role, perm.length);
    checkAccount('role', role, () => {
      const permissions = perm.map(({ key, range_end }) => ({ key, end: range_end }));
      for (const { key, end } of permissions) checkPermissionLength(key, end);
      checkRoleSize(role, permissions);
    });
  }
  for (const name of users) {
    const { roles } = await source.call('Auth/UserGet', pb.AuthUserGetRequest, pb.AuthUserGetResponse, {
      name,
    });
    const size = roles.reduce((sum, role) => sum + (sizes.get(role) ?? 0), 0);
    checkAccount('user', name, () => checkUserSize(name, size));
  }
  const { enabled } = await target.call('Auth/AuthStatus', pb.AuthStatusRequest, pb.AuthStatusResponse, {});
  if (enabled)
    throw new ConfigError(
      `${target.endpoint.address} has authentication enabled, and --users would replace its user root. ` +
        'Omit --users, or run "etcdctl auth disable" there first',
    );
}

/** @throws ConfigError if a replica would refuse the user or role */
function checkAccount(kind: 'user' | 'role', name: string, checkPermissions: () => void): void {
  try {
    checkNameLength(kind, name);
    checkPermissions();
  } catch (error) {
    throw new ConfigError(
      `--users cannot copy the ${kind} ${JSON.stringify(name)}: ${(error as Error).message}. ` +
        'Change it in the old store, or restore a snapshot of that store instead',
    );
  }
}

const rolesOf = async (store: StoreClient): Promise<string[]> =>
  (await store.call('Auth/RoleList', pb.AuthRoleListRequest, pb.AuthRoleListResponse, {})).roles;

export const usersOf = async (store: StoreClient): Promise<string[]> =>
  (await store.call('Auth/UserList', pb.AuthUserListRequest, pb.AuthUserListResponse, {})).users;

/**
 * Replaces users and roles with the same names, and enables authentication if the source has it enabled.
 * Until then anybody could add a user to the target, so the result also names the users that only it has.
 */
export async function copyUsers(
  source: StoreClient,
  target: StoreClient,
): Promise<SavedAccounts & { readonly otherUsers: readonly string[] }> {
  const accounts = await accountsInSnapshot(source);
  const [oldRoles, oldUsers] = [new Set(await rolesOf(target)), new Set(await usersOf(target))];
  for (const role of accounts.roles) {
    if (oldRoles.has(role.name))
      await change(target, 'RoleDelete', pb.AuthRoleDeleteRequest, { role: role.name });
    await addRole(target, role);
  }
  for (const user of accounts.users) {
    if (oldUsers.has(user.name))
      await change(target, 'UserDelete', pb.AuthUserDeleteRequest, { name: user.name });
    await addUser(target, user);
  }
  const copied = new Set(accounts.users.map(({ name }) => name));
  const otherUsers = (await usersOf(target)).filter((name) => !copied.has(name));
  if (accounts.enabled) await change(target, 'AuthEnable', pb.AuthEnableRequest, {});
  return { ...accounts, otherUsers };
}

async function accountsInSnapshot(source: StoreClient): Promise<SavedAccounts> {
  // Only its owner can read this directory.
  const directory = await mkdtemp(join(tmpdir(), 'edgestore-import-'));
  try {
    const path = join(directory, 'snapshot');
    await writeFile(path, source.snapshot());
    const file = await nodeDisk.open(path, 'read');
    try {
      const name = `the snapshot of ${source.endpoint.address}`;
      return await (await BackupReader.open(name, file, false, () => {})).accounts();
    } finally {
      await file.close();
    }
  } finally {
    await rm(directory, { recursive: true });
  }
}

async function addRole(target: StoreClient, { name, permissions }: SavedRole): Promise<void> {
  await change(target, 'RoleAdd', pb.AuthRoleAddRequest, { name });
  for (const { type, key, end } of permissions) {
    const perm = {
      permType: Permission_Type[type],
      key: Buffer.from(key, 'latin1'),
      range_end: Buffer.from(end, 'latin1'),
    };
    await change(target, 'RoleGrantPermission', pb.AuthRoleGrantPermissionRequest, { name, perm });
  }
}

async function addUser(target: StoreClient, { name, hash, roles }: SavedUser): Promise<void> {
  // As in etcd, only a change of the password accepts a hash.
  const options = { no_password: hash === null };
  await change(target, 'UserAdd', pb.AuthUserAddRequest, {
    name,
    password: randomUUID(),
    hashedPassword: '',
    options,
  });
  if (hash !== null) {
    const request = { name, password: '', hashedPassword: Buffer.from(hash).toString('base64') };
    await change(target, 'UserChangePassword', pb.AuthUserChangePasswordRequest, request);
  }
  for (const role of roles)
    await change(target, 'UserGrantRole', pb.AuthUserGrantRoleRequest, { user: name, role });
}

/** The responses to all changes are alike: they have only a header. */
const change = <Q>(
  store: StoreClient,
  method: string,
  codec: MessageCodec<Q>,
  request: Q,
): Promise<unknown> => store.call(`Auth/${method}`, codec, pb.AuthEnableResponse, request);
