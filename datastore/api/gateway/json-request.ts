/**
 * Converts requests from JSON to protobuf, by the rules of protojson: 64-bit integers may be strings, bytes
 * are base64, enums are names or numbers. Fields have the names of the .proto files, or the same in
 * lowerCamelCase. As in etcd, unknown fields are ignored. `fromJson` of @bufbuild/protobuf would refuse
 * `null` beside another field of a oneof, and store a value from damaged base64.
 */
import type { DescMessage } from '@bufbuild/protobuf';
import { Code, EtcdError } from '../../base/errors.ts';
import { ProtobufWriter } from '../../base/protobuf-writer.ts';
import { type JsonField, fieldsOf } from './json-fields.ts';

const errJson = (why: string) => new EtcdError(Code.INVALID_ARGUMENT, why);
const errField = ({ name }: JsonField, wanted: string) =>
  errJson(`proto: invalid value for field ${name}: ${wanted} expected`);

const depthMax = 200;

/** Used by one call of `requestBytes` at a time. */
const w = new ProtobufWriter();

/**
 * Converts a request to protobuf. Throws `EtcdError` if it is malformed or has invalid values.
 * @param text from `JsonSplitter`, which bounds the time to parse it and keeps long integers exact
 */
export function requestBytes(schema: DescMessage, text: string): Buffer {
  w.reset();
  if (text.trim() !== '') writeMessage(schema, parse(text), 1);
  return w.finish();
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw errJson('unexpected EOF or malformed JSON');
  }
}

function writeMessage(schema: DescMessage, value: unknown, depth: number): void {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw errJson(`proto: ${schema.name} is not an object`);
  if (depth > depthMax) throw errJson('proto: nested too deeply');
  const { byName } = fieldsOf(schema);
  const entries = Object.entries(value);
  const given = new Map<string, string>();
  // The writer writes from the end to the front.
  for (let i = entries.length - 1; i >= 0; i--) {
    const [name, json] = entries[i]!;
    const field = byName.get(name);
    if (field === undefined || json === null) continue;
    const other = given.get(field.choice);
    if (other !== undefined) throw errJson(`proto: ${name} and ${other} exclude each other`);
    given.set(field.choice, name);
    if (!field.isList) writeField(field, json, depth);
    else if (Array.isArray(json))
      for (let j = json.length - 1; j >= 0; j--) writeField(field, json[j], depth);
    else throw errField(field, 'a list');
  }
}

function writeField(field: JsonField, json: unknown, depth: number): void {
  w.reserve(32);
  switch (field.type) {
    case 'message': {
      const before = w.length;
      writeMessage(field.message!, json, depth + 1);
      w.reserve(32);
      w.varint(w.length - before);
      return writeTag(field, 2);
    }
    case 'bytes':
    case 'string': {
      if (typeof json !== 'string') throw errField(field, field.type === 'bytes' ? 'base64' : 'a string');
      const content = field.type === 'bytes' ? fromBase64(field, json) : Buffer.from(json);
      w.reserve(content.length + 32);
      w.bytes(content);
      w.varint(content.length);
      return writeTag(field, 2);
    }
    case 'bool':
      if (typeof json !== 'boolean') throw errField(field, 'true or false');
      w.byte(json ? 1 : 0);
      return writeTag(field, 0);
    case 'enum': {
      const number = typeof json === 'string' ? field.enumNumbers.get(json) : json;
      // Unknown names are ignored, as unknown fields are.
      if (typeof json === 'string' && number === undefined) return;
      if (typeof number !== 'number' || !Number.isInteger(number)) throw errField(field, 'a known name');
      w.varintBig(BigInt(number));
      return writeTag(field, 0);
    }
    default:
      w.varintBig(toInteger(field, json));
      return writeTag(field, 0);
  }
}

function writeTag({ number }: JsonField, wireType: number): void {
  w.varint(number * 8 + wireType);
}

/** Accepts the standard alphabet and that for URLs, with and without padding, and broken into lines. */
function fromBase64(field: JsonField, lines: string): Buffer {
  const text = lines.includes('\n') ? lines.replace(/\r?\n/g, '') : lines;
  let { length } = text;
  while (length > 0 && text[length - 1] === '=' && text.length - length < 2) length--;
  const content = Buffer.from(text, 'base64');
  // Buffer skips invalid characters.
  if (content.length !== Math.floor((length * 3) / 4) || length % 4 === 1) throw errField(field, 'base64');
  return content;
}

const JSON_NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?$/i;

const ranges = {
  int64: [-(2n ** 63n), 2n ** 63n - 1n],
  uint64: [0n, 2n ** 64n - 1n],
  uint32: [0n, 2n ** 32n - 1n],
} as const;

function toInteger(field: JsonField, json: unknown): bigint {
  const [least, most] = ranges[field.type as keyof typeof ranges];
  let value: bigint | null = null;
  if (typeof json === 'string' && /^-?(0|[1-9]\d{0,19})$/.test(json)) value = BigInt(json);
  else if (typeof json === 'string' && JSON_NUMBER.test(json) && Number.isSafeInteger(Number(json)))
    value = BigInt(Number(json));
  else if (typeof json === 'number' && Number.isSafeInteger(json)) value = BigInt(json);
  if (value === null || value < least || value > most) throw errField(field, `an integer (${field.type})`);
  return value;
}
