/**
 * A decoded object as a tree: fields by name, lists, and leaves. All formats decode to the same tree.
 * Trees are immutable: a merge builds new nodes and shares the unchanged ones. The order of entries has no
 * meaning: encoders write structs in the order of their schema and maps sorted by key, as kube-apiserver
 * does. An object from protobuf has entries with empty strings and zeros wherever kube-apiserver writes them;
 * they are part of its value.
 *
 * `apiVersion` and `kind` are not in the tree but beside it (codec/types.ts): they are the same in all heads
 * that can merge.
 */
import type { AnyType, ListType, Schema, StructType } from './schema/types.ts';

export type TreeNode = LeafNode | FieldsNode | ListNode;

/**
 * - `number`: decimal text as in JSON; integers from protobuf get the text that JSON would have. This keeps
 *   64-bit integers exact, and makes 1 and 1.0 different values
 * - `bytes`: the content of `bytes`, `raw` and `opaque` fields, text that is not UTF-8, or an unknown
 *   protobuf
 *   field with its tag
 */
export type LeafNode =
  | { readonly kind: 'null' }
  | { readonly kind: 'bool'; readonly value: boolean }
  | { readonly kind: 'number'; readonly text: string }
  | { readonly kind: 'string'; readonly value: string }
  | { readonly kind: 'bytes'; readonly value: Uint8Array; readonly folded?: FoldedNode['folded'] };

/**
 * A field of a large object that was not decoded (codec/value-budget.ts): its text in JSON, or all its
 * occurrences with their tags in protobuf.
 */
export interface FoldedNode {
  readonly kind: 'bytes';
  readonly value: Uint8Array;
  /** What it would decode to. */
  readonly folded: 'fields' | 'list';
}

export const isFolded = (node: TreeNode | undefined): node is FoldedNode =>
  node?.kind === 'bytes' && node.folded !== undefined;

/** A struct or a map, as the schema says. An empty one is different from an absent one (`emptyDir: {}`). */
export interface FieldsNode {
  readonly kind: 'fields';
  /**
   * By JSON name or map key. A protobuf field that the schema does not have is one leaf under its
   * `unknownKey`, with all its occurrences and their tags. A JSON field that the schema does not have is
   * under its name, with schema `any`.
   */
  readonly entries: ReadonlyMap<string, TreeNode>;
  /** Only from `decodeLazily`: the protobuf from which `entries` are read when they are first asked for. */
  readonly raw?: Uint8Array;
}

export interface ListNode {
  readonly kind: 'list';
  readonly items: readonly TreeNode[];
}

export const NULL: LeafNode = { kind: 'null' };
export const EMPTY: FieldsNode = { kind: 'fields', entries: new Map() };

export const string = (value: string): LeafNode => ({ kind: 'string', value });
export const bool = (value: boolean): LeafNode => ({ kind: 'bool', value });
export const bytes = (value: Uint8Array): LeafNode => ({ kind: 'bytes', value });
/** @param text as in JSON */
export const number = (text: string): LeafNode => ({ kind: 'number', text });
export const fields = (entries: Iterable<readonly [string, TreeNode]>): FieldsNode => ({
  kind: 'fields',
  entries: new Map(entries),
});
export const list = (items: readonly TreeNode[]): ListNode => ({ kind: 'list', items });

/**
 * The key under which a struct holds an unknown protobuf field. No JSON field of Kubernetes looks like it.
 * @param inline as in SchemaField, if the field is in an embedded message
 */
export const unknownKey = (field: number, inline: readonly number[] = []): string =>
  `#${[...inline, field].join('.')}`;

export const isUnknownKey = (key: string): boolean => /^#[0-9.]+$/.test(key);

