/**
 * Tree to protobuf (protobuf.ts), from the end to the front. gogo-protobuf writes fields in the order of
 * their numbers and maps sorted by key, and so does this encoder.
 */
import { ProtobufWriter } from '../../base/protobuf-writer.ts';
import type { ScalarType, Schema, SchemaField, StructType } from '../schema/types.ts';
import { concatInSteps } from '../steps.ts';
import type { Steps } from '../steps.ts';
import { entrySchema, isFolded, isUnknownKey } from '../tree.ts';
import type { LeafNode, TreeNode } from '../tree.ts';
import { writeLeafMessage } from './leaves.ts';
import { limits } from './limits.ts';
import { layoutOf } from './protobuf-layout.ts';
import type { ProtobufLayout } from './protobuf-layout.ts';
import { MAGIC } from './protobuf.ts';
import type { DecodedObject } from './types.ts';
import { compareUtf8 } from './utf8.ts';
import { writeBool, writeDouble, writeInteger, writePrefix, writeRaw, writeText } from './wire.ts';

/** What the step at hand has written. It is empty between steps, so all encodings can share it. */
const out = new ProtobufWriter();

/** What earlier steps have written: a merged object can be as large as all its siblings together. */
class Pieces {
  /** The last bytes of the object come first. */
  readonly list: Uint8Array[] = [];
  #bytes = 0;

  /** Of everything that has been written. */
  get length(): number {
    return this.#bytes + out.length;
  }

  /** @param before `length` before the content of the field was written */
  writePrefix(field: number, before: number): void {
    writePrefix(out, field, before - this.#bytes);
  }

  *endStep(): Steps<void> {
    this.#bytes += out.length;
    this.list.push(out.finish());
    yield;
    // Another encoding may have thrown meanwhile.
    out.reset();
  }
}

const isStepOver = (): boolean => out.length >= limits.step_bytes;

export function* encodeProtobuf({
  schema,
  tree,
  envelope,
  kind,
  apiVersion,
}: DecodedObject): Steps<Uint8Array> {
  const pieces = new Pieces();
  out.reset();
  writeRaw(out, envelope.tail);
  const beforeRaw = pieces.length;
  if (schema.kind === 'struct') yield* writeLevel(pieces, layoutOf(schema), schema, tree.entries);
  pieces.writePrefix(2, beforeRaw);
  const beforeTypeMeta = out.length;
  writeTextField(2, kind);
  writeTextField(1, apiVersion);
  writePrefix(out, 1, beforeTypeMeta);
  writeRaw(out, MAGIC);
  const first = out.finish();
  return pieces.list.length === 0 ? first : yield* concatInSteps([first, ...pieces.list.reverse()]);
}

function writeTextField(field: number, value: string): void {
  const before = out.length;
  writeText(out, value);
  writePrefix(out, field, before);
}

function* writeLevel(
  pieces: Pieces,
  layout: ProtobufLayout,
  schema: StructType,
  entries: ReadonlyMap<string, TreeNode>,
): Steps<void> {
  const unknown = unknownFields(layout, schema, entries);
  let next = 0;
  for (const fieldNumber of layout.descending) {
    for (; next < unknown.length && unknown[next]!.number > fieldNumber; next++)
      yield* writeEncoded(pieces, unknown[next]!.content);
    const field = layout.fields.get(fieldNumber);
    if (field !== undefined) {
      const node = entries.get(field.name);
      if (node !== undefined) yield* writeField(pieces, field, node);
      continue;
    }
    const before = pieces.length;
    yield* writeLevel(pieces, layout.embedded.get(fieldNumber)!, schema, entries);
    pieces.writePrefix(fieldNumber, before);
  }
  for (; next < unknown.length; next++) yield* writeEncoded(pieces, unknown[next]!.content);
}

function* writeEncoded(pieces: Pieces, bytes: Uint8Array): Steps<void> {
  if (isStepOver()) yield* pieces.endStep();
  writeRaw(out, bytes);
}

/** The unknown fields of one message, highest number first. */
function unknownFields(
  layout: ProtobufLayout,
  schema: StructType,
  entries: ReadonlyMap<string, TreeNode>,
): { readonly number: number; readonly content: Uint8Array }[] {
  const found: { number: number; content: Uint8Array }[] = [];
  for (const [key, node] of entries) {
    if (!isUnknownKey(key) || schema.fields.has(key) || node.kind !== 'bytes') continue;
    const path = key.slice(1).split('.').map(Number);
    const fieldNumber = path.pop()!;
    if (path.length === layout.inline.length && path.every((part, i) => part === layout.inline[i]))
      found.push({ number: fieldNumber, content: node.value });
  }
  return found.length > 1 ? found.sort((a, b) => b.number - a.number) : found;
}

function* writeField(pieces: Pieces, field: SchemaField, node: TreeNode): Steps<void> {
  const { type, number: fieldNumber } = field;
  if (isFolded(node)) yield* writeEncoded(pieces, node.value);
  else if (type.kind === 'list') {
    if (node.kind !== 'list') return;
    for (let i = node.items.length - 1; i >= 0; i--)
      yield* writeValue(pieces, fieldNumber, type.items, node.items[i]!);
  } else if (type.kind === 'map') {
    if (node.kind !== 'fields') return;
    for (const key of [...node.entries.keys()].sort(compareUtf8).reverse()) {
      const before = pieces.length;
      yield* writeValue(pieces, 2, entrySchema(type, key), node.entries.get(key)!);
      writeTextField(1, key);
      pieces.writePrefix(fieldNumber, before);
    }
  } else yield* writeValue(pieces, fieldNumber, type, node);
}

function* writeValue(pieces: Pieces, fieldNumber: number, schema: Schema, node: TreeNode): Steps<void> {
  if (isStepOver()) yield* pieces.endStep();
  if (schema.kind === 'struct') {
    if (node.kind !== 'fields') return;
    const before = pieces.length;
    yield* writeLevel(pieces, layoutOf(schema), schema, node.entries);
    return pieces.writePrefix(fieldNumber, before);
  }
  if (schema.kind !== 'scalar' || node.kind === 'fields' || node.kind === 'list') return;
  writeScalar(fieldNumber, schema, node);
}

function writeScalar(fieldNumber: number, schema: ScalarType, leaf: LeafNode): void {
  const before = out.length;
  switch (schema.type) {
    case 'bool':
      return writeBool(out, fieldNumber, leaf.kind === 'bool' && leaf.value);
    case 'int32':
    case 'int64':
      return writeInteger(out, fieldNumber, leaf.kind === 'number' ? leaf.text : '0');
    case 'double':
      return writeDouble(out, fieldNumber, leaf.kind === 'number' ? Number(leaf.text) : 0);
    case 'string':
    case 'bytes':
      if (leaf.kind === 'string') writeText(out, leaf.value);
      else if (leaf.kind === 'bytes') writeRaw(out, leaf.value);
      return writePrefix(out, fieldNumber, before);
    default:
      writeLeafMessage(out, schema.type, leaf);
      return writePrefix(out, fieldNumber, before);
  }
}
