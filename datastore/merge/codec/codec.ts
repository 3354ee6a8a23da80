/**
 * Decodes and encodes the values that Kubernetes stores. Values are decoded only when heads conflict;
 * otherwise they stay opaque bytes.
 *
 * Encoding a decoded object gives the bytes that kube-apiserver wrote. Not decoded are encrypted values
 * (`k8s:enc:…`), built-in kinds in CBOR, unknown kinds in protobuf, and malformed bytes.
 */
import { customResourceSchema } from '../schema/schema.ts';
import { cborToJson, isCbor } from './cbor.ts';
import { jsonToCbor } from './json-to-cbor.ts';
import { limits } from './limits.ts';
import { MalformedObject } from './errors.ts';
import { decodeJson, encodeJson } from './json.ts';
import { encodeProtobuf } from './protobuf-encoder.ts';
import { decodeProtobuf, isProtobuf } from './protobuf.ts';
import type { DecodedObject } from './types.ts';

export type { DecodedObject, ObjectEnvelope } from './types.ts';

/**
 * Never throws. Leaves share memory with `value`, which must not change.
 * @returns null if the value cannot be decoded
 */
export function decode(value: Uint8Array): DecodedObject | null {
  if (value.length > limits.value_bytes_max) return null;
  try {
    if (isProtobuf(value)) return decodeProtobuf(value);
    if (isCbor(value)) return decodeCbor(value);
    return isJson(value) ? decodeJson(value) : null;
  } catch (error) {
    if (error instanceof MalformedObject) return null;
    throw error;
  }
}

/** Larger values need the budget of `decode`. */
const LAZY_BYTES_MAX = 32_768;

/**
 * Like `decode`, but several times faster for a caller that looks at a few fields: a struct in protobuf is
 * read when it is first used, and throws MalformedObject only then. So it must not decide a merge.
 */
export function decodeLazily(value: Uint8Array): DecodedObject | null {
  if (!isProtobuf(value) || value.length > LAZY_BYTES_MAX) return decode(value);
  try {
    return decodeProtobuf(value, true);
  } catch (error) {
    if (error instanceof MalformedObject) return null;
    throw error;
  }
}

/** Built-in kinds have binary fields, which CBOR encodes differently. They are not stored in CBOR. */
function decodeCbor(value: Uint8Array): DecodedObject | null {
  const json = cborToJson(value);
  const object = json === null ? null : decodeJson(json);
  return object?.schema === customResourceSchema() ? { ...object, format: 'cbor' } : null;
}

/** A value in the format in which versions are compared: JSON instead of CBOR. */
export function comparable(value: Uint8Array): Uint8Array {
  return isCbor(value) ? (cborToJson(value) ?? value) : value;
}

/** Whether a value begins as kube-apiserver begins JSON: with a brace, without spaces before it. */
export function isJson(value: Uint8Array): boolean {
  return value[0] === 0x7b;
}

/** In JSON, each of `<`, `>` and `&` is encoded as six bytes. */
const ESCAPE_BYTES = 6;
const [LESS, GREATER, AMPERSAND] = [0x3c, 0x3e, 0x26];

/**
 * Whether a value would be too large to decode once it is encoded again. kube-apiserver writes no such JSON,
 * because it escapes these characters itself.
 */
export function isTooLargeIfEscaped(value: Uint8Array): boolean {
  const room = limits.value_bytes_max - value.length;
  if (room < 0 || value.length * ESCAPE_BYTES <= limits.value_bytes_max || !isJson(value)) return false;
  // Nearly always there is none, and native code finds that out faster.
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.length);
  if (![LESS, GREATER, AMPERSAND].some((byte) => bytes.includes(byte))) return false;
  let count = 0;
  for (let i = 0; i < value.length; i++) {
    const byte = value[i];
    if (byte === LESS || byte === GREATER || byte === AMPERSAND) count++;
  }
  return count * (ESCAPE_BYTES - 1) > room;
}

/** The bytes of an object as kube-apiserver would write them. */
export function encode(object: DecodedObject): Uint8Array {
  if (object.format === 'protobuf') return encodeProtobuf(object);
  const json = encodeJson(object);
  return object.format === 'cbor' ? (jsonToCbor(json) ?? json) : json;
}
