/** An HTTP/2 connection for tests: the server's side, and a client that sends and records single frames. */
import { EventEmitter } from 'node:events';
import net from 'node:net';
import { limits } from '../../base/limits.ts';
import { nodeClock } from '../../host/node-clock.ts';
import { Http2Connection } from '../http2/connection.ts';
import { Flag, FrameType, preface } from '../http2/constants.ts';
import { FrameReader } from '../http2/frame-reader.ts';
import { type Headers, encodeHeaders } from '../http2/hpack.ts';
import type { Http2Stream } from '../http2/stream.ts';
import { frameBytes } from './frames.ts';
import { until } from './harness.ts';

/** What `closeConnections` runs. */
export const closers: (() => void)[] = [];

/** Closes all connections that were started. For `afterEach`. */
export const closeConnections = (): void => closers.splice(0).forEach((close) => close());

/** A request as the server has received it. */
interface ReceivedRequest {
  readonly stream: Http2Stream;
  readonly headers: Headers;
  readonly body: Buffer[];
  ended: boolean;
  closed: boolean;
}

interface RecordedFrame {
  readonly type: number;
  readonly flags: number;
  readonly stream: number;
  readonly payload: Buffer;
}

export class ConnectionHarness extends EventEmitter {
  readonly requests: ReceivedRequest[] = [];
  /** What the client has received. */
  readonly frames: RecordedFrame[] = [];
  connection!: Http2Connection;
  /** What `onClose` was called with; undefined before. */
  closeError: Error | null | undefined;
  nowMs = 0;
  client!: net.Socket;

  static async start(
    serve: (request: ReceivedRequest) => void = () => {},
    concurrentStreamsMax = 100,
    pingMinMs = 0,
  ): Promise<ConnectionHarness> {
    const h = new ConnectionHarness();
    const server = net.createServer((socket) => {
      h.connection = new Http2Connection(socket, {
        concurrentStreamsMax,
        pingMinMs,
        clock: { ...nodeClock, monotonicMs: () => h.nowMs },
        framesPerTurn: limits.frames_per_turn,
        onClose: (error) => void (h.closeError = error),
        onRequest: (stream, headers) => {
          const request: ReceivedRequest = { stream, headers, body: [], ended: false, closed: false };
          h.requests.push(request);
          serve(request);
          return {
            data: (chunk) => void request.body.push(Buffer.from(chunk)),
            halfClosed: () => void (request.ended = true),
            closed: () => void (request.closed = true),
          };
        },
      });
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const { port } = server.address() as net.AddressInfo;
    const reader = new FrameReader(
      (type, flags, stream, payload) =>
        void h.frames.push({ type, flags, stream, payload: Buffer.from(payload) }),
    );
    h.client = net.connect(port, '127.0.0.1');
    h.client.on('data', (chunk) => reader.push(chunk));
    h.client.on('error', () => {});
    h.client.on('close', () => h.emit('close'));
    closers.push(() => {
      h.client.destroy();
      h.connection?.destroy();
      server.close();
    });
    h.client.write(preface);
    h.send(FrameType.SETTINGS, 0, 0);
    await until(() => h.connection !== undefined);
    return h;
  }

  send(type: number, flags: number, stream: number, payload: Buffer = Buffer.alloc(0)): void {
    this.client.write(frameBytes(type, flags, stream, payload));
  }

  /** Sends the headers of a request. Its path is the id of the stream. */
  request(stream: number, end = true, more: readonly [string, string][] = []): void {
    this.send(
      FrameType.HEADERS,
      end ? Flag.END_HEADERS | Flag.END_STREAM : Flag.END_HEADERS,
      stream,
      encodeHeaders([[':method', 'POST'], [':scheme', 'http'], [':path', `/${stream}`], ...more]),
    );
  }

  /** The received frames of a type. */
  framesOf(type: number, stream?: number): RecordedFrame[] {
    return this.frames.filter(
      (frame) => frame.type === type && (stream === undefined || frame.stream === stream),
    );
  }

  /** How much DATA the client has received. */
  dataBytes(stream?: number): number {
    return this.framesOf(FrameType.DATA, stream).reduce((sum, { payload }) => sum + payload.length, 0);
  }

  /** Waits for the end of the connection and returns the error code of the last GOAWAY. */
  async goAwayCode(): Promise<number> {
    if (!this.client.destroyed) await new Promise((resolve) => this.once('close', resolve));
    return this.framesOf(FrameType.GOAWAY).at(-1)!.payload.readUInt32BE(4);
  }
}

export const okHeaders = encodeHeaders([[':status', '200']]);
export const okTrailers = encodeHeaders([['grpc-status', '0']]);

/** Responds with headers, `body` and trailers. */
export const respond =
  (body: Buffer) =>
  ({ stream }: ReceivedRequest): void => {
    stream.headers(okHeaders, false);
    stream.data(body);
    stream.finish(okTrailers);
  };
