/**
 * How an object is divided into parts that merge separately: by the rules of its kind's policy, and where
 * they say nothing, by its schema. Comparing two versions (diff/) and merging heads (resolve/) divide it
 * in the same way.
 */
import type { ListType, Schema, StructType } from './schema/types.ts';
import {
  ANY,
  elementKey,
  entrySchema,
  isFolded,
  oneOfFields,
  type FieldsNode,
  type ListNode,
  type TreeNode,
} from './tree.ts';
import { ANY_ELEMENT, rulesBelow, type PathRules } from './policy/compiled-policy.ts';
import { simpleRules, type MergeMethod, type ValueMethod } from './policy/rules.ts';
import { childPath, elementPath } from './dots.ts';

export type MergeShape =
  | { readonly kind: 'value'; readonly method: ValueMethod }
  /**
   * `removable`: removing the node removes everything in it. A map with free keys is not: it is gone when its
   * last key is.
   */
  | { readonly kind: 'fields'; readonly removable: boolean }
  | ElementsShape;

export interface ElementsShape {
  readonly kind: 'elements';
  readonly list: ListType;
  /** The keys of the elements of each node, in their order. A key can be as long as the whole object. */
  readonly keys: ReadonlyMap<TreeNode, readonly string[]>;
}

const LATEST_VALUE: MergeShape = { kind: 'value', method: simpleRules.leaf.method };

/** Whether the rules make the node one value, whatever its schema says. */
export const isValueByRule = (rules: PathRules | undefined): boolean => rules?.method?.kind === 'value';

/** The shape of the nodes at one path of several heads. If they do not agree, the node is one value. */
export function shapeOf(
  nodes: readonly TreeNode[],
  schema: Schema,
  rules: PathRules | undefined,
): MergeShape {
  const method = rules?.method;
  // There is no default case, so that a new kind of method does not compile until it has a shape.
  switch (method?.kind) {
    case 'value':
      return { kind: 'value', method };
    case 'fields':
    case 'elements':
    case 'group':
    case undefined:
      return shapeOfContent(nodes, schema, rules);
  }
}

function shapeOfContent(
  nodes: readonly TreeNode[],
  schema: Schema,
  rules: PathRules | undefined,
): MergeShape {
  const kind = nodes[0]!.kind;
  if (nodes.some((node) => node.kind !== kind)) return LATEST_VALUE;
  if (kind === 'fields')
    return hasFields(schema, rules) ? { kind: 'fields', removable: schema.kind !== 'map' } : LATEST_VALUE;
  if (kind !== 'list') return LATEST_VALUE;
  const list = listTypeOf(schema, rules?.method);
  if (list === undefined) return LATEST_VALUE;
  const keys = new Map<TreeNode, readonly string[]>();
  for (const node of nodes) {
    const keysOfNode = elementKeysOf(node as ListNode, list);
    if (keysOfNode === undefined) return LATEST_VALUE;
    keys.set(node, keysOfNode);
  }
  return { kind: 'elements', list, keys };
}

/** Whether a struct or map at such a path merges field by field. */
export function hasFields(schema: Schema, rules: PathRules | undefined): boolean {
  if (schema.kind === 'scalar' || schema.kind === 'list' || isValueByRule(rules)) return false;
  return schema.kind === 'any' || !schema.atomic || rules?.method !== undefined;
}

/** Whether a node is folded although it has parts that would merge separately. Dots cannot describe it. */
export function hasFoldedParts(
  node: TreeNode | undefined,
  schema: Schema,
  rules: PathRules | undefined,
): boolean {
  if (!isFolded(node) || isValueByRule(rules)) return false;
  return node.folded === 'list' ? listTypeOf(schema, rules?.method) !== undefined : hasFields(schema, rules);
}

/** How the elements of a list are identified; undefined if the list is one value. */
export function listTypeOf(schema: Schema, method: MergeMethod | undefined): ListType | undefined {
  if (method?.kind === 'elements') {
    const items = schema.kind === 'list' ? schema.items : ANY;
    return method.keys === null
      ? { kind: 'list', items, list: 'set', keys: [] }
      : { kind: 'list', items, list: 'map', keys: method.keys };
  }
  return schema.kind === 'list' && schema.list !== 'atomic' ? schema : undefined;
}

/**
 * The keys of all elements, in their order. Undefined if an element has none, or if two are equal:
 * environment variables, for example, may occur twice.
 */
function elementKeysOf(node: ListNode, list: ListType): readonly string[] | undefined {
  const keys = new Set<string>();
  for (const item of node.items) {
    const key = list.list === 'set' ? contentKey(item) : elementKey(list, item);
    if (key === undefined || keys.has(key)) return undefined;
    keys.add(key);
  }
  return [...keys];
}

/** A text that is equal for two nodes only if the nodes are. */
export function contentKey(node: TreeNode): string {
  // Joining at each level would copy a long text once for each list or map around it.
  const out: string[] = [];
  writeContent(out, node);
  return out.join('');
}

