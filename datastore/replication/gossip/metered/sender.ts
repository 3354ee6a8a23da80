/**
 * The sending side of a metered link (protocol rule 26). Messages wait in one queue, and leave it in bundles:
 * when one of them is due, and no faster than the bandwidth permits. The headers of a packet are larger than
 * a compressed heartbeat, so few packets matter as much as compression.
 */
import { limits } from '../../../base/limits.ts';
import type { Clock, Timer } from '../../../host/host.ts';
import type { Compression } from '../compression.ts';
import { partsOf } from '../parts.ts';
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
  readonly #compressionFor: (message: Uint8Array) => Compression | null;
  readonly #codec = new BundleCodec();
  /** The next message is the last one of `#head`, or else the first one of `#tail`. */
  #head: Uint8Array[] = [];
  #tail: Uint8Array[] = [];
  /** The rest of the message that has begun to leave; the next part is the last one. */
  #parts: Uint8Array[] = [];
  /** For these parts. It looks much further back than a bundle does. */
  #compression: Compression | null = null;
  #queuedBytes = 0;
  #pulse: Uint8Array | null = null;
  #report: (() => Uint8Array) | null = null;
  /** When the queue must be sent, and when the bandwidth permits the next bundle; monotonic. */
  #dueMs = Infinity;
  #freeMs = -Infinity;
  #timer: Timer | null = null;
  #stopped = false;

  constructor(
    clock: Clock,
    bytesPerS: number,
    send: (message: Uint8Array) => void,
    compressionFor: (message: Uint8Array) => Compression | null = () => null,
  ) {
    this.#compressionFor = compressionFor;
    this.#clock = clock;
    this.bytesPerS = bytesPerS;
    this.#send = send;
  }

  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** Whether the queue waits although the bandwidth may permit to send it. */
  get isHoldingBack(): boolean {
    return this.#queuedBytes > 0 && this.#dueMs > this.#clock.monotonicMs();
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

  /** Removes messages from the queue. One that has begun to leave is completed. */
  drop(isObsolete: (message: Uint8Array) => boolean): void {
    const messages = [...this.#head.reverse(), ...this.#tail];
    this.#head = [];
    this.#tail = [];
    for (const message of messages)
      if (isObsolete(message)) this.#queuedBytes -= message.length;
      else this.#tail.push(message);
  }

  /** Sends what waits within this time, if the bandwidth permits. */
  hurry(withinMs = 0): void {
    if (this.#dueMs < Infinity) this.#sendWithin(withinMs);
  }

  /** Sends one last bundle, and nothing afterwards. The peer fetches the rest on its next link. */
  stop(): void {
    if (this.#dueMs < Infinity) this.#sendBundle();
    this.#timer?.cancel();
    this.#head = [];
    this.#tail = [];
    this.#parts = [];
    this.#queuedBytes = 0;
    this.#dueMs = Infinity;
    this.#stopped = true;
  }

  #enqueue(message: Uint8Array): void {
    this.#tail.push(message);
    this.#queuedBytes += message.length;
  }

  #nextPart(): Uint8Array {
    if (this.#parts.length === 0) {
      if (this.#head.length === 0) [this.#head, this.#tail] = [this.#tail.reverse(), this.#head];
      const message = this.#head.pop()!;
      const isLong = message.length >= limits.compressed_metered_bytes_min;
      this.#compression = isLong ? this.#compressionFor(message) : null;
      this.#parts = [...partsOf(message, limits.metered_part_bytes)].reverse();
      this.#queuedBytes += this.#parts.reduce((sum, { length }) => sum + length, -message.length);
    }
    const part = this.#parts.pop()!;
    this.#queuedBytes -= part.length;
    return this.#compression?.compress(part) ?? part;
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
      messages.push(this.#nextPart());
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
