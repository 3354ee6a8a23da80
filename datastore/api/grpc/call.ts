/** A gRPC call on an HTTP/2 stream. */
import { answerWith, Code, errClientMemory, EtcdError } from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';
import type { Timer } from '../../host/host.ts';
import type { TimeSlices } from '../../host/time-slices.ts';
import type { GrpcFrame, GrpcResponse } from '../codec/grpc-frame.ts';
import { type Headers, encodeHeaders } from '../http2/hpack.ts';
import type { Http2Stream, StreamHandler } from '../http2/stream.ts';
import type { ClientMemory } from '../memory-budget.ts';
import { copyOf } from '../open-calls.ts';
import type { ConnectionQueue } from '../turn-budget.ts';
import { CompressedMessage, Deframer, type RequestMessage } from './deframer.ts';
import { sendLarge } from './large-response.ts';
import {
  type GrpcStatus,
  cancelledStatus,
  deadlineExceededStatus,
  encodeMessage,
  okStatus,
  statusOf,
} from './status.ts';
import type { Method, ClientInfo, Receiver, StreamCall } from './types.ts';

/** What the calls of a server share. */
export interface CallEnvironment {
  readonly messageBytesMax: number;
  /** Runs what takes long. */
  readonly slices: TimeSlices;
  monotonicMs(): number;
  after(delayMs: number, fn: () => void): Timer;
  /** The call could not be answered at once. */
  pending(call: GrpcCall): void;
  /** Called exactly once for each call. */
  ended(call: GrpcCall, status: GrpcStatus, seconds: number): void;
  sent(call: GrpcCall, bytes: number): void;
  received(call: GrpcCall, bytes: number): void;
  /** An error that is not an `EtcdError`: a bug. */
  unexpected(call: GrpcCall, error: unknown): void;
}

/** Requests up to this size are served even if the memory budget is used up. */
const smallRequestBytes = 65_536;
/** Memory that a postponed message takes besides its bytes. */
const messageOverheadBytes = 96;

const contentType = ['content-type', 'application/grpc'] as const;
const responseHeaders = encodeHeaders([[':status', '200'], contentType]);
const okTrailers = encodeHeaders([['grpc-status', '0']]);

export class GrpcCall implements StreamCall, StreamHandler {
  readonly method: Method;
  readonly metadata: Headers;
  readonly client: ClientInfo;
  readonly memory: ClientMemory;
  readonly #env: CallEnvironment;
  readonly #stream: Http2Stream;
  readonly #queue: ConnectionQueue;
  readonly #startMs: number;
  readonly #deframer: Deframer;
  #receiver: Receiver | null = null;
  #status: GrpcStatus | null = null;
  #gotRequest = false;
  /** Messages that wait for the connection's queue, in order; null: none. */
  #postponed: { readonly messages: RequestMessage[]; next: number; bytes: number } | null = null;
  #halfClosed = false;
  /** Size of the messages that are incomplete or postponed, as the memory budget knows it. */
  #heldBytes = 0;
  #deadline: Timer | null = null;
  #onEnded: (() => void)[] | null = null;

  constructor(
    env: CallEnvironment,
    stream: Http2Stream,
    method: Method,
    metadata: Headers,
    client: ClientInfo,
    memory: ClientMemory,
    queue: ConnectionQueue,
  ) {
    this.#env = env;
    this.#stream = stream;
    this.#queue = queue;
    this.method = method;
    this.metadata = metadata;
    this.client = client;
    this.memory = memory;
    this.#startMs = env.monotonicMs();
    this.#deframer = new Deframer(env.messageBytesMax, metadata['grpc-encoding'] === 'gzip');
  }

  /** @param timeoutMs the client's deadline; null without one */
  start(timeoutMs: number | null): void {
    if (timeoutMs !== null)
      this.#deadline = this.#env.after(timeoutMs, () => this.#finish(deadlineExceededStatus));
    if (this.method.type !== 'bidi_stream') return;
    this.#env.pending(this);
    try {
      this.#receiver = this.method.handle(this);
    } catch (error) {
      this.end(error);
    }
  }

  get ended(): boolean {
    return this.#status !== null;
  }

