/** One HTTP/2 stream on the server: what remains to be sent, in order, and how much of it is queued. */
import { ChunkQueue } from './chunk-queue.ts';
import { ErrorCode } from './errors.ts';

/** Receives what the client does on a stream. */
export interface StreamHandler {
  /** A part of the request's body. The buffer is not reused. */
  data(chunk: Buffer): void;
  /** The request is complete. */
  halfClosed(): void;
  /** The stream has ended: complete on both sides, reset, or its connection lost. The last call. */
  closed(): void;
}

/** Ends streams: the connection's `Streams`. */
export interface StreamOwner {
  reset(stream: Http2Stream, code: ErrorCode): void;
  remove(stream: Http2Stream): void;
  /** Returns received bytes to the client's window, unless the stream is paused. */
  widen(stream: Http2Stream): void;
}

/** Sends the frames of streams: the connection's `Sender`. */
export interface StreamSender {
  /** Initial window of a stream: how much the client allows to send on it. */
  readonly streamWindowBytes: number;
  /** Counts bytes that are queued in a stream; negative: they no longer are; 0: a part was sent. */
  queued(bytes: number): void;
  sendHeaders(stream: Http2Stream, block: Buffer, end: boolean): void;
  sendQueued(stream: Http2Stream): void;
}

const noTrailers = Buffer.alloc(0);

export class Http2Stream {
  readonly id: number;
  readonly #owner: StreamOwner;
  readonly #sender: StreamSender;
  handler: StreamHandler | null = null;
  /** How much the client still allows to send. Negative after it has reduced the window. */
  windowBytes: number;
  /** Received bytes that no WINDOW_UPDATE has returned yet. */
  receivedBytes = 0;
  /** The client may send only what its window still allows. */
  paused = false;
  /** The request is complete. */
  remoteEnded = false;
  /** What is missing of the body according to `content-length`; -1 without that header. */
  bodyBytesLeft = -1;
  /** The response is complete and sent. */
  localEnded = false;
  headersSent = false;
  closed = false;
  readonly queue = new ChunkQueue();
  #queuedBytes = 0;
  /** What has been sent of the first chunk. It is in memory, and counts, until the rest is sent. */
  #sentBytes = 0;
  /** Trailers to send after the queue, empty if there are none; null while the response goes on. */
  trailers: Buffer | null = null;
  #onDrain: (() => void)[] = [];

  constructor(owner: StreamOwner, sender: StreamSender, id: number) {
    this.#owner = owner;
    this.#sender = sender;
    this.id = id;
    this.windowBytes = sender.streamWindowBytes;
  }

  /** Bytes that wait for the client's windows or for the socket. */
  get bufferedBytes(): number {
    return this.#queuedBytes;
  }

  /** Continues to receive after `paused` was set. */
  resume(): void {
    if (!this.paused) return;
    this.paused = false;
    if (!this.closed && !this.remoteEnded) this.#owner.widen(this);
  }

  /** Sends the header block of the response. @param end whether that is the whole response */
  headers(block: Buffer, end: boolean): void {
    if (this.closed || this.localEnded) return;
    this.headersSent = true;
    this.#sender.sendHeaders(this, block, end);
    if (end) this.ended();
  }

  data(chunk: Buffer): void {
    if (this.closed || this.localEnded || this.trailers !== null || chunk.length === 0) return;
    this.queue.push(chunk);
    this.#queuedBytes += chunk.length;
    this.#sender.queued(chunk.length);
    this.#sender.sendQueued(this);
  }

  /** Ends the response. @param trailers a header block */
  finish(trailers: Buffer = noTrailers): void {
    if (this.closed || this.localEnded || this.trailers !== null) return;
    this.trailers = trailers;
    this.#sender.sendQueued(this);
  }

  reset(code: ErrorCode): void {
    if (!this.closed) this.#owner.reset(this, code);
  }

  /** Calls `fn` once nothing is queued any more or the stream is closed, never within this call. */
  onDrain(fn: () => void): void {
    this.#onDrain.push(fn);
    if (this.#queuedBytes === 0) process.nextTick(callDrained, this);
  }

  /** The sender took `bytes` from the queue. */
  dequeued(bytes: number, endsChunk: boolean): void {
    this.#queuedBytes -= bytes;
    this.#sentBytes += bytes;
    this.#sender.queued(endsChunk ? -this.#sentBytes : 0);
    if (!endsChunk) return;
    this.#sentBytes = 0;
    if (this.#queuedBytes === 0 && this.#onDrain.length > 0) process.nextTick(callDrained, this);
  }

  drained(): void {
    if (this.#queuedBytes > 0 || this.#onDrain.length === 0) return;
    const callbacks = this.#onDrain;
    this.#onDrain = [];
    for (const fn of callbacks) fn();
  }

  /** The sender has sent the end of the response. */
  ended(): void {
    this.localEnded = true;
    // The rest of the request is of no use: NO_ERROR tells the client to stop sending (RFC 9113, 8.1).
    if (this.remoteEnded) this.#owner.remove(this);
    else this.#owner.reset(this, ErrorCode.NO_ERROR);
  }

  /** Drops the queue. The owner calls it once, at the end. */
  close(): void {
    this.closed = true;
    this.queue.clear();
    if (this.#queuedBytes > 0) this.#sender.queued(-this.#queuedBytes - this.#sentBytes);
    this.#queuedBytes = this.#sentBytes = 0;
    this.handler?.closed();
    this.drained();
  }
}

function callDrained(stream: Http2Stream): void {
  stream.drained();
}
