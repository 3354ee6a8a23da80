/**
 * Whether kube-apiserver is known to accept a merged object. It validates the whole object on every update,
 * so an invalid one would fail all further writes of its controllers.
 */
import type { DecodedObject } from '../codec/types.ts';
import type { Schema } from '../schema/types.ts';
import { elementKey, entrySchema, equal, nodeAt, type FieldsNode, type TreeNode } from '../tree.ts';
import { combinable } from './combinable.ts';
import { unchanged, type Combination, type Precondition } from './conditions.ts';
import { fitsIntoRequest } from './sizes.ts';

/** @param siblings the objects that were merged, each of which kube-apiserver has accepted */
export function isKnownValid(merged: DecodedObject, siblings: readonly DecodedObject[]): boolean {
  const { tree, schema } = merged;
  const trees = siblings.map((sibling) => sibling.tree);
  if (trees.some((other) => equal(other, tree))) return true;
  if (!fitsIntoRequest(merged, siblings)) return false;
  const object = { merged: tree, siblings: trees, schema };
  const conditions = conditionsOf(schema);
  // A custom resource, or a kind that only the user's policy merges by field.
  if (conditions === undefined) return isFieldValid(object, 'metadata');
  // The status is validated by itself, and its rules merge nothing that is related.
  const names = [...tree.entries.keys()].filter((name) => name !== 'status');
  return conditions.every((holds) => holds(object)) && names.every((name) => isFieldValid(object, name));
}

function conditionsOf(schema: Schema): readonly Precondition[] | undefined {
  // Without group and version: `PodSpec` for `core/v1.PodSpec`.
  return schema.kind === 'struct'
    ? combinable[schema.name.slice(schema.name.lastIndexOf('.') + 1)]
    : undefined;
}

function isFieldValid({ merged, siblings, schema }: Combination, name: string): boolean {
  const node = nodeAt(merged, name);
  const versions = siblings.flatMap((sibling) => nodeAt(sibling, name) ?? []);
  return node === undefined || isValid(node, versions, entrySchema(schema, name));
}

function isValid(node: TreeNode, versions: readonly TreeNode[], schema: Schema): boolean {
  if (versions.some((version) => equal(version, node))) return true;
  if (node.kind === 'list' && schema.kind === 'list') {
    const byKey = Map.groupBy(
      versions.flatMap((version) => (version.kind === 'list' ? version.items : [])),
      (item) => elementKey(schema, item),
    );
    // The elements of lists without keys are taken whole.
    return node.items.every((item) => {
      const key = elementKey(schema, item);
      return key === undefined || isValid(item, byKey.get(key) ?? [], schema.items);
    });
  }
  if (node.kind !== 'fields' || schema.kind === 'map') return true;
  const siblings = versions.filter((version): version is FieldsNode => version.kind === 'fields');
  const struct = { merged: node, siblings, schema };
  return (
    conditionsOf(schema)?.every((holds) => holds(struct)) === true &&
    hasNoChangeOfUnknownFields(struct) &&
    [...node.entries.keys()].every((name) => isFieldValid(struct, name))
  );
}

/** A field of a newer Kubernetes may be related to any other. */
function hasNoChangeOfUnknownFields(struct: Combination): boolean {
  const { siblings, schema } = struct;
  const unknown = siblings
    .flatMap(({ entries }) => [...entries.keys()])
    .filter((name) => entrySchema(schema, name).kind === 'any');
  return unchanged(...[...new Set(unknown)].map((name) => [name]))(struct);
}
