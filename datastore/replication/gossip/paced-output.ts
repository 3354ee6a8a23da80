/**
 * What a session sends, in order. Each part of a long message is copied, summed, and masked or encrypted for
 * every peer, which takes several times as long as the write itself. So it is done in time slices.
 */
import { limits } from '../../base/limits.ts';
import type { TimeSlices } from '../../host/time-slices.ts';

interface WaitingMessage {
  readonly parts: Iterator<Uint8Array, void>;
  /** What is left of it, roughly: parts have a few bytes of their own. */
  bytes: number;
}

export class PacedOutput {
  readonly #slices: TimeSlices;
  readonly #transmit: (part: Uint8Array) => void;
  #queue: WaitingMessage[] = [];
  #queuedBytes = 0;

  /** @param slices shared by all links of a replica */
  constructor(slices: TimeSlices, transmit: (part: Uint8Array) => void) {
    this.#slices = slices;
    this.#transmit = transmit;
  }

  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** @param parts of a message of this many bytes. They are encoded as they are fetched */
  send(parts: Iterable<Uint8Array, void>, bytes: number): void {
    if (this.#queue.length === 0 && bytes <= limits.sent_at_once_bytes) {
      for (const part of parts) this.#transmit(part);
      return;
    }
    const before = this.#queuedBytes;
    this.#queue.push({ parts: parts[Symbol.iterator](), bytes });
    this.#queuedBytes += bytes;
    this.#slices.add(this.#sendPart);
    // Clients get more of a turn than this queue. They must be slowed down, or the peer would never catch up.
    if (before > limits.send_backlog_bytes) while (this.#queuedBytes > before) this.#sendPart();
  }

  /** Sends everything at once: the link is about to be closed. */
  flush(): void {
    while (this.#sendPart());
  }

  stop(): void {
    this.#queue = [];
    this.#queuedBytes = 0;
  }

  /** @returns whether more is waiting */
  readonly #sendPart = (): boolean => {
    const message = this.#queue[0];
    if (message === undefined) return false;
    const { done, value: part } = message.parts.next();
    const sent = done === true ? message.bytes : Math.min(message.bytes, part.length);
    message.bytes -= sent;
    this.#queuedBytes -= sent;
    if (done === true) this.#queue.shift();
    else this.#transmit(part);
    return this.#queue.length > 0;
  };
}