  onEnded(fn: () => void): void {
    if (this.#status !== null) fn();
    else (this.#onEnded ??= []).push(fn);
  }

  get bufferedBytes(): number {
    return this.#stream.bufferedBytes;
  }

  send(frame: GrpcFrame): void {
    if (this.#status !== null) return;
    this.#env.sent(this, frame.length);
    if (!this.#stream.headersSent) this.#stream.headers(responseHeaders, false);
    this.#stream.data(frame);
  }

  onDrain(fn: () => void): void {
    this.#stream.onDrain(fn);
  }

  end(error?: unknown): void {
    if (this.#status !== null) return;
    if (error === undefined) {
      this.#finish(okStatus);
      return;
    }
    if (!(error instanceof EtcdError)) this.#env.unexpected(this, error);
    else if (error.answerAfter !== null) this.#env.pending(this);
    answerWith(error, (answer) => this.#finish(statusOf(answer)));
  }

  // StreamHandler: what the client does.

  data(chunk: Buffer): void {
    if (this.#status !== null) return;
    try {
      // What may wait for long is copied: a view of a few bytes would keep the socket's whole chunk.
      const waits = this.#postponed !== null || this.#unread;
      const messages = this.#deframer.push(waits ? copyOf(chunk) : chunk);
      for (let i = 0; i < messages.length; i++) {
        const message = messages[i]!;
        if (i === 0 && !waits) this.#message(message);
        else this.#postpone(message);
      }
      this.#countHeldBytes();
    } catch (error) {
      this.end(error);
    }
  }

  /**
   * The client does not read its responses. Its next requests wait until it has, as in etcd: each may be much
   * smaller than its response. Watches stop at the same limit, so that the stream does drain.
   */
  get #unread(): boolean {
    return this.#stream.bufferedBytes > limits.watch_buffer_bytes;
  }

  /** Handles a message in a step of its own. Meanwhile the client can send only what its window allows. */
  #postpone(message: RequestMessage): void {
    const bytes = message.length + messageOverheadBytes;
    if (this.#postponed !== null) {
      this.#postponed.messages.push(message);
      this.#postponed.bytes += bytes;
      return;
    }
    this.#postponed = { messages: [message], next: 0, bytes };
    this.#stream.paused = true;
    this.#queue.run(() => this.#continue());
  }

  /** @returns whether the next postponed message can be handled */
  #continue(): boolean {
    const postponed = this.#postponed!;
    // The connection tells its calls of its end only after the jobs that are in its queue.
    if (this.#stream.closed) this.closed();
    if (this.#status === null) {
      if (this.#unread) {
        // Also called when the stream is closed.
        this.#stream.onDrain(() => this.#queue.run(() => this.#continue()));
        return false;
      }
      const message = postponed.messages[postponed.next++]!;
      postponed.bytes -= message.length + messageOverheadBytes;
      try {
        this.#message(message);
        this.#countHeldBytes();
      } catch (error) {
        this.end(error);
      }
    }
    if (postponed.next < postponed.messages.length && this.#status === null) return true;
    this.#postponed = null;
    this.#stream.resume();
    if (this.#halfClosed) this.halfClosed();
    return false;
  }

  #countHeldBytes(): void {
    const bytes = this.#status === null ? this.#deframer.heldBytes + (this.#postponed?.bytes ?? 0) : 0;
    if (bytes === this.#heldBytes) return;
    const { memory } = this;
    memory.add(bytes - this.#heldBytes);
    this.#heldBytes = bytes;
    if (bytes > smallRequestBytes && memory.full) throw errClientMemory();
  }

  halfClosed(): void {
    if (this.#status !== null) return;
    if (this.#postponed !== null) {
      this.#halfClosed = true;
      return;
    }
    try {
      if (!this.#deframer.idle) throw new EtcdError(Code.INTERNAL, 'unexpected EOF');
      if (this.#receiver !== null) this.#receiver.end();
      else if (!this.#gotRequest) throw new EtcdError(Code.INTERNAL, 'EOF');
    } catch (error) {
      this.end(error);
    }
  }

  closed(): void {
    if (this.#status === null) this.#settle(cancelledStatus);
  }

  #message(request: RequestMessage): void {
    const message = request instanceof CompressedMessage ? request.decompress() : request;
    this.#env.received(this, message.length);
    if (this.#receiver !== null) {
      this.#receiver.message(message);
      return;
    }
    if (this.#gotRequest) throw new EtcdError(Code.INTERNAL, 'grpc: received more than one request message');
    this.#gotRequest = true;
    if (this.method.type === 'unary') this.#unary(message);
    else if (this.method.type === 'server_stream') {
      this.#env.pending(this);
      this.method.handle(message, this);
    }
  }

  #unary(message: Buffer): void {
    if (this.method.type !== 'unary') return;
    const response = this.method.handle(message, this);
    if (!(response instanceof Promise)) {
      this.#respond(response);
      return;
    }
    this.#env.pending(this);
    response.then(
      (frame) => this.#respond(frame),
      (error: unknown) => this.end(error),
    );
  }

  /** Sends the response of a unary call: headers, message and trailers are written together. */
  #respond(frame: GrpcResponse): void {
    if (this.#status !== null) return;
    this.#env.sent(this, frame.length);
    this.#settle(okStatus);
    this.#stream.headers(responseHeaders, false);
    if (!Buffer.isBuffer(frame)) {
      sendLarge(this.#stream, frame, okTrailers, this.#env.slices, this.memory, (error) =>
        this.#env.unexpected(this, error),
      );
      return;
    }
    this.#stream.data(frame);
    this.#stream.finish(okTrailers);
  }

  #finish(status: GrpcStatus): void {
    if (this.#status !== null) return;
    this.#settle(status);
    if (this.#stream.headersSent) this.#stream.finish(trailersOf(status));
    else if (status.code === Code.OK) {
      this.#stream.headers(responseHeaders, false);
      this.#stream.finish(okTrailers);
    } else this.#stream.headers(trailersOnly(200, status), true);
  }

  #settle(status: GrpcStatus): void {
    this.#status = status;
    this.#deadline?.cancel();
    if (this.#heldBytes > 0) this.#countHeldBytes();
    this.memory.stopWaiting(this);
    this.#env.ended(this, status, (this.#env.monotonicMs() - this.#startMs) / 1_000);
    const callbacks = this.#onEnded;
    this.#onEnded = null;
    if (callbacks !== null) for (const fn of callbacks) fn();
  }
}

const statusHeaders = ({ code, message }: GrpcStatus) =>
  [
    ['grpc-status', String(code)],
    ['grpc-message', encodeMessage(message)],
  ] as const;

function trailersOf(status: GrpcStatus): Buffer {
  return status.code === Code.OK ? okTrailers : encodeHeaders(statusHeaders(status));
}

/** A response that consists of a status only. */
export function trailersOnly(httpStatus: number, status: GrpcStatus): Buffer {
  return encodeHeaders([[':status', String(httpStatus)], contentType, ...statusHeaders(status)]);
}
