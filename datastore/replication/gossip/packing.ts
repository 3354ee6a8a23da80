/**
 * Shortens messages that resemble the previous one of their type on the link: each frame repeats the context
 * of the one before, and reports and pulses list all logs. With 50 members this is most of the traffic. Such
 * a message is deflated with the previous one as dictionary.
 */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { limits } from '../../base/limits.ts';
import { hasSecret } from './compression.ts';
import { PACKABLE } from './wire.ts';
import type { Message } from './message.ts';

const OPTIONS = { windowBits: 13, memLevel: 5, chunkSize: limits.packed_bytes } as const;

const deflate = (message: Uint8Array, dictionary: Uint8Array | undefined): Uint8Array =>
  deflateRawSync(message, dictionary === undefined ? OPTIONS : { ...OPTIONS, dictionary });

type Packed = Extract<Message, { type: 'packed' }>;

/** The last result for a message. Most messages go to many peers, all of which have got the previous one. */
const results = new WeakMap<Uint8Array, { readonly dictionary: Uint8Array | undefined; packed: Packed }>();

/** Both directions of one link. */
export class Packing {
  readonly #sent = new Map<number, Uint8Array>();
  readonly #received = new Map<number, Uint8Array>();

  /** @returns null if the message is sent as it is, because of its type, its length or a secret */
  pack(message: Uint8Array): Packed | null {
    const of = message[0]!;
    if (!PACKABLE.has(of) || message.length < limits.packed_bytes_min || message.length > limits.packed_bytes)
      return null;
    if (!results.has(message) && hasSecret(message)) return null;
    const dictionary = this.#sent.get(of);
    this.#sent.set(of, message);
    const known = results.get(message);
    if (known !== undefined && known.dictionary === dictionary) return known.packed;
    const packed: Packed = { type: 'packed', of, bytes: deflate(message, dictionary) };
    results.set(message, { dictionary, packed });
    // It would keep its own dictionary in memory, and so every message since the start.
    if (dictionary !== undefined) results.delete(dictionary);
    return packed;
  }

  /** @returns null if it is malformed */
  unpack({ of, bytes }: Packed): Uint8Array | null {
    const dictionary = this.#received.get(of);
    const options = { ...OPTIONS, maxOutputLength: limits.packed_bytes };
    try {
      // Records remain in memory as views of the message, so it must not be part of a larger buffer.
      const message = new Uint8Array(
        inflateRawSync(bytes, dictionary === undefined ? options : { ...options, dictionary }),
      );
      if (!PACKABLE.has(of) || message[0] !== of) return null;
      this.#received.set(of, message);
      return message;
    } catch {
      return null;
    }
  }
}
