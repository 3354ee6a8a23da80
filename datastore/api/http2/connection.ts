/**
 * The server's side of one HTTP/2 connection (RFC 9113): start, settings, pings and end. What happens on its
 * streams is in streams.ts and sender.ts. It knows nothing of gRPC.
 */
import type { Duplex } from 'node:stream';
import { limits } from '../../base/limits.ts';
import type { Clock } from '../../host/host.ts';
import {
  Flag,
  FrameType,
  Setting,
  connectionWindowBytes,
  defaultWindowBytes,
  headerListBytesMax,
  preface,
  streamIdMax,
  streamWindowBytes,
} from './constants.ts';
import { ConnectionError, ErrorCode, frameSizeError, protocolError } from './errors.ts';
import { checkPriority, readSettings, uint32, writeSettings } from './frame-payloads.ts';
import { FrameReader } from './frame-reader.ts';
import { FrameWriter, flushSoon } from './frame-writer.ts';
import { Guard } from './guard.ts';
import { Sender } from './sender.ts';
import { Streams, type StreamsOptions } from './streams.ts';

export interface ConnectionOptions {
  readonly concurrentStreamsMax: number;
  readonly clock: Pick<Clock, 'monotonicMs' | 'after' | 'soon'>;
  /** After so many frames, or `limits.frames_ms` of work on them, other connections have their turn. */
  readonly framesPerTurn: number;
  readonly onRequest: StreamsOptions['onRequest'];
  /**
   * Called once. `error`: why the connection ended, if the client broke the protocol or the socket failed.
   */
  readonly onClose: (error: Error | null) => void;
  /**
   * Clients that ping more often without cause are disconnected; 0: never. As grpc-go's
   * EnforcementPolicy.MinTime.
   */
  readonly pingMinMs: number;
  /** Counts the queued responses of all connections. */
  readonly memory?: { addUnsent(bytes: number): void };
}

const empty = Buffer.alloc(0);

export class Http2Connection {
  readonly socket: Duplex;
  readonly #options: ConnectionOptions;
  readonly #writer: FrameWriter;
  readonly #guard: Guard;
  readonly #sender: Sender;
  readonly #streams: Streams;
  readonly #reader = new FrameReader((type, flags, id, payload) => this.#frame(type, flags, id, payload));
  /** What is missing of the client's preface. */
  #prefaceLeft: Buffer = preface;
  /** The client's first frame, SETTINGS, has arrived. */
  #settled = false;
  #draining = false;
  #ended = false;
  /** Frames since the connection last let others go first, and the time that they took. */
  #frames = 0;
  #busyMs = 0;
  #isPaused = false;
  /** What to call when a ping is answered, by its payload. */
  readonly #pings = new Map<string, () => void>();
  #pingCount = 0;

