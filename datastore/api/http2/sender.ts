/** Sends responses within the flow-control windows that the client grants (RFC 9113, 5.2). */
import { Flag, FrameType, defaultFrameBytes, defaultWindowBytes, windowBytesMax } from './constants.ts';
import { flowControlError, protocolError } from './errors.ts';
import type { PeerSettings } from './frame-payloads.ts';
import type { FrameWriter } from './frame-writer.ts';
import type { Guard } from './guard.ts';
import type { Http2Stream, StreamSender } from './stream.ts';

const empty = Buffer.alloc(0);

export class Sender implements StreamSender, PeerSettings {
  readonly #writer: FrameWriter;
  readonly #guard: Guard;
  /** Streams that wait for the connection's window or for the socket. The first continues first. */
  readonly #blocked = new Set<Http2Stream>();
  /** Those of them that have at most one frame to send, such as an event or the answer to a write. */
  readonly #short = new Set<Http2Stream>();
  /** The short ones have used up all room the last time, so now they get no preference. */
  #isOthersTurn = false;
  /** How much the client still allows to send on the connection. */
  #windowBytes = defaultWindowBytes;
  frameBytes = defaultFrameBytes;
  streamWindowBytes = defaultWindowBytes;
  readonly #memory: { addUnsent(bytes: number): void } | undefined;

  /** @param memory counts the queued bytes (overload.ts) */
  constructor(writer: FrameWriter, guard: Guard, memory?: { addUnsent(bytes: number): void }) {
    this.#writer = writer;
    this.#guard = guard;
    this.#memory = memory;
  }

  queued(bytes: number): void {
    this.#memory?.addUnsent(bytes);
  }

  sendHeaders(stream: Http2Stream, block: Buffer, end: boolean): void {
    this.#guard.responded = true;
    const first = block.subarray(0, this.frameBytes);
    let flags = end ? Flag.END_STREAM : 0;
    if (first.length === block.length) flags |= Flag.END_HEADERS;
    this.#writer.frame(FrameType.HEADERS, flags, stream.id, first);
    for (let at = first.length; at < block.length; at += this.frameBytes) {
      const part = block.subarray(at, at + this.frameBytes);
      const last = at + part.length === block.length;
      this.#writer.frame(FrameType.CONTINUATION, last ? Flag.END_HEADERS : 0, stream.id, part);
    }
  }

  /** Sends as much of the stream's queue as the windows and the socket allow. */
  sendQueued(stream: Http2Stream): void {
    const { queue } = stream;
    while (queue.nextBytes > 0) {
      if (this.#isFull) {
        this.#blocked.add(stream);
        if (stream.bufferedBytes <= defaultFrameBytes) this.#short.add(stream);
        else this.#short.delete(stream);
        return;
      }
      const { nextBytes } = queue;
      const count = Math.min(nextBytes, this.#windowBytes, stream.windowBytes, this.frameBytes);
      if (count <= 0) return; // Until the client widens the stream's window.
      this.#guard.responded = true;
      this.#windowBytes -= count;
      stream.windowBytes -= count;
      this.#writer.frame(FrameType.DATA, 0, stream.id, queue.take(count));
      stream.dequeued(count, count === nextBytes);
    }
    if (stream.trailers === null || stream.localEnded) return;
    if (stream.trailers.length > 0) this.sendHeaders(stream, stream.trailers, true);
    else this.#writer.frame(FrameType.DATA, Flag.END_STREAM, stream.id, empty);
    stream.ended();
  }

  /** Widens the connection's window. */
  widen(increment: number): void {
    if (increment === 0) throw protocolError('WINDOW_UPDATE with an increment of 0');
    this.#windowBytes += increment;
    if (this.#windowBytes > windowBytesMax) throw flowControlError('window too large');
    this.#unblock();
  }

  /** The socket takes more again. */
  socketDrained(): void {
    this.#writer.full = false;
    this.#unblock();
  }

  remove(stream: Http2Stream): void {
    this.#blocked.delete(stream);
    this.#short.delete(stream);
  }

  removeAll(): void {
    this.#blocked.clear();
    this.#short.clear();
  }

  get #isFull(): boolean {
    return this.#writer.full || this.#windowBytes === 0;
  }

  /** Short messages go first, because each list before them could fill the socket once more. */
  #unblock(): void {
    if (this.#isFull) return;
    if (!this.#isOthersTurn) this.#continue(this.#short);
    this.#isOthersTurn = this.#isFull;
    this.#continue(this.#blocked);
  }

  /** Continues each stream in turn. A stream that blocks again goes to the end. */
  #continue(streams: ReadonlySet<Http2Stream>): void {
    // Iterates without a copy, as this runs for every WINDOW_UPDATE. It ends: a stream is only added again
    // when nothing more can be sent, and the next round returns.
    for (const stream of streams) {
      if (this.#isFull) return;
      this.remove(stream);
      this.sendQueued(stream);
    }
  }
}
