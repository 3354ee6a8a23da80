/** Tells whether the deletion of an object has been requested, usually without decoding it. */
import { decode } from './codec/codec.ts';
import { MalformedObject } from './codec/errors.ts';
import { isProtobuf, MAGIC } from './codec/protobuf.ts';
import { WireReader } from './codec/wire.ts';
import { textAt } from './tree.ts';

/** runtime.Unknown's `raw`, the object's `metadata`, and its `deletionTimestamp`. */
const FIELD_NUMBERS = [2, 1, 9];

function mayBeTerminating(value: Uint8Array): boolean {
  if (!isProtobuf(value))
    return Buffer.from(value.buffer, value.byteOffset, value.length).includes('deletionTimestamp');
  let message = value.subarray(MAGIC.length);
  try {
    for (const number of FIELD_NUMBERS) {
      const reader = new WireReader(message);
      while (reader.next() && reader.number < number) reader.skip();
      if (reader.number !== number) return false;
      message = reader.bytes();
    }
  } catch (error) {
    if (error instanceof MalformedObject) return false;
    throw error;
  }
  return true;
}

/**
 * Whether the request to delete an object has been taken back. Kubernetes' clients rely on that never
 * happening to one object, so they must be shown a deletion and a creation.
 */
export function isRevived(before: Uint8Array, after: Uint8Array): boolean {
  if (!mayBeTerminating(before) || (isProtobuf(after) && mayBeTerminating(after))) return false;
  const [was, is] = [before, after].map((value) => {
    const object = decode(value);
    return object === null ? null : textAt(object.tree, 'metadata', 'deletionTimestamp') !== '';
  });
  return was === true && is === false;
}
