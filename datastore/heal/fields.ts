/** Reads and changes the fields of decoded objects that several rules of the heal need. */
import type { DecodedObject } from '../merge/codec/codec.ts';
import { equal, itemsAt, list, nodeAt, replaceAt, textAt, type TreeNode } from '../merge/tree.ts';

/** @param value undefined removes the field */
export const withField = (
  object: DecodedObject,
  path: readonly string[],
  value: TreeNode | undefined,
): DecodedObject => ({ ...object, tree: replaceAt(object.tree, path, value) });

/** Kubernetes stores an empty list as an absent one. */
export const withItems = (
  object: DecodedObject,
  path: readonly string[],
  items: readonly TreeNode[],
): DecodedObject => withField(object, path, items.length === 0 ? undefined : list(items));

export const withFieldOf = (source: DecodedObject, object: DecodedObject, ...path: string[]): DecodedObject =>
  withField(object, path, nodeAt(source.tree, ...path));

/** `True`, `False` or `Unknown`; '' if the object has no such condition. */
export function conditionOf({ tree }: DecodedObject, type: string): string {
  const condition = itemsAt(tree, 'status', 'conditions').find((one) => textAt(one, 'type') === type);
  return textAt(condition, 'status');
}

/** 0 if there is no number at the path. */
export function numberAt(tree: TreeNode | undefined, ...path: string[]): number {
  const node = nodeAt(tree, ...path);
  return node?.kind === 'number' ? Number(node.text) : 0;
}

/** Whether both are versions of one object, whose fields can be exchanged. */
export const isSameObject = (a: DecodedObject, b: DecodedObject): boolean =>
  a.uid === b.uid && a.apiVersion === b.apiVersion && a.kind === b.kind;

export const namespaceOf = ({ tree }: DecodedObject): string => textAt(tree, 'metadata', 'namespace');

export const nameOf = ({ tree }: DecodedObject): string => textAt(tree, 'metadata', 'name');

/** A field such as `maxUnavailable`, which is a number or a percentage of `total`. Not rounded. */
export const shareOf = (field: TreeNode | undefined, total: number): number =>
  textAt(field) === '' ? numberAt(field) : (total * Number.parseInt(textAt(field))) / 100;

/** With the finalizers that the peer's controllers have removed because the object was ending. */
export function withoutDeletion(shown: DecodedObject, arrived: DecodedObject): DecodedObject {
  const kept = itemsAt(shown.tree, 'metadata', 'finalizers');
  const added = itemsAt(arrived.tree, 'metadata', 'finalizers').filter(
    (finalizer) => !kept.some((one) => equal(one, finalizer)),
  );
  return ['deletionTimestamp', 'deletionGracePeriodSeconds'].reduce(
    (object, name) => withFieldOf(shown, object, 'metadata', name),
    withItems(arrived, ['metadata', 'finalizers'], [...kept, ...added]),
  );
}

export const ownersOf = ({ tree }: DecodedObject): readonly TreeNode[] =>
  itemsAt(tree, 'metadata', 'ownerReferences');

export const controllerReferenceOf = (object: DecodedObject): TreeNode | undefined =>
  ownersOf(object).find((one) => {
    const flag = nodeAt(one, 'controller');
    return flag?.kind === 'bool' && flag.value;
  });

/** The owner that controls the object; undefined unless it has one of this kind. */
export function controllerOf(
  object: DecodedObject,
  apiVersion: string,
  kind: string,
): { readonly name: string; readonly uid: string } | undefined {
  const owner = controllerReferenceOf(object);
  const isOfKind = textAt(owner, 'apiVersion') === apiVersion && textAt(owner, 'kind') === kind;
  return isOfKind ? { name: textAt(owner, 'name'), uid: textAt(owner, 'uid') } : undefined;
}
