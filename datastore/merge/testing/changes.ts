/** Changes stored objects by path, as a client would, and merges the versions of several replicas. */
import { encode } from '../codec/codec.ts';
import type { EncodedHead, MergeResult } from '../heads.ts';
import type { Merger } from '../merger.ts';
import { detectKind } from '../detect-kind.ts';
import {
  bool,
  bytes,
  fields,
  list,
  number,
  string,
  NULL,
  type FieldsNode,
  type LeafNode,
  type ListNode,
  type TreeNode,
} from '../tree.ts';
import type { Stamp } from '../../base/stamp.ts';
import { corpus, testdata } from './corpus.ts';
import { mustDecode } from './objects.ts';

export type StoredFormat = 'json' | 'protobuf';

/**
 * Path → new value; undefined removes it. Names are joined by `/`. `[x]` is the list element with the name,
 * or the value, x; `[+]` appends an element.
 */
export type ObjectChanges = Readonly<Record<string, unknown>>;

const stored = new Map<string, Buffer>();

/**
 * A stored object of a kind (`Pod`, `apps/Deployment`). Undefined if the kind is not stored in that format.
 */
export function sample(name: string, format: StoredFormat): Uint8Array | undefined {
  if (stored.size === 0) {
    // Objects of the corpus, which kube-apiserver wrote, replace those of the test data.
    for (const { protobuf, json } of testdata()) for (const value of [protobuf, json]) keep(value);
    for (const value of corpus().values()) keep(value);
  }
  return stored.get(`${format} ${name}`);
}

function keep(value: Buffer): void {
  stored.set(`${value[0] === 0x7b ? 'json' : 'protobuf'} ${detectKind(value)}`, value);
}

const namesOf = (path: string): string[] => path.match(/\[[^\]]*\]|[^/]+/g) ?? [];

export function changeObject(value: Uint8Array, changes: ObjectChanges): Uint8Array {
  const object = mustDecode(value);
  let tree: TreeNode = object.tree;
  for (const [path, content] of Object.entries(changes))
    tree = put(tree, namesOf(path), content === undefined ? undefined : toTree(content))!;
  return encode({ ...object, tree: tree as FieldsNode });
}

/** The value at a path as in JSON; undefined if there is none. */
export function valueAt(value: Uint8Array, path: string): unknown {
  let tree: TreeNode | undefined = mustDecode(value).tree;
  for (const name of namesOf(path)) {
    if (tree?.kind === 'fields') tree = tree.entries.get(name);
    else if (tree?.kind === 'list') tree = tree.items[indexOf(tree, name)];
    else return undefined;
  }
  return tree === undefined ? undefined : toJson(tree);
}

function put(
  tree: TreeNode | undefined,
  [name, ...rest]: readonly string[],
  content: TreeNode | undefined,
): TreeNode | undefined {
  if (name === undefined) return content;
  if (name.startsWith('[')) {
    const items = [...((tree as ListNode | undefined)?.items ?? [])];
    const index = name === '[+]' ? items.length : indexOf({ kind: 'list', items }, name);
    if (index < 0) throw new Error(`the list has no element ${name}`);
    const item = put(items[index], rest, content);
    items.splice(index, 1, ...(item === undefined ? [] : [item]));
    return list(items);
  }
  const entries = new Map((tree as FieldsNode | undefined)?.entries ?? []);
  const inner = put(entries.get(name), rest, content);
  if (inner === undefined) entries.delete(name);
  else entries.set(name, inner);
  return { kind: 'fields', entries };
}

function indexOf({ items }: ListNode, name: string): number {
  const wanted = name.slice(1, -1);
  return items.findIndex((item, i) => {
    if (item.kind === 'string') return item.value === wanted;
    const called =
      item.kind === 'fields'
        ? ['name', 'type', 'key', 'uid', 'manager']
            .map((key) => item.entries.get(key))
            .find((found) => found?.kind === 'string')
        : undefined;
    return called?.kind === 'string' ? called.value === wanted : String(i) === wanted;
  });
}

function toTree(content: unknown): TreeNode {
  if (content === null) return NULL;
  if (content instanceof Uint8Array) return bytes(content);
  if (Array.isArray(content)) return list(content.map(toTree));
  switch (typeof content) {
    case 'string':
      return string(content);
    case 'number':
      return number(String(content));
    case 'boolean':
      return bool(content);
    default:
      return fields(Object.entries(content as object).map(([name, value]) => [name, toTree(value)] as const));
  }
}

function toJson(tree: TreeNode): unknown {
  switch (tree.kind) {
    case 'fields':
      return Object.fromEntries([...tree.entries].map(([name, value]) => [name, toJson(value)]));
    case 'list':
      return tree.items.map(toJson);
    default:
      return leafToJson(tree);
  }
}

function leafToJson(leaf: LeafNode): unknown {
  switch (leaf.kind) {
    case 'null':
      return null;
    case 'number':
      return Number(leaf.text);
    case 'bytes':
      return Buffer.from(leaf.value).toString('latin1');
    default:
      return leaf.value;
  }
}

/** A write whose author had seen the given heads, and everything that their authors had seen. */
export function write(
  merger: Merger,
  stamp: Stamp,
  seen: readonly EncodedHead[],
  value: Uint8Array | null,
): EncodedHead {
  const context = new Map<number, number>();
  for (const head of seen)
    for (const [log, lamport] of head.context()) context.set(log, Math.max(lamport, context.get(log) ?? 0));
  context.set(stamp.log, stamp.lamport);
  const standing = seen.filter(
    (h) => !seen.some((g) => g !== h && (g.context().get(h.stamp.log) ?? 0) >= h.stamp.lamport),
  );
  const over = (): Uint8Array | null =>
    standing.length > 1
      ? merger.metadataForWriteOverMerge(merge(merger, standing), value!, () => false)
      : merger.metadataForWrite(standing[0] ?? null, value!, () => false);
  return { stamp, context: () => context, value, mergeMetadata: value === null ? null : over() };
}

export const merge = (merger: Merger, heads: readonly EncodedHead[]): MergeResult =>
  merger.resolve(
    heads.map((head) => merger.decode(head)),
    heads.map((head) => head.value),
  );
