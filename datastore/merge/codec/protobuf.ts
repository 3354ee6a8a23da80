/**
 * Protobuf to tree. A value is `k8s\0` and a runtime.Unknown: typeMeta (1), raw (2), contentEncoding (3),
 * contentType (4). `raw` is the message of the object.
 */
import { builtinKinds } from '../schema/schema.ts';
import type { ScalarType, Schema, SchemaField, StructType } from '../schema/types.ts';
import { bool, bytes, number, string, textAt, unknownKey, type FieldsNode, type TreeNode } from '../tree.ts';
import { MalformedObject } from './errors.ts';
import { limits } from './limits.ts';
import { apiGroupOf } from './api-group.ts';
import { readLeafMessage } from './leaves.ts';
import { layoutOf, type ProtobufLayout } from './protobuf-layout.ts';
import type { DecodedObject } from './types.ts';
import { fromUtf8 } from './utf8.ts';
import { readWithinBudget, ValueBudget } from './value-budget.ts';
import { BYTES, WireReader } from './wire.ts';

const NO_BYTES = new Uint8Array();
export const MAGIC = Uint8Array.from([0x6b, 0x38, 0x73, 0x00]);

/** Whether a value begins as kube-apiserver begins protobuf. */
export const isProtobuf = (value: Uint8Array): boolean => MAGIC.every((byte, i) => value[i] === byte);

/**
 * Throws MalformedObject, also for kinds that the schema does not have.
 * @param value must be `isProtobuf`
 */
export function decodeProtobuf(value: Uint8Array, lazily = false): DecodedObject {
  const { typeMeta, raw, tail } = readUnknown(value.subarray(MAGIC.length));
  const schema = builtinKinds().struct(typeMeta.apiVersion, typeMeta.kind);
  if (schema === undefined) throw new MalformedObject(`unknown kind ${typeMeta.apiVersion} ${typeMeta.kind}`);
  const tree = lazily
    ? readStruct(raw, schema, LAZY)
    : readWithinBudget((budget) => readStruct(raw, schema, budget));
  return {
    format: 'protobuf',
    ...typeMeta,
    schema,
    tree,
    envelope: { tail },
    group: apiGroupOf(typeMeta.apiVersion),
    uid: textAt(tree, 'metadata', 'uid'),
  };
}

/** In place of a budget: structs are not read yet. */
const LAZY = new ValueBudget(Infinity);

class UnreadStruct implements FieldsNode {
  readonly kind = 'fields';
  readonly raw: Uint8Array;
  readonly #schema: StructType;
  readonly #depth: number;
  #read: FieldsNode | null = null;

  constructor(raw: Uint8Array, schema: StructType, depth: number) {
    this.raw = raw;
    this.#schema = schema;
    this.#depth = depth;
  }

