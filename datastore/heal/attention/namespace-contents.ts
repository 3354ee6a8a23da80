/** Finds the objects that the site which deleted a namespace did not know. */
import { limits } from '../../base/limits.ts';
import { isMadeByController } from '../../kv/keyspace/conflict-category.ts';
import type { KeyEntry } from '../../disk/tables/key-entry.ts';
import type { Keyspace } from '../../kv/keyspace/keyspace.ts';
import { creationOfWrite, supersedes } from '../../kv/keyspace/siblings.ts';
import { decode } from '../../merge/codec/codec.ts';
import { inContext, type Key, type LogRecord } from '../../replication/types.ts';
import { isEncrypted, namespaceOf, walkFolder } from './objects.ts';

export interface Content {
  readonly key: Key;
  /** See `identityOf`. */
  readonly identity: string;
  /** Objects that controllers have made are not worth an alarm. */
  readonly isListed: boolean;
}

/** Tells an object from a later one of its name: the uid or, if it is encrypted, its latest write. */
export function identityOf({ live, record }: KeyEntry): string | null {
  if (live === null || record === null) return null;
  return decode(live.value)?.uid ?? `${record.lamport}@${record.log}`;
}

/** Whether the author of a record knew the object that a key has now. */
export const knewObject = (record: LogRecord, { write }: KeyEntry): boolean =>
  write === null || inContext(record.context(), creationOfWrite(write));

/** The first level below a folder. */
function subfolders({ state }: Keyspace, folder: Key): Key[] {
  const found: Key[] = [];
  for (let start = folder, count = -1; count < found.length;) {
    count = found.length;
    state.keys.walk(start, `${folder.slice(0, -1)}0`, ({ key }) => {
      const end = key.indexOf('/', folder.length);
      if (end < 0) return false;
      found.push(key.slice(0, end + 1));
      start = `${key.slice(0, end)}0`;
      return true;
    });
  }
  return found;
}

/**
 * The folders of the resources of one cluster: `pods/`, `services/specs/`, `example.com/widgets/`. Events
 * expire by themselves.
 */
const resourceFolders = (keyspace: Keyspace, root: Key): Key[] =>
  subfolders(keyspace, root).flatMap((folder) => {
    const name = folder.slice(root.length, -1);
    if (name === 'events') return [];
    return name === 'services' || name.includes('.') ? subfolders(keyspace, folder) : [folder];
  });

/**
 * @param isGone whether the record removes the namespace, and does not only request that. Then the objects
 *   that its author knew have been deleted, and one that is still here was kept by a concurrent change
 */
export function unseenContents(
  keyspace: Keyspace,
  { root, namespace }: { readonly root: Key; readonly namespace: string },
  deletion: LogRecord,
  isGone: boolean,
): Content[] {
  const [listed, others]: [Content[], Content[]] = [[], []];
  let left: number = limits.report_decoded_objects;
  for (const resource of resourceFolders(keyspace, root)) {
    const folder = `${resource}${namespace}/`;
    const group = resource.slice(root.length).split('/')[0]!;
    walkFolder(keyspace, folder, (entry) => {
      const { key, record } = entry;
      // An object whose author knew the deletion is in a new namespace that has not arrived yet.
      if (record === null || supersedes(deletion, record) || supersedes(record, deletion)) return false;
      if (key.includes('/', folder.length) || (!isGone && knewObject(deletion, entry))) return false;
      const { value } = entry.live!;
      const object = decode(value);
      if (object === null ? !isEncrypted(value) : namespaceOf(object) !== namespace) return false;
      // A folder with a dot may be the prefix of another cluster instead of a group.
      if (object !== null && group.includes('.') && object.group !== group) return false;
      const isListed = !isMadeByController(key, object) || resource.endsWith('/persistentvolumeclaims/');
      (isListed ? listed : others).push({ key, identity: object?.uid ?? identityOf(entry)!, isListed });
      return --left <= 0;
    });
    left = Math.max(left, 1);
  }
  return [...listed, ...others].slice(0, limits.report_namespace_objects);
}
