/** An HTTP/2 client that sends what no library would, and reads only if it is told to. */
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { frameOf } from '../../../datastore/api/codec/grpc-frame.ts';
import { Flag, FrameType, preface } from '../../../datastore/api/http2/constants.ts';
import { uint32 } from '../../../datastore/api/http2/frame-payloads.ts';
import { encodeHeaders } from '../../../datastore/api/http2/hpack.ts';
import { frameBytes, setting } from '../../../datastore/api/testing/frames.ts';

const INITIAL_WINDOW_SIZE = 4;
const PAYLOAD_BYTES_MAX = 16_384;
/** The server may have stopped reading. */
const WRITE_MS = 5_000;

export const grpcHeaders = (path: string, more: readonly [string, string][] = []): Buffer =>
  encodeHeaders([
    [':method', 'POST'],
    [':scheme', 'http'],
    [':path', `/etcdserverpb.${path}`],
    ['content-type', 'application/grpc'],
    ['te', 'trailers'],
    ...more,
  ]);

export class RawConnection {
  readonly #socket: Socket;
  closed = false;
  receivedBytes = 0;

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.on('error', () => {});
    socket.on('close', () => (this.closed = true));
    socket.on('data', (chunk) => (this.receivedBytes += chunk.length));
  }

  /** Connects, and sends `first`. Resolves also if that fails. */
  static async open(endpoint: string, first: Buffer): Promise<RawConnection> {
    const { hostname, port } = new URL(endpoint);
    const socket = connect(Number(port), hostname);
    const connection = new RawConnection(socket);
    await new Promise<void>((resolve) => {
      socket.once('connect', resolve);
      socket.once('close', () => resolve());
    });
    await connection.write([first]);
    return connection;
  }

  /** @param windowBytes how much the server may send on each stream */
  static http2(endpoint: string, windowBytes: number): Promise<RawConnection> {
    const settings = frameBytes(FrameType.SETTINGS, 0, 0, setting(INITIAL_WINDOW_SIZE, windowBytes));
    const window = frameBytes(FrameType.WINDOW_UPDATE, 0, 0, uint32(0x7fff0000));
    return RawConnection.open(endpoint, Buffer.concat([preface, settings, window]));
  }

  /**
   * Resolves when the operating system has taken the bytes or the connection is closed, or after some time.
   */
  async write(parts: readonly Buffer[]): Promise<void> {
    if (this.closed) return;
    const written = new Promise<void>((resolve) => {
      this.#socket.write(Buffer.concat(parts), () => resolve());
    });
    await Promise.race([written, sleep(WRITE_MS, undefined, { ref: false })]);
  }

  /** Sends a message on a new stream. @param ends whether that is the whole request */
  request(stream: number, path: string, message: Uint8Array, ends = true): Promise<void> {
    return this.write([
      frameBytes(FrameType.HEADERS, Flag.END_HEADERS, stream, grpcHeaders(path)),
      ...dataFrames(stream, frameOf(message), ends),
    ]);
  }

  close(): void {
    this.#socket.destroy();
  }
}

/** A body in DATA frames. */
export function dataFrames(stream: number, body: Buffer, ends: boolean): Buffer[] {
  const frames: Buffer[] = [];
  for (let at = 0; at < body.length; at += PAYLOAD_BYTES_MAX) {
    const last = ends && at + PAYLOAD_BYTES_MAX >= body.length;
    const part = body.subarray(at, at + PAYLOAD_BYTES_MAX);
    frames.push(frameBytes(FrameType.DATA, last ? Flag.END_STREAM : 0, stream, part));
  }
  return frames;
}
