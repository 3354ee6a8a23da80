/** Makes a manifest that `kubectl apply` accepts of a write that has lost. */
import { decode, type DecodedObject } from '../../merge/codec/codec.ts';
import { readJson } from '../../merge/codec/json.ts';
import { readStruct } from '../../merge/codec/protobuf.ts';
import { ValueBudget } from '../../merge/codec/value-budget.ts';
import type { Schema } from '../../merge/schema/types.ts';
import { elementPath } from '../../merge/dots.ts';
import {
  elementKey,
  entrySchema,
  fields,
  isFolded,
  isUnknownKey,
  list,
  type FieldsNode,
  type TreeNode,
} from '../../merge/tree.ts';
import { withoutServerFields, type Json } from './manifest.ts';

/** The large fields of an object stay bytes when it is merged. */
export function unfolded(node: FieldsNode, schema: Schema, format: DecodedObject['format']): FieldsNode {
  const budget = new ValueBudget(Number.MAX_SAFE_INTEGER);
  return fields(
    [...node.entries].map(([name, child]): [string, TreeNode] => {
      const own = entrySchema(schema, name);
      if (child.kind === 'fields') return [name, unfolded(child, own, format)];
      if (!isFolded(child)) return [name, child];
      if (format === 'protobuf' && schema.kind === 'struct')
        return [name, readStruct(child.value, schema, budget).entries.get(name)!];
      const text = Buffer.from(child.value).toString();
      return [name, readJson(text, own, budget)];
    }),
  );
}

/**
 * `current` with what `lost` has at a path of a conflict. Where the path names a group of fields, or an
 * element that the schema does not identify, all of the struct or list around it is taken.
 */
function withLost(
  current: TreeNode | undefined,
  lost: TreeNode | undefined,
  schema: Schema,
  [step, ...rest]: readonly string[],
): TreeNode | undefined {
  if (step === undefined) return lost;
  if (current?.kind === 'list' && lost?.kind === 'list' && schema.kind === 'list') {
    const isNamed = (item: TreeNode): boolean => elementPath('', elementKey(schema, item) ?? '') === step;
    const [at, own] = [current.items.findIndex(isNamed), lost.items.find(isNamed)];
    if (own === undefined) return at < 0 ? lost : list(current.items.toSpliced(at, 1));
    if (at < 0) return list([...current.items, own]);
    return list(current.items.with(at, withLost(current.items[at], own, schema.items, rest)!));
  }
  const name = step.replaceAll('~1', '/').replaceAll('~0', '~');
  if (current?.kind !== 'fields' || lost?.kind !== 'fields') return lost;
  if (!current.entries.has(name) && !lost.entries.has(name)) return lost;
  const entries = new Map(current.entries);
  const child = withLost(entries.get(name), lost.entries.get(name), entrySchema(schema, name), rest);
  if (child === undefined) entries.delete(name);
  else entries.set(name, child);
  return fields(entries);
}

/** Keeps integers of 64 bits exact. */
const { rawJSON } = JSON as unknown as { rawJSON: (text: string) => unknown };

/** A node as a value for `JSON.stringify`. */
export function plain(node: TreeNode, schema: Schema): unknown {
  switch (node.kind) {
    case 'null':
      return null;
    case 'number':
      return rawJSON(node.text);
    case 'bytes': {
      const bytes = Buffer.from(node.value);
      if (schema.kind !== 'scalar' || schema.type === 'string') return bytes.toString();
      return schema.type === 'bytes' ? bytes.toString('base64') : parsedOrNull(bytes.toString());
    }
    case 'list':
      return node.items.map((item) => plain(item, schema.kind === 'list' ? schema.items : schema));
    case 'fields':
      return Object.fromEntries(
        [...node.entries]
          .filter(([name, child]) => schema.kind !== 'struct' || !isOmitted(schema, name, child))
          .map(([name, child]) => [name, plain(child, entrySchema(schema, name))]),
      );
    default:
      return node.value;
  }
}

function parsedOrNull(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

/** Protobuf has the zero values that JSON omits. */
function isOmitted(schema: Schema & { kind: 'struct' }, name: string, node: TreeNode): boolean {
  const field = schema.fields.get(name);
  if (field === undefined) return isUnknownKey(name);
  const isZero = node.kind === 'number' ? node.text === '0' : 'value' in node && !node.value;
  return node.kind === 'null' || (field.always && field.omitEmpty && isZero);
}

/**
 * If only fields were lost, the manifest is the present object with these, so that applying it undoes no
 * other change.
 * @param paths of the lost fields; none if the write lost as a whole
 * @returns null if the value is no Kubernetes object, or is encrypted
 */
export function manifestOf(
  value: Uint8Array,
  paths: readonly string[],
  current: Uint8Array | null,
): Json | null {
  const [lost, now] = [decode(value), current === null ? null : decode(current)];
  if (lost === null) return null;
  const { apiVersion, kind, schema } = lost;
  const lostTree = unfolded(lost.tree, schema, lost.format);
  const tree =
    paths.length > 0 && now?.uid === lost.uid && now.apiVersion === apiVersion
      ? paths.reduce<TreeNode>(
          (result, path) => withLost(result, lostTree, schema, path.split('/'))!,
          unfolded(now.tree, schema, now.format),
        )
      : lostTree;
  return withoutServerFields({ apiVersion, kind, ...(plain(tree, schema) as Json) }, paths.length === 0);
}