  constructor(socket: Duplex, options: ConnectionOptions) {
    this.socket = socket;
    this.#options = options;
    const { clock } = options;
    const openMax = Math.min(options.concurrentStreamsMax, limits.connection_streams);
    this.#writer = new FrameWriter(socket, flushSoon, (delayMs, fn) => clock.after(delayMs, fn));
    this.#guard = new Guard(() => clock.monotonicMs(), options.pingMinMs);
    this.#sender = new Sender(this.#writer, this.#guard, options.memory);
    this.#streams = new Streams(this.#writer, this.#sender, this.#guard, {
      openMax,
      onRequest: options.onRequest,
      onDrained: () => this.#close(),
    });
    const settings = writeSettings([
      [Setting.MAX_CONCURRENT_STREAMS, openMax],
      [Setting.INITIAL_WINDOW_SIZE, streamWindowBytes],
      [Setting.MAX_HEADER_LIST_SIZE, headerListBytesMax],
    ]);
    this.#writer.frame(FrameType.SETTINGS, 0, 0, settings);
    this.#writer.frame(FrameType.WINDOW_UPDATE, 0, 0, uint32(connectionWindowBytes - defaultWindowBytes));
    socket.on('data', (chunk: Buffer) => this.#data(chunk));
    socket.on('drain', () => this.#sender.socketDrained());
    socket.on('error', (error: Error) => this.#end(error));
    socket.on('close', () => this.#end(null));
    // A client that closes its side does not wait for responses.
    socket.on('end', () => {
      this.#end(null);
      socket.end();
    });
  }

  /** The client has sent its preface and its settings. */
  get settled(): boolean {
    return this.#settled;
  }

  /** Open streams. */
  get streams(): number {
    return this.#streams.size;
  }

  get ended(): boolean {
    return this.#ended;
  }

  /** Accepts no new streams (GOAWAY), and closes the connection once the open ones have ended. */
  drain(): void {
    if (this.#draining || this.#ended) return;
    this.#draining = true;
    this.#goAway(ErrorCode.NO_ERROR);
    if (this.#streams.size === 0) this.#close();
  }

  /**
   * As `drain`, without losing requests that are on their way: a first GOAWAY only announces the end (RFC
   * 9113, 6.8), and new streams are accepted until the client has received it.
   * @param reason for the client's log
   */
  retire(reason: string): void {
    if (this.#draining || this.#ended) return;
    this.#goAway(ErrorCode.NO_ERROR, reason, streamIdMax);
    this.ping(() => this.drain());
  }

  destroy(): void {
    this.#writer.flush();
    this.socket.destroy();
    this.#end(null);
  }

  /** Calls `onAck` when the client has answered. */
  ping(onAck: () => void): void {
    const payload = Buffer.alloc(8);
    payload.writeUInt32BE(++this.#pingCount % 0xffffffff, 4);
    this.#pings.set(payload.toString('latin1'), onAck);
    this.#writer.frame(FrameType.PING, 0, 0, payload);
  }

  #data(chunk: Buffer): void {
    if (this.#ended) return;
    try {
      this.#reader.append(this.#prefaceLeft.length > 0 ? this.#afterPreface(chunk) : chunk);
    } catch (error) {
      return this.#fail(error);
    }
    if (!this.#isPaused) this.#readFrames();
  }

  #readFrames(): void {
    const { clock, framesPerTurn } = this.#options;
    const startMs = clock.monotonicMs() - this.#busyMs;
    try {
      while (!this.#ended && !this.socket.destroyed && this.#reader.next()) {
        this.#busyMs = clock.monotonicMs() - startMs;
        if (++this.#frames >= framesPerTurn || this.#busyMs >= limits.frames_ms) return this.#pause();
      }
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Continues in the next turn. Meanwhile further input stays with the operating system. */
  #pause(): void {
    this.#isPaused = true;
    this.socket.pause();
    this.#options.clock.soon(() => {
      this.#isPaused = false;
      this.#frames = this.#busyMs = 0;
      this.#readFrames();
      if (!this.#isPaused) this.socket.resume();
    });
  }

  #fail(error: unknown): void {
    if (!(error instanceof ConnectionError)) throw error;
    this.#goAway(error.code, error.message);
    this.#writer.flush();
    this.#end(error);
    // Only this side is closed, and further data is read and dropped: if the socket were closed with unread
    // data, the kernel would discard the GOAWAY.
    this.socket.end();
  }

  #afterPreface(chunk: Buffer): Buffer {
    const length = Math.min(chunk.length, this.#prefaceLeft.length);
    if (!chunk.subarray(0, length).equals(this.#prefaceLeft.subarray(0, length)))
      throw protocolError('no HTTP/2 preface');
    this.#prefaceLeft = this.#prefaceLeft.subarray(length);
    return chunk.subarray(length);
  }

  #frame(type: number, flags: number, id: number, payload: Buffer): void {
    const streams = this.#streams;
    const { partialBlock } = streams;
    if (partialBlock !== null && (type !== FrameType.CONTINUATION || id !== partialBlock.streamId))
      throw protocolError('a header block was interrupted');
    if (!this.#settled) {
      if (type !== FrameType.SETTINGS || (flags & Flag.ACK) !== 0)
        throw protocolError('the first frame is not SETTINGS');
      this.#settled = true;
    }
    if (type === FrameType.DATA) streams.dataFrame(flags, id, payload);
    else if (type === FrameType.HEADERS) streams.headersFrame(flags, id, payload);
    else if (type === FrameType.CONTINUATION) streams.continuationFrame(flags, payload);
    else if (type === FrameType.WINDOW_UPDATE) streams.windowUpdateFrame(id, payload);
    else if (type === FrameType.RST_STREAM) streams.resetFrame(id, payload);
    else if (type === FrameType.SETTINGS) this.#settingsFrame(flags, id, payload);
    else if (type === FrameType.PING) this.#pingFrame(flags, id, payload);
    else if (type === FrameType.PUSH_PROMISE) throw protocolError('PUSH_PROMISE from a client');
    else if (type === FrameType.PRIORITY) checkPriority(id, payload);
    else if (type === FrameType.GOAWAY && id !== 0) throw protocolError('GOAWAY on a stream');
    // Unknown frames are ignored, and so is GOAWAY: the client closes the connection itself.
  }

  #settingsFrame(flags: number, id: number, payload: Buffer): void {
    if (id !== 0) throw protocolError('SETTINGS on a stream');
    if (flags & Flag.ACK) {
      if (payload.length !== 0) throw frameSizeError('SETTINGS with ACK and a payload');
      return;
    }
    this.#guard.settings(this.#streams.size);
    const settings = readSettings(payload, this.#sender);
    this.#writer.checkUnsent();
    this.#writer.frame(FrameType.SETTINGS, Flag.ACK, 0, empty);
    this.#streams.applySettings(settings);
  }

  #pingFrame(flags: number, id: number, payload: Buffer): void {
    if (id !== 0) throw protocolError('PING on a stream');
    if (payload.length !== 8) throw frameSizeError('PING of the wrong size');
    if ((flags & Flag.ACK) === 0) {
      this.#writer.checkUnsent();
      this.#writer.lazyFrame(FrameType.PING, Flag.ACK, 0, payload);
      this.#guard.ping(this.#streams.size);
      return;
    }
    const key = payload.toString('latin1');
    const onAck = this.#pings.get(key);
    this.#pings.delete(key);
    onAck?.();
  }

  #goAway(code: ErrorCode, reason = '', lastStreamId = this.#streams.stopAccepting()): void {
    const payload = Buffer.concat([uint32(lastStreamId), uint32(code), Buffer.from(reason)]);
    this.#writer.frame(FrameType.GOAWAY, 0, 0, payload);
  }

  /** Closes the connection once everything is written. */
  #close(): void {
    this.#writer.flush();
    this.socket.end();
  }

  #end(error: Error | null): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#streams.closeAll();
    this.#options.onClose(error);
  }
}
