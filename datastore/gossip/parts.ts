/** A long message is sent in parts, so that a slow link shows signs of life while it is under way. */
import { encodeMessage } from './wire.ts';

/** A short message is its only part. */
export function partsOf(message: Uint8Array, partBytes: number): Uint8Array[] {
  if (message.length <= partBytes * 2) return [message];
  const parts: Uint8Array[] = [];
  for (let at = 0; at < message.length; at += partBytes) {
    const end = at + partBytes;
    parts.push(
      encodeMessage({ type: 'part', last: end >= message.length, bytes: message.subarray(at, end) }),
    );
  }
  return parts;
}
