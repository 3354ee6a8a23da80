/**
 * Limits how much a link may inflate in one turn of the event loop. One read from the socket can hold
 * thousands of bundles or packed messages, and each inflates to a thousand times its size. So the link is
 * paused, and what has arrived already waits, still compressed.
 */
import { limits } from '../../base/limits.ts';
import type { Clock, Link } from '../../host/host.ts';

/** However short a message is, handling it takes about as long as this many bytes do. */
const MESSAGE_BYTES = 256;
const DECOMPRESSED_PER_INFLATED = 16;

export class PacedInput {
  readonly #link: Pick<Link, 'setPaused'>;
  readonly #clock: Pick<Clock, 'soon'>;
  /** Since the last pause. It is not reset in each turn, which would take a callback for each. */
  #inflatedBytes = 0;
  /** null unless the link is paused. */
  #waiting: (() => void)[] | null = null;
  #hold: Promise<void> | null = null;

  constructor(link: Pick<Link, 'setPaused'>, clock: Pick<Clock, 'soon'>) {
    this.#link = link;
    this.#clock = clock;
  }

  /** Handles a message or the end of the link: now, or after those that wait. */
  handle(event: () => void): void {
    if (this.#waiting !== null) {
      this.#waiting.push(event);
      return;
    }
    event();
    if (!this.#mustPause) return;
    this.#waiting = [];
    this.#link.setPaused?.(true);
    this.#continueLater();
  }

  /** Called while a message is handled: the next one waits for the promise, which must not reject. */
  holdUntil(ready: Promise<void>): void {
    this.#hold = ready;
  }

  countInflated(message: Uint8Array): void {
    this.#inflatedBytes += MESSAGE_BYTES + message.length;
  }

  /** Nearly all data comes this way, so a turn takes about as much of it as of plain messages. */
  countDecompressed(message: Uint8Array): void {
    this.#inflatedBytes += MESSAGE_BYTES + message.length / DECOMPRESSED_PER_INFLATED;
  }

  get #mustPause(): boolean {
    return this.#hold !== null || this.#inflatedBytes >= limits.inflated_turn_bytes;
  }

  #continueLater(): void {
    if (this.#hold === null) this.#clock.soon(() => this.#continue());
    else void this.#hold.then(() => this.#continue());
    this.#hold = null;
  }

  #continue(): void {
    this.#inflatedBytes = 0;
    const waiting = this.#waiting!;
    while (waiting.length > 0) {
      waiting.shift()!();
      if (this.#mustPause) return this.#continueLater();
    }
    this.#waiting = null;
    this.#link.setPaused?.(false);
  }
}
