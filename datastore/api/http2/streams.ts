/** The streams of one connection, and what the client does on them (RFC 9113, sections 5 and 8). */
import { ClosedStreams } from './closed-streams.ts';
import {
  Flag,
  FrameType,
  connectionWindowBytes,
  headerListBytesMax,
  streamIdMax,
  streamWindowBytes,
  windowBytesMax,
} from './constants.ts';
import { ErrorCode, excessError, flowControlError, frameSizeError, protocolError } from './errors.ts';
import { type PeerSettings, headerFragment, uint32, unpadded, windowIncrement } from './frame-payloads.ts';
import type { FrameWriter } from './frame-writer.ts';
import type { Guard } from './guard.ts';
import { type Headers, HpackDecoder } from './hpack.ts';
import type { Sender } from './sender.ts';
import { Http2Stream, type StreamHandler, type StreamOwner } from './stream.ts';

/** The largest header list fits into five full frames. */
const fragmentsMax = 64;

export interface StreamsOptions {
  readonly openMax: number;
  /** The headers of a request are complete. The response may be sent at once. */
  readonly onRequest: (stream: Http2Stream, headers: Headers) => StreamHandler;
  /** `stopAccepting` was called and the last stream has ended. */
  readonly onDrained: () => void;
}

export class Streams implements StreamOwner {
  readonly #options: StreamsOptions;
  readonly #writer: FrameWriter;
  readonly #sender: Sender;
  readonly #guard: Guard;
  readonly #hpack = new HpackDecoder(headerListBytesMax);
  readonly #open = new Map<number, Http2Stream>();
  readonly #closed = new ClosedStreams();
  /** Highest id that the client has used. */
  #lastId = 0;
  /** Streams with higher ids are ignored: the client knows from GOAWAY that they are not processed. */
  #acceptedUpTo = streamIdMax;
  /** Received bytes of all streams that no WINDOW_UPDATE has returned yet. */
  #receivedBytes = 0;
  /** A header block that continues in the next frame. */
  partialBlock: { streamId: number; endStream: boolean; fragments: Buffer[] } | null = null;

  constructor(writer: FrameWriter, sender: Sender, guard: Guard, options: StreamsOptions) {
    this.#writer = writer;
    this.#sender = sender;
    this.#guard = guard;
    this.#options = options;
  }

  /** Open streams. */
  get size(): number {
    return this.#open.size;
  }

  /** Ignores new streams from now on. Returns the id of the last stream that is processed. */
  stopAccepting(): number {
    this.#acceptedUpTo = Math.min(this.#acceptedUpTo, this.#lastId);
    return this.#acceptedUpTo;
  }

