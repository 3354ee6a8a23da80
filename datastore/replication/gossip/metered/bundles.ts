/**
 * A bundle is a list of messages, each preceded by its length, deflated with the last 32 KiB that the link
 * has carried in bundles as dictionary. So a heartbeat costs little more than what has changed in it.
 */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { concatBytes, MalformedError, Reader, Writer } from '../../../base/bytes.ts';
import { limits } from '../../../base/limits.ts';
import { BUNDLE, PACKED, PRIORITY, REQUESTS } from '../wire.ts';

/** Deflate cannot refer to anything further back. */
const WINDOW_BYTES = 32_768;

/**
 * A few bytes of a bundle can hold hundreds of messages. They must not cause as many responses, nor be
 * inflated once more.
 * @param type the first byte of a message
 * @param earlier those of the messages before it in the bundle
 */
export function mayBeBundled(type: number, earlier: ReadonlySet<number>): boolean {
  if (REQUESTS.has(type)) return !earlier.has(type);
  return type !== BUNDLE && type !== PACKED && !PRIORITY.has(type);
}

/** One direction of a link. The receiver must decode all bundles, in the order in which they were encoded. */
export class BundleCodec {
  #dictionary: Uint8Array = new Uint8Array(0);

  encode(messages: readonly Uint8Array[]): Uint8Array {
    const w = new Writer();
    for (const message of messages) w.bytes(message);
    const bundle = deflateRawSync(w.view(), { dictionary: this.#dictionary });
    this.#remember(w.view());
    return bundle;
  }

  /** @throws MalformedError */
  decode(bundle: Uint8Array): Uint8Array[] {
    let plain: Uint8Array;
    try {
      plain = inflateRawSync(bundle, {
        dictionary: this.#dictionary,
        maxOutputLength: 2 * limits.bundle_bytes,
      });
    } catch {
      throw new MalformedError('bundle cannot be inflated');
    }
    this.#remember(plain);
    const messages: Uint8Array[] = [];
    for (const r = new Reader(plain); r.left > 0;) {
      if (messages.length === limits.bundle_messages) throw new MalformedError('bundle of too many messages');
      // Records remain in memory as views of their message, so it must not be part of a larger buffer.
      messages.push(new Uint8Array(r.bytes()));
    }
    return messages;
  }

  #remember(plain: Uint8Array): void {
    this.#dictionary = concatBytes([this.#dictionary, plain]).subarray(-WINDOW_BYTES);
  }
}
