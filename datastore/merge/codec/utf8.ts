/** Text as Go has it: UTF-8, sorted by its bytes. */

const strict = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** @returns undefined if the bytes are not UTF-8 */
export function fromUtf8(bytes: Uint8Array, from = 0, to = bytes.length): string | undefined {
  // Most texts are short and ASCII. For them a loop is faster than the decoder.
  if (to - from > 64) return decode(bytes.subarray(from, to));
  const codes = new Array<number>(to - from);
  for (let at = from; at < to; at++) {
    const byte = bytes[at]!;
    if (byte >= 0x80) return decode(bytes.subarray(from, to));
    codes[at - from] = byte;
  }
  return String.fromCharCode(...codes);
}

function decode(bytes: Uint8Array): string | undefined {
  try {
    return strict.decode(bytes);
  } catch {
    return undefined;
  }
}

const SKIPPED_LENGTH = 128;

/** Orders texts by their UTF-8 bytes, as Go does. JavaScript's own order differs above U+D7FF. */
export function compareUtf8(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  let i = 0;
  // Native code skips a long common start faster.
  while (i + SKIPPED_LENGTH <= length && a.slice(i, i + SKIPPED_LENGTH) === b.slice(i, i + SKIPPED_LENGTH))
    i += SKIPPED_LENGTH;
  for (; i < length; i++) {
    const x = a.charCodeAt(i);
    const y = b.charCodeAt(i);
    if (x !== y) return rank(x) - rank(y);
  }
  return a.length - b.length;
}

/** Surrogates stand for the highest code points. */
const rank = (unit: number): number => (unit >= 0xd800 && unit <= 0xdfff ? unit + 0x10000 : unit);
