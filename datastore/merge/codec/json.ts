/**
 * JSON to tree and back. kube-apiserver writes built-in kinds with their fields in the order of the Go
 * structs, and custom resources with all names sorted. Both end with a line feed. Strings are escaped as in
 * Go's encoding/json.
 */
import { builtinKinds, customResourceSchema, isCustom } from '../schema/schema.ts';
import type { Schema } from '../schema/types.ts';
import {
  ANY,
  bool,
  bytes,
  entrySchema,
  isFolded,
  list,
  NULL,
  number,
  string,
  textAt,
  type FieldsNode,
  type LeafNode,
  type TreeNode,
} from '../tree.ts';
import { JsonReader } from './json-reader.ts';
import { apiGroupOf } from './api-group.ts';
import type { DecodedObject } from './types.ts';
import { MalformedObject } from './errors.ts';
import { compareUtf8, fromUtf8 } from './utf8.ts';
import { limits } from './limits.ts';
import { readWithinBudget, ValueBudget } from './value-budget.ts';

/** Throws MalformedObject. */
export function decodeJson(value: Uint8Array): DecodedObject {
  const text = fromUtf8(value);
  if (text === undefined) throw new MalformedObject('not UTF-8');
  const { apiVersion, kind } = typeMeta(text);
  const schema = builtinKinds().struct(apiVersion, kind) ?? customResourceSchema();
  let end = 0;
  const tree = readWithinBudget((budget) => {
    const reader = new JsonReader(text);
    const object = readObject(reader, schema, budget);
    end = reader.position;
    return object;
  });
  if (textAt(tree, 'apiVersion') !== apiVersion || textAt(tree, 'kind') !== kind)
    throw new MalformedObject('apiVersion or kind occurs twice');
  const entries = new Map(tree.entries);
  entries.delete('apiVersion');
  entries.delete('kind');
  const tail = text.slice(end);
  if (tail.trim() !== '') throw new MalformedObject('text after the object');
  return {
    format: 'json',
    apiVersion,
    kind,
    schema,
    envelope: { tail: Buffer.from(tail) },
    group: apiGroupOf(apiVersion),
    uid: textAt(tree, 'metadata', 'uid'),
    tree: { kind: 'fields', entries },
  };
}

function typeMeta(text: string): { readonly apiVersion: string; readonly kind: string } {
  const reader = new JsonReader(text);
  const found = new Map<string, string>();
  const budget = new ValueBudget(limits.values_max);
  reader.object((key) => {
    budget.spend();
    const isText = reader.peek() === '"';
    if (isText && (key === 'apiVersion' || key === 'kind')) found.set(key, reader.string());
    else reader.skip();
    return found.size === 2 ? 'stop' : undefined;
  });
  const [apiVersion, kind] = [found.get('apiVersion'), found.get('kind')];
  if (!apiVersion || !kind) throw new MalformedObject('apiVersion or kind is missing');
  return { apiVersion, kind };
}

function read(reader: JsonReader, schema: Schema, budget: ValueBudget): TreeNode {
  budget.spend();
  if (schema.kind === 'scalar' && (schema.type === 'raw' || schema.type === 'opaque')) {
    const text = reader.skip();
    return text === 'null' ? NULL : bytes(Buffer.from(text));
  }
  switch (reader.peek()) {
    case '{':
      return readObject(reader, schema, budget);
    case '[':
      return readList(reader, schema.kind === 'list' ? schema.items : ANY, budget);
    case '"':
      return readText(reader.string(), schema);
    case 't':
      return (reader.word('true'), bool(true));
    case 'f':
      return (reader.word('false'), bool(false));
    case 'n':
      return (reader.word('null'), NULL);
    default:
      return number(reader.number());
  }
}

/** Decodes a text that is one value. Throws MalformedObject if there is anything else. */
export function readJson(text: string, schema: Schema, budget: ValueBudget): TreeNode {
  const reader = new JsonReader(text);
  const tree = read(reader, schema, budget);
  if (reader.position !== text.length) throw new MalformedObject('more than one value');
  return tree;
}

function readObject(reader: JsonReader, schema: Schema, budget: ValueBudget): FieldsNode {
  const entries = new Map<string, TreeNode>();
  const readField = budget.folds ? readOrFold : read;
  reader.object((key) => void entries.set(key, readField(reader, entrySchema(schema, key), budget)));
  return { kind: 'fields', entries };
}

