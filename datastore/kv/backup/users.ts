/**
 * Users and roles in a backup, as etcd has them: authpb.User and authpb.Role in buckets of their own, by
 * name, and whether authentication is enabled. The hashes of passwords are the same in both.
 */
import { Buffer } from 'node:buffer';
import { Accounts } from '../auth/accounts.ts';
import { Facts } from '../auth/facts.ts';
import { saveAccounts, type SavedAccounts, type SavedRole, type SavedUser } from '../auth/saved-accounts.ts';
import type { FactSpace, Permission, PermissionType } from '../auth/types.ts';
import type { DatabaseReader } from './bbolt/reader.ts';
import type { BucketContents, BucketEntry } from './bbolt/writer.ts';
import type { Random } from '../../host/host.ts';
import type { SystemSpace } from '../keyspace/system.ts';
import { Bucket } from './buckets.ts';
import { ProtobufReader } from './messages.ts';

const ENABLED = 'authEnabled';
const REVISION = 'authRevision';
/** In the order of their numbers. */
const types: readonly PermissionType[] = ['READ', 'WRITE', 'READWRITE'];

/** The users and roles of a store. */
export function accountsOf(system: SystemSpace): SavedAccounts {
  const facts = detachedFacts(undefined, {
    entries: () => system.entries(),
    stampOf: (key) => system.heads.get(key)?.record ?? null,
  });
  return saveAccounts(new Accounts(facts));
}

/** Facts that follow no replica. They are empty unless `space` has entries. */
export function detachedFacts(random?: Random, space?: Partial<FactSpace>): Facts {
  return new Facts({
    space: {
      entries: () => [],
      onChange: () => {},
      stampOf: () => null,
      isKnownToAll: () => false,
      ...space,
    },
    newId: () => Buffer.from(random?.bytes(8) ?? []).toString('hex'),
    slot: () => 0,
    unreachable: () => [],
    report: () => undefined,
  });
}

export function userBuckets({ enabled, users, roles }: SavedAccounts): BucketContents[] {
  const revision = Buffer.alloc(8);
  revision.writeBigUInt64BE(BigInt(1 + users.length + roles.length));
  const settings = [
    { name: ENABLED, value: Buffer.from([enabled ? 1 : 0]) },
    { name: REVISION, value: revision },
  ];
  return [
    bucket(Bucket.auth, settings, ({ value }) => value),
    bucket(Bucket.users, users, encodeUser),
    bucket(Bucket.roles, roles, encodeRole),
  ];
}

/** Reads the buckets of a backup. @throws MalformedError */
export async function readAccounts(database: DatabaseReader): Promise<SavedAccounts> {
  const enabled = await database.get(Bucket.auth, ENABLED);
  const users: SavedUser[] = [];
  const roles: SavedRole[] = [];
  for await (const entries of database.entries(Bucket.users))
    for (const { value } of entries) users.push(decodeUser(value));
  for await (const entries of database.entries(Bucket.roles))
    for (const { value } of entries) roles.push(decodeRole(value));
  return { enabled: enabled?.[0] === 1, users, roles };
}

function bucket<T extends { readonly name: string }>(
  name: string,
  items: readonly T[],
  encode: (item: T) => Buffer,
): BucketContents {
  const entries = items.map((item): BucketEntry => {
    const value = encode(item);
    return {
      key: Buffer.from(item.name),
      valueBytes: value.length,
      writeValue: (into, at) => into.set(value, at),
    };
  });
  entries.sort((a, b) => Buffer.compare(a.key, b.key));
  return { name, entries: () => entries };
}

/** A field with its length. */
function field(number: number, value: Uint8Array): Buffer {
  if (value.length === 0) return Buffer.alloc(0);
  const length: number[] = [];
  let rest = value.length;
  for (; rest >= 128; rest = Math.floor(rest / 128)) length.push((rest % 128) + 128);
  return Buffer.concat([Buffer.from([number * 8 + 2, ...length, rest]), value]);
}

const encodeUser = ({ name, hash, roles }: SavedUser): Buffer =>
  Buffer.concat([
    field(1, Buffer.from(name)),
    field(2, Buffer.from(hash ?? '')),
    ...roles.map((role) => field(3, Buffer.from(role))),
    field(4, hash === null ? Buffer.from([0x08, 1]) : Buffer.alloc(0)),
  ]);

const encodeRole = ({ name, permissions }: SavedRole): Buffer =>
  Buffer.concat([
    field(1, Buffer.from(name)),
    ...permissions.map(({ type, key, end }) => {
      const number = types.indexOf(type);
      return field(
        2,
        Buffer.concat([
          Buffer.from(number === 0 ? [] : [0x08, number]),
          field(2, Buffer.from(key, 'latin1')),
          field(3, Buffer.from(end, 'latin1')),
        ]),
      );
    }),
  ]);

function decodeUser(bytes: Buffer): SavedUser {
  let name = '';
  let hash: string | null = '';
  const roles: string[] = [];
  for (const { number, value } of fields(bytes)) {
    if (number === 1) name = value.toString();
    else if (number === 2) hash = value.toString();
    else if (number === 3) roles.push(value.toString());
    // The options: no_password.
    else if (number === 4 && value[1] === 1) hash = null;
  }
  return { name, hash, roles };
}

function decodeRole(bytes: Buffer): SavedRole {
  let name = '';
  const permissions: Permission[] = [];
  for (const { number, value } of fields(bytes)) {
    if (number === 1) name = value.toString();
    else if (number === 2) permissions.push(decodePermission(value));
  }
  return { name, permissions };
}

function decodePermission(bytes: Buffer): Permission {
  let type: PermissionType = 'READ';
  let key = '';
  let end = '';
  for (const { number, value, integer } of fields(bytes)) {
    if (number === 1) type = types[integer] ?? type;
    else if (number === 2) key = value.toString('latin1');
    else if (number === 3) end = value.toString('latin1');
  }
  return { type, key, end };
}

interface Field {
  readonly number: number;
  readonly value: Buffer;
  readonly integer: number;
}

function fields(bytes: Buffer): Field[] {
  const found: Field[] = [];
  const reader = new ProtobufReader(bytes, 0);
  const empty = Buffer.alloc(0);
  while (!reader.atEnd) {
    const tag = reader.number();
    const number = tag >>> 3;
    if ((tag & 7) === 2) found.push({ number, value: reader.text(), integer: 0 });
    else if ((tag & 7) === 0) found.push({ number, value: empty, integer: reader.number() });
    else reader.skip(tag);
  }
  return found;
}
