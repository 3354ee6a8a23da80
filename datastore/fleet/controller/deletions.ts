/** Ends the deletions that wait for a controller of Kubernetes, of which none runs at a hub. */
import { decode } from '../../merge/codec/codec.ts';
import { isTerminating } from '../../merge/terminating.ts';
import { itemsAt, textAt } from '../../merge/tree.ts';
import { HELM_RECORD } from '../gateway/catalog.ts';
import { deleteKeys, type Kv, type KvEntry } from '../kv.ts';
import { DEFINITIONS, NAMESPACES, parsePath } from '../objects/scope.ts';
import type { SharedState } from '../sharing/state.ts';

export interface DeletionParts {
  readonly kv: Kv;
  readonly prefix: string;
  readonly state: SharedState;
  /** The hub's objects that belong to no site. The version that records a deletion is stored already. */
  readonly sources: ReadonlyMap<string, KvEntry>;
}

const remove = (kv: Kv, { key, modRevision }: KvEntry): Promise<unknown> =>
  kv.txn({ unchanged: [[key, modRevision]], writes: [{ key, value: null }] });

/** @returns false if it must be called again */
export async function finishDeletion(
  { kv, prefix, state, sources }: DeletionParts,
  hubPath: string,
): Promise<boolean> {
  const [entry, { resource, name }] = [sources.get(hubPath), parsePath(hubPath)!];
  // The apiserver itself finishes the deletion of a definition.
  const object = entry && resource !== DEFINITIONS ? decode(entry.value) : null;
  if (entry === undefined || object === null || !isTerminating(object)) return true;
  if (resource === NAMESPACES) {
    const contents = [...sources].filter(([path]) => parsePath(path)!.namespace === name);
    for (const [, content] of contents) await remove(kv, content);
    if (contents.length > 0) return false;
    for (const kind of ['secrets', 'configmaps'])
      await deleteKeys(kv, `${prefix}${kind}/${name}/${HELM_RECORD}`);
  }
  // The finalizers of a shared object are meant for controllers at the sites, and its copies have them.
  const finalizers = state.objects.has(hubPath) ? [] : itemsAt(object.tree, 'metadata', 'finalizers');
  if (finalizers.every((one) => ['orphan', 'foregroundDeletion'].includes(textAt(one))))
    await remove(kv, entry);
  return true;
}
