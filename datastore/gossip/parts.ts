/** A long message is sent in parts, so that a slow link shows signs of life while it is under way. */
import { concatBytes } from '../base/bytes.ts';
import { limits } from '../base/limits.ts';
import { closeReasons } from './close-codes.ts';
import type { CloseReason } from './close-codes.ts';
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

interface Receiver {
  close(reason: CloseReason): void;
}

/** The parts that have arrived so far, on all links of a replica. */
export class IncompleteMessages {
  readonly #messages = new Map<Receiver, { readonly parts: Uint8Array[]; bytes: number }>();
  #bytes = 0;

  /**
   * If all parts together take too much memory, the link with the most is closed, which may be this one. So a
   * peer that never completes its message cannot keep out those of others.
   */
  add(receiver: Receiver, part: Uint8Array): void {
    const message = this.#messages.get(receiver) ?? { parts: [], bytes: 0 };
    this.#messages.set(receiver, message);
    message.parts.push(part);
    message.bytes += part.length;
    this.#bytes += part.length;
    if (this.#bytes <= limits.incomplete_messages_bytes) return;
    const [largest] = [...this.#messages].reduce((a, b) => (b[1].bytes > a[1].bytes ? b : a));
    this.drop(largest);
    largest.close(closeReasons.overloaded);
  }

  bytesOf(receiver: Receiver): number {
    return this.#messages.get(receiver)?.bytes ?? 0;
  }

  /** The last part has arrived. */
  take(receiver: Receiver): Uint8Array {
    const { parts, bytes } = this.#messages.get(receiver)!;
    this.drop(receiver);
    return concatBytes(parts, bytes);
  }

  drop(receiver: Receiver): void {
    this.#bytes -= this.bytesOf(receiver);
    this.#messages.delete(receiver);
  }
}