function writeContent(out: string[], node: TreeNode): void {
  switch (node.kind) {
    case 'null':
      return void out.push('null');
    case 'bool':
      return void out.push(String(node.value));
    case 'number':
      return void out.push(node.text);
    case 'string':
      return void out.push(JSON.stringify(node.value));
    case 'bytes':
      return void out.push('b', Buffer.from(node.value).toString('base64'));
    case 'list':
      out.push('[');
      node.items.forEach((item, i) => {
        if (i > 0) out.push(',');
        writeContent(out, item);
      });
      return void out.push(']');
    case 'fields':
      out.push('{');
      [...node.entries]
        .sort(([a], [b]) => (a < b ? -1 : 1))
        .forEach(([key, value], i) => {
          out.push(i > 0 ? ',' : '', JSON.stringify(key), ':');
          writeContent(out, value);
        });
      return void out.push('}');
  }
}

/** A field or a group of fields of a struct or map, or an element of a list. */
export interface ShapePart {
  /** Computes the path. That takes long for a long name, and few callers need it for every version. */
  path(): string;
  /** Of a group: its fields by name. */
  readonly node: TreeNode;
  readonly schema: Schema;
  readonly rules: PathRules | undefined;
  readonly isGroup: boolean;
}

/** For nodes that are one value although no rule of the policy says so. */
const ONE_VALUE: PathRules = { method: simpleRules.leaf.method, children: new Map() };

/** The parts of a struct or map, by name. The fields of a group are one part. */
export function partsOf(
  node: FieldsNode,
  path: string,
  schema: Schema,
  rules: PathRules | undefined,
): Map<string, ShapePart> {
  const parts = new Map<string, ShapePart>();
  const groups = new Map<string, [string, TreeNode][]>();
  for (const [name, value] of node.entries) {
    const group = fieldGroupOf(name, schema, rules);
    if (group === undefined) {
      parts.set(name, {
        path: () => childPath(path, name),
        node: value,
        schema: entrySchema(schema, name),
        rules: rulesBelow(rules, name),
        isGroup: false,
      });
      continue;
    }
    const members = groups.get(group);
    if (members === undefined) groups.set(group, [[name, value]]);
    else members.push([name, value]);
  }
  for (const [group, members] of groups) {
    parts.set(group, {
      path: () => childPath(path, group),
      node: { kind: 'fields', entries: new Map(members) },
      schema: ANY,
      rules: ONE_VALUE,
      isGroup: true,
    });
  }
  return parts;
}

/**
 * Whether every node at such a path in protobuf is one value. `shapeOf` may say so of further nodes, because
 * of their content.
 */
export function isAlwaysValue(schema: Schema, rules: PathRules | undefined): boolean {
  const method = rules?.method;
  if (method?.kind === 'value') return true;
  switch (schema.kind) {
    case 'list':
      return listTypeOf(schema, method) === undefined;
    case 'struct':
    case 'map':
      return schema.atomic && method === undefined;
    default:
      return true;
  }
}

/** Whether every field is a part of its own: the node is not one value, and has no groups. */
export function hasIndependentFields(schema: Schema, rules: PathRules | undefined): boolean {
  const method = rules?.method;
  if (method?.kind === 'value' || isRestGroup(method)) return false;
  for (const child of rules?.children.values() ?? []) if (child.method?.kind === 'group') return false;
  if (schema.kind !== 'struct') return true;
  let independent = withoutOneOf.get(schema);
  if (independent === undefined)
    withoutOneOf.set(
      schema,
      (independent = [...schema.fields.values()].every((field) => field.oneOf === undefined)),
    );
  return independent;
}
const withoutOneOf = new WeakMap<StructType, boolean>();

const isRestGroup = (method: MergeMethod | undefined): boolean =>
  method?.kind === 'fields' && method.restIsGroup;

/**
 * The group that a field belongs to; undefined if it is a part of its own. Names of groups are in braces,
 * which no field of Kubernetes has in its name. If a client writes such a field, it shares the group's path.
 */
export function fieldGroupOf(name: string, schema: Schema, rules: PathRules | undefined): string | undefined {
  const method = rulesBelow(rules, name)?.method;
  if (method !== undefined) return method.kind === 'group' ? `{${method.group}}` : undefined;
  if (isRestGroup(rules?.method)) return '{rest}';
  return schema.kind === 'struct' ? oneOfGroup(schema, name) : undefined;
}

function oneOfGroup(schema: StructType, name: string): string | undefined {
  const group = schema.fields.get(name)?.oneOf;
  return group === undefined || oneOfFields(schema, name).length < 2 ? undefined : `{${group}}`;
}

/** The elements of a list, by key. */
export function elementsOf(
  node: ListNode,
  path: string,
  { list, keys }: ElementsShape,
  rules: PathRules | undefined,
): Map<string, ShapePart> {
  const elementRules = list.list === 'set' ? ONE_VALUE : rulesBelow(rules, ANY_ELEMENT);
  return new Map(
    keys.get(node)!.map((key, i) => [
      key,
      {
        path: () => elementPath(path, key),
        node: node.items[i]!,
        schema: list.items,
        rules: elementRules,
        isGroup: false,
      },
    ]),
  );
}

/** The parts of a node that is not one value. */
export const divide = (
  node: TreeNode,
  shape: Exclude<MergeShape, { readonly kind: 'value' }>,
  path: string,
  schema: Schema,
  rules: PathRules | undefined,
): Map<string, ShapePart> =>
  shape.kind === 'fields'
    ? partsOf(node as FieldsNode, path, schema, rules)
    : elementsOf(node as ListNode, path, shape, rules);
