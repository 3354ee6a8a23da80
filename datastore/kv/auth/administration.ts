/** The changes of users and roles, with the rules and errors of etcd (server/auth/store.go). */
import {
  errInvalidAuthMgmt,
  errPermissionNotGranted,
  errRoleAlreadyExist,
  errRoleEmpty,
  errRoleNotFound,
  errRoleNotGranted,
  errRootRoleNotExist,
  errRootUserNotExist,
  errTooManyRoles,
  errTooManyUsers,
  errUnavailable,
  errUserAlreadyExist,
  errUserEmpty,
  errUserNotFound,
} from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';
import type { Random } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';
import type { Key, Write } from '../../replication/types.ts';
import type { Accounts } from './accounts.ts';
import { permissionName } from './fact-values.ts';
import { setsFact, type Facts } from './facts.ts';
import { checkNameLength, checkPermissionLength, checkRoleSize, checkUserSize } from './lengths.ts';
import type { Passwords } from './passwords.ts';
import type { AuthRevision } from './revision.ts';
import { ROOT, type AuthPorts, type Permission } from './types.ts';

export interface AdministrationParts {
  readonly random: Random;
  readonly log: Logger;
  readonly ports: AuthPorts;
  readonly facts: Facts;
  readonly accounts: Accounts;
  readonly revision: AuthRevision;
  readonly passwords: Passwords;
}

/** The revision of the keys at which a change took effect; null: there was nothing to change. */
export type Effect = number | null;

/** Checks a change and returns its writes. */
type ChangePlan = () => Write[];

export class Administration {
  readonly #parts: AdministrationParts;

  constructor(parts: AdministrationParts) {
    this.#parts = parts;
  }

  async enable(): Promise<Effect> {
    const { facts, accounts, ports, log } = this.#parts;
    if (accounts.enabled !== undefined) return null;
    const open = ports.membersWithoutAuth();
    if (open.length > 0)
      throw errUnavailable(
        `authentication cannot be enabled: the version of ${open.join(', ')} does not support it`,
      );
    const effect = await this.#change(false, () => {
      if (accounts.enabled !== undefined) return [];
      const root = accounts.user(ROOT);
      if (root === undefined) throw errRootUserNotExist();
      if (!accounts.rolesOf(ROOT).includes(ROOT)) throw errRootRoleNotExist();
      return facts.set('enabled', '', '', { secret: this.#newSecret(), root });
    });
    log.info('authentication enabled');
    return effect;
  }

  async disable(): Promise<Effect> {
    const { facts, accounts, log } = this.#parts;
    if (accounts.enabled === undefined) return null;
    // Not `remove`: if authentication is enabled elsewhere at the same time, it stays enabled.
    const effect = await this.#change(true, () => facts.clear('enabled', '', ''));
    log.warn('authentication disabled');
    return effect;
  }