/** Deep equality. The order of list items counts, that of entries does not. */
export function equal(a: TreeNode, b: TreeNode): boolean {
  if (a === b) return true;
  switch (a.kind) {
    case 'null':
      return b.kind === 'null';
    case 'bool':
      return b.kind === 'bool' && a.value === b.value;
    case 'number':
      return b.kind === 'number' && a.text === b.text;
    case 'string':
      return b.kind === 'string' && a.value === b.value;
    case 'bytes':
      return b.kind === 'bytes' && a.folded === b.folded && Buffer.compare(a.value, b.value) === 0;
    case 'list':
      return (
        b.kind === 'list' &&
        a.items.length === b.items.length &&
        a.items.every((item, i) => equal(item, b.items[i]!))
      );
    case 'fields':
      if (b.kind !== 'fields') return false;
      if (a.raw !== undefined && b.raw !== undefined && Buffer.compare(a.raw, b.raw) === 0) return true;
      return a.entries.size === b.entries.size && equalEntries(a.entries, b.entries);
  }
}

function equalEntries(a: ReadonlyMap<string, TreeNode>, b: ReadonlyMap<string, TreeNode>): boolean {
  for (const [key, value] of a) {
    const other = b.get(key);
    if (other === undefined || !equal(value, other)) return false;
  }
  return true;
}

/** The node at a path of names; undefined if there is none. Does not look into lists. */
export function nodeAt(tree: TreeNode | undefined, ...path: readonly string[]): TreeNode | undefined {
  let node = tree;
  for (const name of path) {
    if (node?.kind !== 'fields') return undefined;
    node = node.entries.get(name);
  }
  return node;
}

/** The text at a path; '' if there is none. */
export function textAt(tree: TreeNode | undefined, ...path: readonly string[]): string {
  const node = nodeAt(tree, ...path);
  return node?.kind === 'string' ? node.value : '';
}

/** The items of the list at a path; none if there is no list. */
export function itemsAt(tree: TreeNode | undefined, ...path: readonly string[]): readonly TreeNode[] {
  const node = nodeAt(tree, ...path);
  return node?.kind === 'list' ? node.items : [];
}

/** @param value undefined removes the node at the path */
export function replaceAt(
  tree: FieldsNode,
  [name, ...rest]: readonly string[],
  value: TreeNode | undefined,
): FieldsNode {
  const entries = new Map(tree.entries);
  const child = entries.get(name!);
  const replaced =
    rest.length === 0 ? value : replaceAt(child?.kind === 'fields' ? child : EMPTY, rest, value);
  if (replaced === undefined) entries.delete(name!);
  else entries.set(name!, replaced);
  return { kind: 'fields', entries };
}

export const ANY: AnyType = { kind: 'any' };

/** The schema of an entry of `fields`; `any` for names that the schema does not have. */
export function entrySchema(schema: Schema, key: string): Schema {
  if (schema.kind === 'map') return schema.values;
  return (schema.kind === 'struct' ? schema.fields.get(key)?.type : undefined) ?? ANY;
}

/**
 * Identifies an element of a `set` or `map` list among the others. Undefined if the element is not a struct
 * or lacks all keys; the list is one leaf then. A key that is missing or empty counts as ''.
 */
export function elementKey(schema: ListType, element: TreeNode): string | undefined {
  if (schema.list === 'set')
    return element.kind === 'fields' || element.kind === 'list' ? undefined : leafKey(element);
  if (schema.list !== 'map' || element.kind !== 'fields') return undefined;
  const parts = schema.keys.map((key) => element.entries.get(key));
  if (parts.some((part) => part?.kind === 'fields' || part?.kind === 'list')) return undefined;
  const texts = parts.map((part) => (part === undefined ? '' : leafKey(part as LeafNode)));
  return texts.some((text) => text !== '') ? JSON.stringify(texts) : undefined;
}

function leafKey(leaf: LeafNode): string {
  switch (leaf.kind) {
    case 'null':
      return '';
    case 'bool':
      return String(leaf.value);
    case 'number':
      return leaf.text === '0' ? '' : leaf.text;
    case 'string':
      return leaf.value;
    case 'bytes':
      return `\0${Buffer.from(leaf.value).toString('base64')}`;
  }
}

/** The fields in the same oneOf group as `name`, itself included; only `name` if it is in no group. */
export function oneOfFields(schema: StructType, name: string): readonly string[] {
  const group = schema.fields.get(name)?.oneOf;
  if (group === undefined) return [name];
  return [...schema.fields.values()].filter((field) => field.oneOf === group).map((field) => field.name);
}