  get entries(): FieldsNode['entries'] {
    return (this.#read ??= readStruct(this.raw, this.#schema, LAZY, this.#depth)).entries;
  }
}

interface TypeMeta {
  readonly apiVersion: string;
  readonly kind: string;
}

/** runtime.Unknown. */
interface UnknownMessage {
  readonly typeMeta: TypeMeta;
  readonly raw: Uint8Array;
  readonly tail: Uint8Array;
}

function readUnknown(content: Uint8Array): UnknownMessage {
  let typeMeta: TypeMeta | undefined;
  let raw: Uint8Array | undefined;
  const tail: Uint8Array[] = [];
  const reader = new WireReader(content);
  while (reader.next()) {
    if (reader.number === 1 && typeMeta === undefined) typeMeta = readTypeMeta(reader.bytes());
    else if (reader.number === 2 && raw === undefined) raw = reader.bytes();
    else if (reader.number <= 2) throw new MalformedObject(`field ${reader.number} occurs twice`);
    else {
      const field = reader.skip();
      // Both are written empty. Any other content encoding or type is not protobuf.
      if (reader.number <= 4 && (reader.wireType !== BYTES || field.length !== 2))
        throw new MalformedObject('unsupported content encoding or type');
      if (tail.push(field) > limits.values_max) throw new MalformedObject('too many unknown fields');
    }
  }
  if (typeMeta === undefined) throw new MalformedObject('no typeMeta');
  return { typeMeta, raw: raw ?? NO_BYTES, tail: tail.length === 0 ? NO_BYTES : Buffer.concat(tail) };
}

function readTypeMeta(content: Uint8Array): TypeMeta {
  const found = ['', '', ''];
  let count = 0;
  const reader = new WireReader(content);
  while (reader.next()) {
    if (reader.number > 2) throw new MalformedObject('unknown field in typeMeta');
    if (++count > 2) throw new MalformedObject('a field of typeMeta occurs twice');
    found[reader.number] = readText(reader.bytes());
  }
  return { apiVersion: found[1]!, kind: found[2]! };
}

function readText(content: Uint8Array): string {
  const text = fromUtf8(content);
  if (text === undefined) throw new MalformedObject('not UTF-8');
  return text;
}

/**
 * Throws MalformedObject.
 * @param content all fields of a struct, or some of them
 */
export function readStruct(
  content: Uint8Array,
  schema: StructType,
  budget: ValueBudget,
  depth = 1,
): FieldsNode {
  if (depth > limits.protobuf_depth_max) throw new MalformedObject('nested too deeply');
  const entries = new Map<string, TreeNode>();
  readLevel(content, layoutOf(schema), entries, budget, depth);
  return { kind: 'fields', entries };
}

function readLevel(
  content: Uint8Array,
  layout: ProtobufLayout,
  entries: Map<string, TreeNode>,
  budget: ValueBudget,
  depth: number,
): void {
  let seen: Set<number> | undefined;
  /** The occurrences of unknown fields. */
  let unknown: Map<string, Uint8Array[]> | undefined;
  const reader = new WireReader(content);
  while (reader.next()) {
    budget.spend();
    const { number: fieldNumber } = reader;
    const field = layout.fields.get(fieldNumber);
    if (field !== undefined) {
      if (budget.folds && field.type.kind !== 'scalar') readOrFold(reader, field, entries, budget, depth);
      else readField(reader, field, entries, budget, depth);
      continue;
    }
    const embedded = layout.embedded.get(fieldNumber);
    if (embedded !== undefined) {
      seen ??= new Set();
      if (seen.has(fieldNumber)) throw new MalformedObject(`field ${fieldNumber} occurs twice`);
      seen.add(fieldNumber);
      readLevel(reader.bytes(), embedded, entries, budget, depth);
      continue;
    }
    const key = unknownKey(fieldNumber, layout.inline);
    unknown ??= new Map();
    const earlier = unknown.get(key);
    const occurrence = reader.skip();
    if (earlier === undefined) unknown.set(key, [occurrence]);
    else earlier.push(occurrence);
  }
  for (const [key, [first, ...more]] of unknown ?? [])
    entries.set(key, bytes(more.length === 0 ? first! : Buffer.concat([first!, ...more])));
}

function readOrFold(
  reader: WireReader,
  field: SchemaField,
  entries: Map<string, TreeNode>,
  budget: ValueBudget,
  depth: number,
): void {
  const { name, type } = field;
  // Kubernetes writes all occurrences of a field together.
  if (entries.has(name)) throw new MalformedObject(`${name} occurs twice`);
  const value = reader.skipAll();
  const fits = budget.tryField(type.kind === 'struct', () => {
    for (const occurrences = new WireReader(value); occurrences.next();) {
      budget.spend();
      readField(occurrences, field, entries, budget, depth);
    }
  });
  if (!fits) entries.set(name, { kind: 'bytes', value, folded: type.kind === 'list' ? 'list' : 'fields' });
}

function readField(
  reader: WireReader,
  field: SchemaField,
  entries: Map<string, TreeNode>,
  budget: ValueBudget,
  depth: number,
): void {
  const { name, type } = field;
  const earlier = entries.get(name);
  if (type.kind === 'list') {
    const items = earlier?.kind === 'list' ? (earlier.items as TreeNode[]) : [];
    if (earlier === undefined) entries.set(name, { kind: 'list', items });
    if (type.items.kind === 'scalar' && isInteger(type.items))
      for (const item of reader.integers()) {
        budget.spend();
        items.push(number(item));
      }
    else items.push(readValue(reader, type.items, budget, depth));
  } else if (type.kind === 'map') {
    const map =
      earlier?.kind === 'fields' ? (earlier.entries as Map<string, TreeNode>) : new Map<string, TreeNode>();
    if (earlier === undefined) entries.set(name, { kind: 'fields', entries: map });
    readEntry(reader.bytes(), type.values, map, budget, depth);
  } else {
    // Protobuf would take the last scalar, or join the messages. Kubernetes never writes a field twice.
    if (earlier !== undefined) throw new MalformedObject(`${name} occurs twice`);
    entries.set(name, readValue(reader, type, budget, depth));
  }
}

function readEntry(
  content: Uint8Array,
  values: Schema,
  map: Map<string, TreeNode>,
  budget: ValueBudget,
  depth: number,
): void {
  let key = '';
  let value: TreeNode | undefined;
  const reader = new WireReader(content);
  for (let count = 1; reader.next(); count++) {
    if (count > 2) throw new MalformedObject('too many fields in a map entry');
    if (reader.number === 1) key = readText(reader.bytes());
    else if (reader.number === 2) value = readValue(reader, values, budget, depth);
    else throw new MalformedObject('unknown field in a map entry');
  }
  map.set(key, value ?? zeroValue(values, budget));
}

function zeroValue(schema: Schema, budget: ValueBudget): TreeNode {
  if (schema.kind === 'struct') return readStruct(NO_BYTES, schema, budget);
  if (schema.kind !== 'scalar') throw new MalformedObject('a map of lists');
  return schema.type === 'string'
    ? string('')
    : schema.type === 'bytes'
      ? bytes(new Uint8Array())
      : readLeafMessage(schema.type, new Uint8Array());
}

function isInteger(type: ScalarType): boolean {
  return type.type === 'int32' || type.type === 'int64';
}

function readValue(reader: WireReader, schema: Schema, budget: ValueBudget, depth: number): TreeNode {
  if (schema.kind === 'struct' && budget === LAZY) return new UnreadStruct(reader.bytes(), schema, depth + 1);
  if (schema.kind === 'struct') return readStruct(reader.bytes(), schema, budget, depth + 1);
  if (schema.kind !== 'scalar') throw new MalformedObject('a list of lists');
  switch (schema.type) {
    case 'string': {
      const content = reader.bytes();
      const text = fromUtf8(content);
      return text === undefined ? bytes(content) : string(text);
    }
    case 'bytes':
      return bytes(reader.bytes());
    case 'bool':
      return bool(reader.integer() !== '0');
    case 'int32':
    case 'int64':
      return number(reader.integer());
    case 'double':
      return number(textOfDouble(reader.double()));
    default:
      return readLeafMessage(schema.type, reader.bytes());
  }
}

const textOfDouble = (value: number): string => (Object.is(value, -0) ? '-0' : String(value));
