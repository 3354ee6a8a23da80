/** Reads Kubernetes' objects in the applied state, and words for commands about them. */
import { shellWord } from '../../base/printable.ts';
import type { Conflict } from '../../kv/keyspace/conflict.ts';
import type { KeyEntry } from '../../disk/tables/key-entry.ts';
import type { Keyspace } from '../../kv/keyspace/keyspace.ts';
import { decode, type DecodedObject } from '../../merge/codec/codec.ts';
import { textAt } from '../../merge/tree.ts';
import type { Key } from '../../replication/types.ts';

/** How many objects a finding names. */
export const NAMED_MAX = 5;

export const valueAt = (keyspace: Keyspace, key: Key): Uint8Array | null =>
  keyspace.state.keys.get(key)?.live?.value ?? null;

/** @returns null if the key does not exist, or is encrypted */
export function objectAt(keyspace: Keyspace, key: Key): DecodedObject | null {
  const value = valueAt(keyspace, key);
  return value === null ? null : decode(value);
}

const asBuffer = (value: Uint8Array): Buffer => Buffer.from(value.buffer, value.byteOffset, value.length);

/** The first bytes of a value. */
export const headOf = (value: Uint8Array): string => asBuffer(value).toString('latin1', 0, 512);

export const isEncrypted = (value: Uint8Array): boolean => headOf(value).startsWith('k8s:enc:');

/** Visits the existing keys below a folder, which ends with a slash, until `visit` returns true. */
export function walkFolder(
  keyspace: Keyspace,
  folder: Key,
  visit: (entry: KeyEntry) => boolean | void,
): void {
  keyspace.state.keys.walk(folder, `${folder.slice(0, -1)}0`, (entry) => entry.exists && visit(entry));
}

/**
 * Up to `NAMED_MAX` objects below a folder that pass a test.
 * @param text that their bytes contain. It saves decoding the others
 */
export function findObjects(
  keyspace: Keyspace,
  folder: Key,
  text: string,
  test: (object: DecodedObject) => boolean,
): { readonly key: Key; readonly object: DecodedObject }[] {
  const found: { key: Key; object: DecodedObject }[] = [];
  walkFolder(keyspace, folder, ({ key, live }) => {
    const { value } = live!;
    const object = asBuffer(value).includes(text) ? decode(value) : null;
    if (object !== null && test(object)) found.push({ key, object });
    return found.length === NAMED_MAX;
  });
  return found;
}

/** The object of the write that has lost; null for a deletion or a value that is not decoded. */
export function lostObjectOf({ merge, loser }: Conflict): DecodedObject | null {
  const head = merge?.heads.find(({ stamp }) => stamp.log === loser.log && stamp.lamport === loser.lamport);
  return head === undefined || head.object === 'opaque' ? null : head.object;
}

/** The prefix of the cluster, which a key has before its last `names` parts. One store may hold several. */
export const rootOf = (key: Key, names: number): Key => `${key.split('/').slice(0, -names).join('/')}/`;

export const nameOf = ({ tree }: DecodedObject): string => textAt(tree, 'metadata', 'name');
export const namespaceOf = ({ tree }: DecodedObject): string => textAt(tree, 'metadata', 'namespace');

/** A key as text. */
export const textOf = (key: Key): string => Buffer.from(key, 'latin1').toString();

export const shellWords = (...words: readonly string[]): string => words.map(shellWord).join(' ');

/** A line of a cure. */
export const command = (...words: readonly string[]): string => `$ ${shellWords(...words)}`;