function readOrFold(reader: JsonReader, schema: Schema, budget: ValueBudget): TreeNode {
  const first = reader.peek();
  if (first !== '{' && first !== '[') return read(reader, schema, budget);
  budget.spend();
  let node: TreeNode = NULL;
  const attempt = reader.copy();
  if (!budget.tryField(first === '{', () => (node = read(attempt, schema, budget))))
    return { kind: 'bytes', value: Buffer.from(reader.skip()), folded: first === '{' ? 'fields' : 'list' };
  reader.position = attempt.position;
  return node;
}

function readList(reader: JsonReader, items: Schema, budget: ValueBudget): TreeNode {
  const nodes: TreeNode[] = [];
  reader.array(() => void nodes.push(read(reader, items, budget)));
  return list(nodes);
}

/** Base64 stays text if encoding its bytes would give another text. */
function readText(text: string, schema: Schema): LeafNode {
  if (schema.kind !== 'scalar' || schema.type !== 'bytes') return string(text);
  const content = Buffer.from(text, 'base64');
  return content.toString('base64') === text ? bytes(content) : string(text);
}

export function encodeJson(object: DecodedObject): Uint8Array {
  const custom = object.schema.kind === 'any' || isCustom(object.schema);
  const head: [string, TreeNode][] = [
    ['kind', string(object.kind)],
    ['apiVersion', string(object.apiVersion)],
  ];
  const out: string[] = [];
  // In Go's structs TypeMeta comes first: kind, then apiVersion.
  const entries = custom ? new Map([...head, ...object.tree.entries]) : object.tree.entries;
  writeObject(out, object.schema, entries, custom, custom ? [] : head);
  return Buffer.concat([Buffer.from(out.join('')), object.envelope.tail]);
}

function write(out: string[], schema: Schema, tree: TreeNode, sorted: boolean): void {
  switch (tree.kind) {
    case 'null':
      return void out.push('null');
    case 'bool':
      return void out.push(tree.value ? 'true' : 'false');
    case 'number':
      return void out.push(tree.text);
    case 'string':
      return void out.push(quote(tree.value));
    case 'bytes':
      return void out.push(writeBytes(schema, tree.value, isFolded(tree)));
    case 'fields':
      return writeObject(out, schema, tree.entries, sorted, []);
    case 'list': {
      const items = schema.kind === 'list' ? schema.items : ANY;
      out.push('[');
      for (const [i, item] of tree.items.entries()) {
        if (i > 0) out.push(',');
        write(out, items, item, sorted);
      }
      out.push(']');
    }
  }
}

function writeBytes(schema: Schema, value: Uint8Array, folded: boolean): string {
  const content = Buffer.from(value.buffer, value.byteOffset, value.length);
  const verbatim = schema.kind === 'scalar' && (schema.type === 'raw' || schema.type === 'opaque');
  return verbatim || folded ? content.toString() : `"${content.toString('base64')}"`;
}

function writeObject(
  out: string[],
  schema: Schema,
  entries: ReadonlyMap<string, TreeNode>,
  sorted: boolean,
  head: readonly (readonly [string, TreeNode])[],
): void {
  let separator = '{';
  const entry = (name: string, tree: TreeNode): void => {
    out.push(`${separator}${quote(name)}:`);
    separator = ',';
    write(out, entrySchema(schema, name), tree, sorted);
  };
  const struct = schema.kind === 'struct' && !sorted ? schema : undefined;
  // Nested structs can have a TypeMeta of their own (volumeClaimTemplates), which comes first, too.
  const first =
    struct === undefined
      ? head
      : [
          ...head,
          ...TYPE_META.filter((name) => entries.has(name) && !struct.fields.has(name)).map(
            (name) => [name, entries.get(name)!] as const,
          ),
        ];
  for (const [name, tree] of first) entry(name, tree);
  let written = first.length - head.length;
  for (const name of struct?.fields.keys() ?? []) {
    const tree = entries.get(name);
    if (tree === undefined) continue;
    entry(name, tree);
    written++;
  }
  if (written < entries.size) {
    const done = new Set(first.map(([name]) => name));
    const rest = [...entries.keys()]
      .filter((name) => !struct?.fields.has(name) && !done.has(name))
      .sort(compareUtf8);
    for (const name of rest) entry(name, entries.get(name)!);
  }
  out.push(separator === '{' ? '{}' : '}');
}

const TYPE_META = ['kind', 'apiVersion'];
const ESCAPED = /[<>&\u2028\u2029]/;
const ESCAPES = [...'<>&\u2028\u2029'].map(
  (character) => [character, `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`] as const,
);

/** As Go's encoding/json does by default: with HTML escaping. */
export function quote(text: string): string {
  const json = JSON.stringify(text);
  // With very many matches, `replace` takes several times as long.
  return ESCAPED.test(json) ? ESCAPES.reduce((all, [from, to]) => all.split(from).join(to), json) : json;
}
