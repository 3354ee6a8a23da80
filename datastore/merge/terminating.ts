/** Tells whether the deletion of an object has been requested, usually without decoding it. */
import { decode, type DecodedObject } from './codec/codec.ts';
import { MalformedObject, NeedsFullDecode } from './codec/errors.ts';
import { JsonMembers, OPEN_BRACE, type JsonSpan } from './codec/json-bytes.ts';
import { isProtobuf, MAGIC } from './codec/protobuf.ts';
import { WireReader } from './codec/wire.ts';
import { textAt } from './tree.ts';

export const isTerminating = (object: DecodedObject | null): boolean =>
  textAt(object?.tree, 'metadata', 'deletionTimestamp') !== '';

const FIELD_NAMES = ['metadata', 'deletionTimestamp'];
/** runtime.Unknown's `raw`, and the same two fields. */
const FIELD_NUMBERS = [2, 1, 9];

function hasProtobufField(value: Uint8Array): boolean {
  let message = value.subarray(MAGIC.length);
  for (const number of FIELD_NUMBERS) {
    const reader = new WireReader(message);
    while (reader.next() && reader.number < number) reader.skip();
    if (reader.number !== number) return false;
    message = reader.bytes();
  }
  return true;
}

function hasJsonField(data: Uint8Array): boolean {
  const text = Buffer.from(data.buffer, data.byteOffset, data.length);
  if (!text.includes('deletionTimestamp')) return false;
  let span: JsonSpan = { data, from: 0, to: data.length, ends: new Map() };
  for (const [depth, name] of FIELD_NAMES.entries()) {
    if (data[span.from] !== OPEN_BRACE) throw new NeedsFullDecode();
    const members = new JsonMembers(span, depth + 1);
    for (members.next(); !members.done && !members.isNamed(name); members.next()) members.measure();
    if (members.done) return false;
    members.measure();
    span = members;
  }
  return !['null', '""'].includes(text.toString('latin1', span.from, span.to));
}

/** null: only decoding tells. */
export function looksTerminating(value: Uint8Array): boolean | null {
  try {
    return isProtobuf(value) ? hasProtobufField(value) : hasJsonField(value);
  } catch (error) {
    if (error instanceof NeedsFullDecode) return null;
    if (error instanceof MalformedObject) return false;
    throw error;
  }
}

/**
 * Whether the request to delete an object has been taken back. Kubernetes' clients rely on that never
 * happening to one object, so they must be shown a deletion and a creation.
 */
export function isRevived(before: Uint8Array, after: Uint8Array): boolean {
  if (looksTerminating(before) === false || looksTerminating(after) === true) return false;
  const [was, is] = [before, after].map((value) => {
    const object = decode(value);
    return object === null ? null : isTerminating(object);
  });
  return was === true && is === false;
}
