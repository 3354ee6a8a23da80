/**
 * Compresses the messages of a link with what it has carried before. An update of a Kubernetes object repeats
 * nearly all of its last version, and of the objects from the same template.
 */
import { assert } from '../../base/assert.ts';
import { limits } from '../../base/limits.ts';
import { ZstdStream } from '../../host/zstd-stream.ts';
import { BUNDLE, COMPRESSED, encodeMessage, PACKED } from './wire.ts';

/** No message that contains this is compressed. It is the kind of a Secret in protobuf. */
export const SECRET_MARK = '\x12\x06Secret';

/**
 * Whoever can write keys and see the sizes of packets could guess a secret from how well the guess is
 * compressed. These are found in a Secret as protobuf and as JSON, in the records of users, and in the calls
 * with a password that a follower passes on.
 *
 * Node finds up to seven bytes several times as fast as more, if the first of them is rare. So each mark comes
 * with its rarest byte, and the part that begins there is looked for first.
 */
const SECRET_MARKS = Object.entries({
  [SECRET_MARK]: 'S',
  '"kind":"Secret"': 'S',
  'auth/fact/': 'h',
  '\x07UserAdd': 'U',
  '\x12UserChangePassword': 'U',
}).map(([text, rarest]) => {
  const whole = Buffer.from(text);
  return { whole, part: whole.subarray(whole.indexOf(rarest)).subarray(0, 7) };
});

export function hasSecret({ buffer, byteOffset, length }: Uint8Array): boolean {
  const bytes = Buffer.from(buffer, byteOffset, length);
  return SECRET_MARKS.some(({ whole, part }) => bytes.includes(part) && bytes.includes(whole));
}

export const isCompressible = (message: Uint8Array): boolean =>
  message.length >= limits.compressed_bytes_min && !hasSecret(message);

/** Room for the longest message that is not sent in parts, even if compression makes it longer. */
const scratch = new Uint8Array(2 * limits.part_bytes + 4_096);

/** Both directions of one link. Messages must be decompressed in the order in which they were compressed. */
export class Compression {
  #sent: ZstdStream | null = null;
  #received: ZstdStream | null = null;

  /** @param part of `partsOf` */
  compress(part: Uint8Array): Uint8Array {
    const bytes = (this.#sent ??= ZstdStream.compressor()).process(part, scratch);
    assert(bytes !== null, 'a part can be compressed');
    return encodeMessage({ type: 'compressed', bytes });
  }

  /** Compresses each part when it is fetched, which is when it is sent. */
  *compressEach(parts: Iterable<Uint8Array, void>): Generator<Uint8Array, void> {
    for (const part of parts) yield this.compress(part);
  }

  /** @returns null if it is malformed, longer than `bytesMax`, or would have to be inflated once more */
  decompress(bytes: Uint8Array, bytesMax: number): Uint8Array | null {
    const room = scratch.subarray(0, bytesMax + 1);
    const message = (this.#received ??= ZstdStream.decompressor()).process(bytes, room);
    return message === null || [COMPRESSED, BUNDLE, PACKED].some((type) => type === message[0])
      ? null
      : message.slice();
  }

  close(): void {
    this.#sent?.close();
    this.#received?.close();
    this.#sent = this.#received = null;
  }
}
