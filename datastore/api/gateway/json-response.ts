/**
 * Converts responses from protobuf to JSON with `toJson` of `@bufbuild/protobuf`. Only keys and values are
 * converted here: `toJson` makes base64 in JavaScript, which takes many times as long.
 */
import {
  fromBinary,
  toJson,
  type DescField,
  type DescMessage,
  type JsonObject,
  type JsonValue,
} from '@bufbuild/protobuf';
import { BinaryReader } from '@bufbuild/protobuf/wire';
import { KeyValue } from '../generated/mvccpb/kv.ts';

const KEY_VALUE = 'mvccpb.KeyValue';
/** The messages that have keys in them, directly or not. */
const HAS_KEYS = /\.(KeyValue|Event|ResponseOp|(Range|Put|DeleteRange|Txn|Watch)Response)$/;
const hasKeys = (field: DescField | undefined): boolean => HAS_KEYS.test(field?.message?.typeName ?? '');

/** @param message written by this server, so no field but a list occurs twice */
export function responseJson(schema: DescMessage, message: Uint8Array): JsonObject {
  if (schema.typeName === KEY_VALUE) return keyValueJson(KeyValue.decode(message));
  const withKeys = schema.fields.filter(hasKeys);
  const json: JsonObject = {};
  const otherFields: Uint8Array[] = [];
  for (const reader = new BinaryReader(message); reader.pos < reader.len;) {
    const start = reader.pos;
    const [number, wireType] = reader.tag();
    const field = withKeys.find((each) => each.number === number);
    if (field === undefined) {
      reader.skip(wireType);
      otherFields.push(message.subarray(start, reader.pos));
    } else if (field.fieldKind === 'list')
      ((json[field.name] ??= []) as JsonValue[]).push(responseJson(field.message!, reader.bytes()));
    else json[field.name] = responseJson(field.message!, reader.bytes());
  }
  if (otherFields.length === 0) return json;
  const others = fromBinary(schema, Buffer.concat(otherFields));
  Object.assign(json, toJson(schema, others, { useProtoFieldName: true }));
  // In the order of the .proto file, as etcd writes them.
  return Object.fromEntries(schema.fields.flatMap(({ name }) => (name in json ? [[name, json[name]!]] : [])));
}

/** By the rules of protojson: bytes are base64, 64-bit integers are strings, and zero values are omitted. */
function keyValueJson(kv: KeyValue): JsonObject {
  const json: JsonObject = {};
  if (kv.key.length > 0) json['key'] = kv.key.toString('base64');
  for (const name of ['create_revision', 'mod_revision', 'version'] as const)
    if (kv[name] !== 0n) json[name] = String(kv[name]);
  if (kv.value.length > 0) json['value'] = kv.value.toString('base64');
  if (kv.lease !== 0n) json['lease'] = String(kv.lease);
  return json;
}