  /** @param password null: the user can only authenticate with a certificate */
  async addUser(name: string, password: string | null): Promise<Effect> {
    const { facts, accounts, passwords, log } = this.#parts;
    const check = (): void => {
      if (name === '') throw errUserEmpty();
      if (accounts.user(name) !== undefined) throw errUserAlreadyExist();
      // Without root, authentication could not be enabled.
      if (name !== ROOT && facts.count('user', '') >= limits.users_max) throw errTooManyUsers();
    };
    checkNameLength('user', name);
    check();
    const hash = password === null ? null : await passwords.hash(password);
    const effect = await this.#change(true, () => {
      check();
      return [...facts.clearAll('grant', name), ...facts.set('user', '', name, { id: this.#newId(), hash })];
    });
    log.info('user added', { user: name });
    return effect;
  }

  async deleteUser(name: string): Promise<Effect> {
    const { facts, accounts, log } = this.#parts;
    const effect = await this.#change(true, () => {
      if (name === ROOT && accounts.enabled !== undefined) throw errInvalidAuthMgmt();
      if (accounts.user(name) === undefined) throw errUserNotFound();
      return [...facts.clearAll('grant', name), ...facts.remove('user', '', name)];
    });
    log.info('user deleted', { user: name });
    return effect;
  }

  /** @param hash of the password, with bcrypt, if the client sends that instead */
  async changePassword(name: string, password: string, hash: string): Promise<Effect> {
    const { facts, accounts, passwords, log } = this.#parts;
    if (accounts.user(name) === undefined) throw errUserNotFound();
    const newHash = password === '' ? passwords.accept(hash) : await passwords.hash(password);
    const effect = await this.#change(true, () => {
      const user = accounts.user(name);
      if (user === undefined) throw errUserNotFound();
      // As in etcd, a user without a password stays without one.
      const changed = { id: user.id, hash: user.hash === null ? null : newHash };
      const { enabled } = accounts;
      return [
        ...facts.set('user', '', name, changed),
        ...(name === ROOT && enabled !== undefined
          ? // Tokens that were signed with a stolen copy of the old secret must not be valid any more.
            facts.set('enabled', '', '', { secret: this.#newSecret(), root: changed })
          : []),
      ];
    });
    log.info('password changed', { user: name });
    return effect;
  }

  async grantRole(name: string, role: string): Promise<Effect> {
    const { facts, accounts, log } = this.#parts;
    const effect = await this.#change(true, () => {
      const userId = accounts.user(name)?.id;
      const roleId = accounts.roleId(role);
      if (userId === undefined) throw errUserNotFound();
      if (roleId === undefined) throw errRoleNotFound();
      const roles = accounts.rolesOf(name);
      if (roles.includes(role)) return [];
      // The role root needs no permissions, and must stay available to repair anything.
      if (role !== ROOT) this.#checkUser(name, [...roles, role], 0);
      return facts.set('grant', name, role, { userId, roleId });
    });
    log.info('role granted', { user: name, role });
    return effect;
  }

  async revokeRole(name: string, role: string): Promise<Effect> {
    const { facts, accounts, log } = this.#parts;
    const effect = await this.#change(true, () => {
      if (name === ROOT && role === ROOT && accounts.enabled !== undefined) throw errInvalidAuthMgmt();
      if (accounts.user(name) === undefined) throw errUserNotFound();
      if (!accounts.rolesOf(name).includes(role)) throw errRoleNotGranted();
      return facts.remove('grant', name, role);
    });
    log.info('role revoked', { user: name, role });
    return effect;
  }

  async addRole(name: string): Promise<Effect> {
    const { facts, accounts, log } = this.#parts;
    checkNameLength('role', name);
    const effect = await this.#change(true, () => {
      if (name === '') throw errRoleEmpty();
      if (accounts.hasRole(name)) throw errRoleAlreadyExist();
      if (name !== ROOT && facts.count('role', '') >= limits.roles_max) throw errTooManyRoles();
      return [...facts.clearAll('permission', name), ...facts.set('role', '', name, { id: this.#newId() })];
    });
    log.info('role added', { role: name });
    return effect;
  }

  async deleteRole(name: string): Promise<Effect> {
    const { facts, accounts, log } = this.#parts;
    const effect = await this.#change(true, () => {
      if (name === ROOT && accounts.enabled !== undefined) throw errInvalidAuthMgmt();
      if (!accounts.hasRole(name)) throw errRoleNotFound();
      const writes = accounts.holdersOf(name).flatMap((user) => facts.remove('grant', user, name));
      return writes.concat(facts.clearAll('permission', name), facts.remove('role', '', name));
    });
    log.info('role deleted', { role: name });
    return effect;
  }

  async grantPermission(role: string, { type, key, end }: Permission): Promise<Effect> {
    const { facts, accounts, log } = this.#parts;
    if (key === '' || !(end === '' || end === '\0' || key < end)) throw errInvalidAuthMgmt();
    checkPermissionLength(key, end);
    const effect = await this.#change(true, () => {
      const roleId = accounts.roleId(role);
      if (roleId === undefined || !accounts.hasRole(role)) throw errRoleNotFound();
      const name = permissionName({ key, end });
      // The type of a permission can be changed even in a role that is above the limits.
      if (facts.get('permission', role, name)?.roleId !== roleId)
        this.#checkRoomFor(role, { type, key, end });
      return facts.set('permission', role, name, { roleId, type, key, end });
    });
    log.info('permission granted', { role, type, key, end });
    return effect;
  }

  async revokePermission(role: string, key: Key, end: Key): Promise<Effect> {
    const { facts, accounts, log } = this.#parts;
    const effect = await this.#change(true, () => {
      if (!accounts.hasRole(role)) throw errRoleNotFound();
      const name = permissionName({ key, end });
      if (facts.get('permission', role, name)?.roleId !== accounts.roleId(role))
        throw errPermissionNotGranted();
      return facts.remove('permission', role, name);
    });
    log.info('permission revoked', { role, key, end });
    return effect;
  }

  /** @throws EtcdError if the role, or a user who has it, cannot take another permission */
  #checkRoomFor(role: string, permission: Permission): void {
    const { accounts } = this.#parts;
    checkRoleSize(role, [...accounts.unsortedPermissionsOf(role), permission]);
    for (const user of accounts.holdersOf(role)) this.#checkUser(user, accounts.rolesOf(user), 1);
  }

  /** @throws EtcdError if the user cannot have these roles and `added` more permissions */
  #checkUser(user: string, roles: readonly string[], added: number): void {
    const { facts, accounts } = this.#parts;
    const total = (sizeOf: (role: string) => number) => roles.reduce((sum, r) => sum + sizeOf(r), added);
    // This is faster, but includes the permissions of roles that have lost to others with their names.
    if (total((role) => facts.count('permission', role)) <= limits.user_permissions) return;
    const exact = total((role) => accounts.unsortedPermissionsOf(role).length);
    checkUserSize(user, exact);
  }

  /**
   * Resolves when the change is durable here and at all connected members.
   * @param counts whether the change raises the auth revision. As in etcd, all do except enabling
   */
  async #change(counts: boolean, plan: ChangePlan): Promise<Effect> {
    const { ports } = this.#parts;
    const effect = await ports.enqueue(async () => {
      const writes = this.#writesOf(counts, plan);
      // There is nothing to write if the request repeats one that has timed out.
      if (writes.length === 0) return null;
      const revision = ports.appliedRevision();
      await ports.commit(writes);
      return revision;
    });
    await ports.replicated();
    return effect;
  }

  /** The planned writes, the new auth revision, and the deletion of some garbage. */
  #writesOf(counts: boolean, plan: ChangePlan): Write[] {
    const { ports, facts, revision } = this.#parts;
    const writes = plan();
    if (writes.length === 0) return writes;
    const garbage = new Map(facts.collect().map((write) => [write.key, write]));
    let added = 0;
    for (const write of writes) {
      garbage.delete(write.key);
      if (setsFact(write)) added += write.key.length + write.value!.length;
    }
    // Even with a full quota, permissions can be revoked and authentication enabled.
    if (counts && added > 0) ports.checkQuota(added);
    return writes.concat(counts ? [revision.next(ports.slot())] : [], [...garbage.values()]);
  }

  #newSecret(): string {
    return Buffer.from(this.#parts.random.bytes(32)).toString('base64');
  }

  #newId(): string {
    return Buffer.from(this.#parts.random.bytes(8)).toString('hex');
  }
}
