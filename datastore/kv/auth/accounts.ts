/** The users and roles that follow from the facts, and what each user may access. */
import { IntervalSet } from '../keyspace/interval-set.ts';
import type { EnabledFact, UserFact } from './fact-values.ts';
import type { Facts } from './facts.ts';
import { ROOT, type Permission } from './types.ts';

/** What a user may access. */
export interface Access {
  /** The user has the role root: all keys, and all other requests. */
  readonly isRoot: boolean;
  readonly read: IntervalSet;
  readonly write: IntervalSet;
}

const byKey = (a: Permission, b: Permission): number =>
  a.key < b.key || (a.key === b.key && a.end < b.end) ? -1 : 1;

export class Accounts {
  readonly #facts: Facts;
  /** Computed when a user sends its first request after a change. */
  readonly #access = new Map<string, Access>();
  #enabled: EnabledFact | undefined;

  constructor(facts: Facts) {
    this.#facts = facts;
    this.#enabled = facts.get('enabled', '', '');
    facts.onChange(() => {
      this.#access.clear();
      this.#enabled = facts.get('enabled', '', '');
    });
  }

  /** undefined: authentication is disabled. */
  get enabled(): EnabledFact | undefined {
    return this.#enabled;
  }

  unsortedUsers(): string[] {
    const names = this.#facts.names('user', '');
    if (this.#enabled !== undefined && this.#facts.get('user', '', ROOT) === undefined) names.push(ROOT);
    return names;
  }

  user(name: string): UserFact | undefined {
    return this.#facts.get('user', '', name) ?? (name === ROOT ? this.#enabled?.root : undefined);
  }

  /** The names of a user's roles, sorted. */
  rolesOf(name: string): string[] {
    const userId = this.user(name)?.id;
    const roles = this.#facts
      .list('grant', name)
      .filter(([role, grant]) => grant.userId === userId && grant.roleId === this.roleId(role))
      .map(([role]) => role);
    if (name === ROOT && this.#enabled !== undefined && !roles.includes(ROOT)) roles.push(ROOT);
    return roles.sort();
  }

  unsortedRoles(): string[] {
    return this.#facts.names('role', '');
  }

  /** The users to whom a role has been granted. */
  holdersOf(role: string): string[] {
    const roleId = this.roleId(role);
    return [...this.#facts.grantees(role)].filter((user) => {
      const grant = this.#facts.get('grant', user, role)!;
      return grant.roleId === roleId && grant.userId === this.user(user)?.id;
    });
  }

  hasRole(name: string): boolean {
    return this.#facts.get('role', '', name) !== undefined;
  }

  /** The id of a role; undefined: there is none. As in etcd, root can be granted before it is created. */
  roleId(name: string): string | undefined {
    return name === ROOT ? ROOT : this.#facts.get('role', '', name)?.id;
  }

  /** The permissions of a role, sorted by key. */
  permissionsOf(role: string): Permission[] {
    return this.unsortedPermissionsOf(role).sort(byKey);
  }

  unsortedPermissionsOf(role: string): Permission[] {
    const roleId = this.roleId(role);
    return this.#facts
      .list('permission', role)
      .filter(([, permission]) => permission.roleId === roleId)
      .map(([, { type, key, end }]) => ({ type, key, end }));
  }

  /** What a user may access; undefined: there is no such user. */
  accessOf(name: string): Access | undefined {
    const known = this.#access.get(name);
    if (known !== undefined || this.user(name) === undefined) return known;
    const roles = this.rolesOf(name);
    const permissions = roles.flatMap((role) => this.permissionsOf(role));
    const ranges = (except: Permission['type']): IntervalSet =>
      IntervalSet.of(
        permissions
          .filter(({ type }) => type !== except)
          .map(({ key, end }) => ({ start: key, end: end === '' ? undefined : end })),
      );
    const access = { isRoot: roles.includes(ROOT), read: ranges('WRITE'), write: ranges('READ') };
    this.#access.set(name, access);
    return access;
  }
}