  /** The connection has ended. */
  closeAll(): void {
    const streams = [...this.#open.values()];
    this.#open.clear();
    this.#sender.removeAll();
    for (const stream of streams) stream.closed = true;
    for (const stream of streams) stream.close();
  }

  /** Ends a stream early. */
  reset(stream: Http2Stream, code: ErrorCode): void {
    if (!stream.remoteEnded) this.#closed.addEndedEarly(stream.id);
    this.#writer.frame(FrameType.RST_STREAM, 0, stream.id, uint32(code));
    this.remove(stream);
  }

  /** The stream has ended on both sides. */
  remove(stream: Http2Stream): void {
    if (!this.#open.delete(stream.id)) return;
    this.#sender.remove(stream);
    stream.close();
    if (this.#open.size === 0 && this.#acceptedUpTo !== streamIdMax) this.#options.onDrained();
  }

  widen(stream: Http2Stream): void {
    if (stream.paused || stream.receivedBytes < streamWindowBytes / 2) return;
    this.#writer.frame(FrameType.WINDOW_UPDATE, 0, stream.id, uint32(stream.receivedBytes));
    stream.receivedBytes = 0;
  }

  // Frames of the client.

  dataFrame(flags: number, id: number, payload: Buffer): void {
    if (id === 0 || id > this.#lastId) throw protocolError('DATA on an idle stream');
    const end = (flags & Flag.END_STREAM) !== 0;
    if (payload.length === 0 && !end) this.#guard.emptyFrame();
    const stream = this.#open.get(id);
    this.#receivedBytes += payload.length;
    if (this.#receivedBytes > connectionWindowBytes) throw flowControlError('more DATA than allowed');
    if (this.#receivedBytes >= connectionWindowBytes / 2) {
      this.#writer.frame(FrameType.WINDOW_UPDATE, 0, 0, uint32(this.#receivedBytes));
      this.#receivedBytes = 0;
    }
    const data = unpadded(flags, payload);
    if (stream === undefined) return this.#checkClosed(id);
    if (stream.remoteEnded) return this.#fault(stream, ErrorCode.STREAM_CLOSED);
    if (stream.bodyBytesLeft >= 0) {
      stream.bodyBytesLeft -= data.length;
      if (stream.bodyBytesLeft < 0 || (end && stream.bodyBytesLeft > 0))
        return this.#fault(stream, ErrorCode.PROTOCOL_ERROR);
    }
    stream.receivedBytes += payload.length;
    if (stream.receivedBytes > streamWindowBytes) throw flowControlError('more DATA than allowed');
    if (end) stream.remoteEnded = true;
    else this.widen(stream);
    if (data.length > 0) stream.handler?.data(data);
    if (end && !stream.closed) stream.handler?.halfClosed();
  }

  headersFrame(flags: number, id: number, payload: Buffer): void {
    if (id === 0 || id % 2 === 0) throw protocolError('HEADERS on a stream that clients cannot open');
    const fragment = headerFragment(flags, id, payload);
    const endStream = (flags & Flag.END_STREAM) !== 0;
    if (flags & Flag.END_HEADERS) this.#headers(id, endStream, fragment);
    else this.partialBlock = { streamId: id, endStream, fragments: [fragment] };
  }

  continuationFrame(flags: number, payload: Buffer): void {
    const partial = this.partialBlock;
    if (partial === null) throw protocolError('CONTINUATION without HEADERS');
    if (payload.length === 0) this.#guard.emptyFrame();
    const { fragments } = partial;
    if (
      fragments.push(payload) > fragmentsMax ||
      fragments.reduce((sum, { length }) => sum + length, 0) > headerListBytesMax
    )
      throw excessError('header block too large');
    if ((flags & Flag.END_HEADERS) === 0) return;
    this.partialBlock = null;
    this.#headers(partial.streamId, partial.endStream, Buffer.concat(fragments));
  }

  windowUpdateFrame(id: number, payload: Buffer): void {
    const increment = windowIncrement(payload);
    if (id === 0) return this.#sender.widen(increment);
    if (id > this.#lastId) throw protocolError('WINDOW_UPDATE on an idle stream');
    const stream = this.#open.get(id);
    if (stream === undefined) {
      if (increment > 0) return;
      this.#guard.streamReset();
      this.#writer.frame(FrameType.RST_STREAM, 0, id, uint32(ErrorCode.PROTOCOL_ERROR));
      return;
    }
    if (increment === 0) return this.#fault(stream, ErrorCode.PROTOCOL_ERROR);
    stream.windowBytes += increment;
    if (stream.windowBytes > windowBytesMax) this.#fault(stream, ErrorCode.FLOW_CONTROL_ERROR);
    else this.#sender.sendQueued(stream);
  }

  resetFrame(id: number, payload: Buffer): void {
    if (payload.length !== 4) throw frameSizeError('RST_STREAM of the wrong size');
    if (id === 0 || id > this.#lastId) throw protocolError('RST_STREAM on an idle stream');
    const stream = this.#open.get(id);
    if (stream === undefined) return;
    this.#guard.streamReset();
    this.remove(stream);
  }

  /** Applies new settings of the client: a new initial window changes the windows of all open streams. */
  applySettings({ streamWindowBytes: windowBytes, frameBytes }: PeerSettings): void {
    const change = windowBytes - this.#sender.streamWindowBytes;
    this.#sender.streamWindowBytes = windowBytes;
    this.#sender.frameBytes = frameBytes;
    if (change === 0) return;
    for (const stream of this.#open.values()) {
      stream.windowBytes += change;
      if (stream.windowBytes > windowBytesMax) throw flowControlError('window too large');
    }
    if (change > 0) for (const stream of [...this.#open.values()]) this.#sender.sendQueued(stream);
  }

  #headers(id: number, endStream: boolean, block: Buffer): void {
    // Decoded even if the stream is ignored: the compression tables depend on every block.
    const { headers, fault } = this.#hpack.decode(block);
    if (id <= this.#lastId) return this.#trailers(id, endStream, headers, fault);
    const next = this.#lastId === 0 ? 1 : this.#lastId + 2;
    if (id !== next) this.#closed.addGap(next, id - 2);
    this.#lastId = id;
    if (id > this.#acceptedUpTo) return;
    // Header blocks of responses do not wait in a queue that is bounded elsewhere.
    if (this.#writer.full) this.#writer.checkUnsent();
    const stream = new Http2Stream(this, this.#sender, id);
    stream.remoteEnded = endStream;
    if (this.#open.size >= this.#options.openMax) return this.#fault(stream, ErrorCode.REFUSED_STREAM);
    if (fault !== '' || !isRequest(headers)) return this.#fault(stream, ErrorCode.PROTOCOL_ERROR);
    const length = headers['content-length'];
    if (length !== undefined) {
      if (!/^\d{1,15}$/.test(length) || (endStream && Number(length) !== 0))
        return this.#fault(stream, ErrorCode.PROTOCOL_ERROR);
      stream.bodyBytesLeft = Number(length);
    }
    this.#open.set(id, stream);
    const handler = this.#options.onRequest(stream, headers);
    stream.handler = handler;
    if (stream.closed) handler.closed();
    else if (endStream) handler.halfClosed();
  }

  /** HEADERS on a stream that was opened before: legal only as the trailers of the request. */
  #trailers(id: number, endStream: boolean, headers: Headers, fault: string): void {
    const stream = this.#open.get(id);
    if (stream === undefined) {
      this.#closed.checkGap(id);
      return this.#checkClosed(id);
    }
    if (stream.remoteEnded) return this.#fault(stream, ErrorCode.STREAM_CLOSED);
    const pseudo = headers[':method'] ?? headers[':path'] ?? headers[':scheme'] ?? headers[':authority'];
    if (!endStream || fault !== '' || pseudo !== undefined || stream.bodyBytesLeft > 0)
      return this.#fault(stream, ErrorCode.PROTOCOL_ERROR);
    stream.remoteEnded = true;
    stream.handler?.halfClosed();
  }

  /** Throws if DATA or HEADERS on this closed stream are an error. */
  #checkClosed(id: number): void {
    if (id <= this.#acceptedUpTo) this.#closed.checkFrame(id);
  }

  /** Resets a stream because of what the client did, which the client may not cause without limit. */
  #fault(stream: Http2Stream, code: ErrorCode): void {
    this.#guard.streamReset();
    this.reset(stream, code);
  }
}

/** CONNECT requests have neither scheme nor path; the server does not support them. */
function isRequest(headers: Headers): boolean {
  const path = headers[':path'];
  return (
    headers[':method'] !== undefined && headers[':scheme'] !== undefined && path !== undefined && path !== ''
  );
}
