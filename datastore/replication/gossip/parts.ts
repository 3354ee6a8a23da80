/** A long message is sent in parts, so that a slow link shows signs of life while it is under way. */
import { concatBytes } from '../../base/bytes.ts';
import { limits } from '../../base/limits.ts';
import { closeReasons, type CloseReason } from './close-codes.ts';
import { encodeMessage } from './wire.ts';

/** Parts of a long message are not shorter than this, except the last one. */
export const PART_BYTES_MIN = 4_096;

/** A short message is its only part. */
export const partsOf = (message: Uint8Array, partBytes: number): Iterable<Uint8Array, void> =>
  message.length <= partBytes * 2 ? [message] : divide(message, partBytes);

function* divide(message: Uint8Array, partBytes: number): Generator<Uint8Array, void> {
  for (let at = 0; at < message.length; at += partBytes) {
    const end = at + partBytes;
    yield encodeMessage({ type: 'part', last: end >= message.length, bytes: message.subarray(at, end) });
  }
}

interface Receiver {
  close(reason: CloseReason): void;
}

interface IncompleteMessage {
  readonly parts: Uint8Array[];
  bytes: number;
  /** Those that have arrived since the limit was last exceeded. */
  recentBytes: number;
}

/** The parts that have arrived so far, on all links of a replica. */
export class IncompleteMessages {
  readonly #messages = new Map<Receiver, IncompleteMessage>();
  #bytes = 0;

  /** If all parts together take too much memory, links are closed, maybe this one. */
  add(receiver: Receiver, part: Uint8Array): void {
    const message = this.#messages.get(receiver) ?? { parts: [], bytes: 0, recentBytes: 0 };
    this.#messages.set(receiver, message);
    message.parts.push(part);
    message.bytes += part.length;
    message.recentBytes += part.length;
    this.#bytes += part.length;
    if (this.#bytes > limits.incomplete_messages_bytes) this.#makeRoom();
  }

  /**
   * Closes the links that hold the most, except the first: its peer would begin again, as would the next, and
   * no long message would ever arrive. But a message that grows at less than half the average pace is not
   * spared, so that one which is never completed does not keep out those of others.
   */
  #makeRoom(): void {
    const order = [...this.#messages].sort(([, a], [, b]) => b.bytes - a.bytes);
    const averageBytes = order.reduce((sum, [, { recentBytes }]) => sum + recentBytes, 0) / order.length;
    if (order[0]![1].recentBytes >= averageBytes / 2) order.push(order.shift()!);
    for (const [receiver, message] of order) {
      message.recentBytes = 0;
      if (this.#bytes <= limits.incomplete_messages_bytes) continue;
      this.drop(receiver);
      receiver.close(closeReasons.overloaded);
    }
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
