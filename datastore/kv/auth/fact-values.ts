/** The values of the facts about users and roles, and their encoding: JSON. */
import type { Permission, PermissionType } from './types.ts';

/**
 * A user. The id is random, and new for a user that is created again under the same name: it does not get the
 * roles of the former one.
 */
export interface UserFact {
  readonly id: string;
  /** Of the password, with bcrypt; null: the user has none, and authenticates with a certificate. */
  readonly hash: string | null;
}

/** A role. The id has the same purpose as that of a user. */
export interface RoleFact {
  readonly id: string;
}

/** A user has a role. It counts only for the user and the role with these ids. */
export interface GrantFact {
  readonly userId: string;
  readonly roleId: string;
}

/** A role has a permission. It counts only for the role with this id. */
export interface PermissionFact extends Permission {
  readonly roleId: string;
}

/** The name of a permission among those of its role: no two ranges have the same. */
export const permissionName = ({ key, end }: Pick<Permission, 'key' | 'end'>): string =>
  `${key.length}:${key}${end}`;

/** Authentication is enabled. */
export interface EnabledFact {
  /** The key that signs simple tokens, in base64. */
  readonly secret: string;
  /** A copy of the user root: it exists for as long as authentication is enabled, whatever was merged. */
  readonly root: UserFact;
}

export interface FactValues {
  readonly user: UserFact;
  readonly role: RoleFact;
  readonly grant: GrantFact;
  readonly permission: PermissionFact;
  readonly enabled: EnabledFact;
}
export type FactKind = keyof FactValues;

type Json = Readonly<Record<string, unknown>>;

const isText = (value: unknown): value is string => typeof value === 'string';
const isObject = (value: unknown): value is Json => typeof value === 'object' && value !== null;
const types: readonly unknown[] = ['READ', 'WRITE', 'READWRITE'] satisfies PermissionType[];

const isUser = (value: unknown): boolean =>
  isObject(value) && isText(value['id']) && (value['hash'] === null || isText(value['hash']));

const checks: Readonly<Record<FactKind, (value: Json) => boolean>> = {
  user: isUser,
  role: ({ id }) => isText(id),
  grant: ({ userId, roleId }) => isText(userId) && isText(roleId),
  permission: ({ roleId, type, key, end }) =>
    isText(roleId) && types.includes(type) && isText(key) && isText(end),
  enabled: ({ secret, root }) => isText(secret) && isUser(root),
};

/** A value as it is stored. */
export interface StoredFact<K extends FactKind = FactKind> {
  readonly value: FactValues[K];
  /** The slots of the replicas that were not connected to the author. */
  readonly disconnected: readonly number[];
  /** If the fact was removed and then set again: the Lamport counter of that removal. */
  readonly afterRemoval?: number;
}

export const encodeFact = (fact: StoredFact): Uint8Array => new Uint8Array(Buffer.from(JSON.stringify(fact)));

/** @returns null for a malformed value, which only a faulty replica writes */
export function decodeFact(kind: string, bytes: Uint8Array): StoredFact | null {
  try {
    const fact: unknown = JSON.parse(Buffer.from(bytes).toString());
    if (!(kind in checks) || !isObject(fact) || !isObject(fact['value'])) return null;
    if (!Array.isArray(fact['disconnected']) || typeof (fact['afterRemoval'] ?? 0) !== 'number') return null;
    return checks[kind as FactKind](fact['value']) ? (fact as unknown as StoredFact) : null;
  } catch {
    return null;
  }
}

/** What the conflict log shows of a value: no hashes and no secrets. */
export function describeFact({ value }: StoredFact): Uint8Array {
  const secret = new Set(['hash', 'secret', 'root']);
  return Buffer.from(JSON.stringify(value, (name, inner: unknown) => (secret.has(name) ? undefined : inner)));
}
