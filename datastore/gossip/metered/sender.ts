/**
 * The sending side of a metered link (protocol rule 26). Messages wait in one queue, and leave it in bundles:
 * when one of them is due, and no faster than the bandwidth permits. The headers of a packet are larger than
 * a compressed heartbeat, so few packets matter as much as compression.
 */
import { limits } from '../../base/limits.ts';
import type { Clock, Timer } from '../../host/host.ts';
import { encodeMessage, withoutChecksum } from '../wire.ts';
import { BundleCodec } from './bundles.ts';

/** WebSocket, TLS, TCP and IP: what they add to each message, and to the bytes of a long one. */
const HEADER_BYTES = 80;
const HEADER_SHARE = 0.04;
/** Under load, a bundle carries what the bandwidth permits in this time. */
const BUNDLE_MS = 250;
/** Bandwidth that has not been used is saved for this long. */
const BURST_MS = 1_000;

export class MeteredSender {
  bytesPerS: number;
  readonly #clock: Clock;
  readonly #send: (message: Uint8Array) => void;
  readonly #codec = new BundleCodec();
  /** The next message is the last one of `#head`, or else the first one of `#tail`. */
  #head: Uint8Array[] = [];
  #tail: Uint8Array[] = [];
  #queuedBytes = 0;
  #pulse: Uint8Array | null = null;
  #report: (() => Uint8Array) | null = null;
  /** When the queue must be sent, and when the bandwidth permits the next bundle; monotonic. */
  #dueMs = Infinity;
  #freeMs = -Infinity;
  #timer: Timer | null = null;
  #stopped = false;

  constructor(clock: Clock, bytesPerS: number, send: (message: Uint8Array) => void) {
    this.#clock = clock;
    this.bytesPerS = bytesPerS;
    this.#send = send;
  }

  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** @param delayMs how long it may wait for other messages */
  add(message: Uint8Array, delayMs: number): void {
    this.#enqueue(message);
    this.#sendWithin(delayMs);
  }

  /** Replaces the pulse that waits. It overtakes the queue, so that a busy member does not look dead. */
  setPulse(message: Uint8Array): void {
    this.#pulse = message;
    this.#sendWithin(limits.metered_delay_ms);
  }

  /** Replaces the report that waits. It is encoded when it is sent, as a change of the one before. */
  setReport(encode: () => Uint8Array): void {
    this.#report = encode;
    this.#sendWithin(limits.metered_delay_ms);
  }

  dropReport(): void {
    this.#report = null;
  }

  /** Sends what waits, as soon as the bandwidth permits. */
  hurry(): void {
    if (this.#dueMs < Infinity) this.#sendWithin(0);
  }

  /** Sends one last bundle, and nothing afterwards. The peer fetches the rest of the queue on its next link. */
  stop(): void {
    if (this.#dueMs < Infinity) this.#sendBundle();
    this.#timer?.cancel();
    this.#head = [];
    this.#tail = [];
    this.#queuedBytes = 0;
    this.#dueMs = Infinity;
    this.#stopped = true;
  }

  #enqueue(message: Uint8Array): void {
    this.#tail.push(message);
    this.#queuedBytes += message.length;
  }

  #dequeue(): Uint8Array {
    if (this.#head.length === 0) [this.#head, this.#tail] = [this.#tail.reverse(), this.#head];
    const message = this.#head.pop()!;
    this.#queuedBytes -= message.length;
    return message;
  }

  #sendWithin(delayMs: number): void {
    const now = this.#clock.monotonicMs();
    // A full bundle gains nothing by waiting.
    const dueMs = this.#queuedBytes >= limits.bundle_bytes ? now : now + delayMs;
    if (dueMs >= this.#dueMs || this.#stopped) return;
    this.#dueMs = dueMs;
    this.#timer?.cancel();
    this.#timer = this.#clock.after(Math.max(dueMs, this.#freeMs) - now, () => this.#sendBundle());
  }

  #sendBundle(): void {
    if (this.#report !== null) this.#enqueue(this.#report());
    const messages = this.#pulse === null ? [] : [this.#pulse];
    this.#pulse = this.#report = null;
    let room = Math.min(limits.bundle_bytes, Math.max(limits.metered_part_bytes, this.#bytesIn(BUNDLE_MS)));
    while (room > 0 && this.#queuedBytes > 0 && messages.length < limits.bundle_messages) {
      messages.push(this.#dequeue());
      room -= messages.at(-1)!.length;
    }
    const bundle = encodeMessage({
      type: 'bundle',
      bytes: this.#codec.encode(messages.map(withoutChecksum)),
    });
    const costBytes = HEADER_BYTES + bundle.length * (1 + HEADER_SHARE);
    this.#freeMs =
      Math.max(this.#freeMs, this.#clock.monotonicMs() - BURST_MS) + costBytes / this.#bytesIn(1);
    this.#dueMs = Infinity;
    this.#timer?.cancel();
    if (this.#queuedBytes > 0) this.#sendWithin(0);
    this.#send(bundle);
  }

  #bytesIn(ms: number): number {
    return (this.bytesPerS * ms) / 1_000;
  }
}
