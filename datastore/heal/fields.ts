/** Reads and changes the fields of decoded objects that several rules of the heal need. */
import type { DecodedObject } from '../merge/codec/codec.ts';
import { itemsAt, list, nodeAt, replaceAt, textAt } from '../merge/tree.ts';
import type { TreeNode } from '../merge/tree.ts';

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

/** The owner that controls the object; undefined unless it has one of this kind. */
export function controllerOf(
  { tree }: DecodedObject,
  apiVersion: string,
  kind: string,
): { readonly name: string; readonly uid: string } | undefined {
  const owner = itemsAt(tree, 'metadata', 'ownerReferences').find((one) => {
    const flag = nodeAt(one, 'controller');
    return flag?.kind === 'bool' && flag.value;
  });
  const isOfKind = textAt(owner, 'apiVersion') === apiVersion && textAt(owner, 'kind') === kind;
  return isOfKind ? { name: textAt(owner, 'name'), uid: textAt(owner, 'uid') } : undefined;
}
