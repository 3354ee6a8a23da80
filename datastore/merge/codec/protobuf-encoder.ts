/**
 * Tree to protobuf (protobuf.ts), from the end to the front. gogo-protobuf writes fields in the order of
 * their numbers and maps sorted by key, and so does this encoder.
 */
import { ProtobufWriter } from '../../base/protobuf-writer.ts';
import type { ScalarType, Schema, SchemaField, StructType } from '../schema/types.ts';
import { entrySchema, isFolded, isUnknownKey, type LeafNode, type TreeNode } from '../tree.ts';
import { writeLeafMessage } from './leaves.ts';
import { layoutOf, type ProtobufLayout } from './protobuf-layout.ts';
import { MAGIC } from './protobuf.ts';
import type { DecodedObject } from './types.ts';
import { compareUtf8 } from './utf8.ts';
import { writeBool, writeDouble, writeInteger, writePrefix, writeRaw, writeText } from './wire.ts';

/** Shared by all encodings, so that its buffer is allocated once. */
const out = new ProtobufWriter();

export function encodeProtobuf({ schema, tree, envelope, kind, apiVersion }: DecodedObject): Uint8Array {
  out.reset();
  writeRaw(out, envelope.tail);
  const beforeRaw = out.length;
  if (schema.kind === 'struct') writeLevel(layoutOf(schema), schema, tree.entries);
  writePrefix(out, 2, beforeRaw);
  const beforeTypeMeta = out.length;
  writeTextField(2, kind);
  writeTextField(1, apiVersion);
  writePrefix(out, 1, beforeTypeMeta);
  writeRaw(out, MAGIC);
  return out.finish();
}

function writeTextField(field: number, value: string): void {
  const before = out.length;
  writeText(out, value);
  writePrefix(out, field, before);
}

function writeLevel(
  layout: ProtobufLayout,
  schema: StructType,
  entries: ReadonlyMap<string, TreeNode>,
): void {
  const unknown = unknownFields(layout, schema, entries);
  let next = 0;
  for (const fieldNumber of layout.descending) {
    for (; next < unknown.length && unknown[next]!.number > fieldNumber; next++)
      writeRaw(out, unknown[next]!.content);
    const field = layout.fields.get(fieldNumber);
    if (field !== undefined) {
      const node = entries.get(field.name);
      if (node !== undefined) writeField(field, node);
      continue;
    }
    const before = out.length;
    writeLevel(layout.embedded.get(fieldNumber)!, schema, entries);
    writePrefix(out, fieldNumber, before);
  }
  for (; next < unknown.length; next++) writeRaw(out, unknown[next]!.content);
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

function writeField(field: SchemaField, node: TreeNode): void {
  const { type, number: fieldNumber } = field;
  if (isFolded(node)) writeRaw(out, node.value);
  else if (type.kind === 'list') {
    if (node.kind !== 'list') return;
    for (let i = node.items.length - 1; i >= 0; i--) writeValue(fieldNumber, type.items, node.items[i]!);
  } else if (type.kind === 'map') {
    if (node.kind !== 'fields') return;
    for (const key of [...node.entries.keys()].sort(compareUtf8).reverse()) {
      const before = out.length;
      writeValue(2, entrySchema(type, key), node.entries.get(key)!);
      writeTextField(1, key);
      writePrefix(out, fieldNumber, before);
    }
  } else writeValue(fieldNumber, type, node);
}

function writeValue(fieldNumber: number, schema: Schema, node: TreeNode): void {
  if (schema.kind === 'struct') {
    if (node.kind !== 'fields') return;
    const before = out.length;
    if (node.raw === undefined) writeLevel(layoutOf(schema), schema, node.entries);
    else writeRaw(out, node.raw);
    return writePrefix(out, fieldNumber, before);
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
