/** Sends input to a replica, and returns as text what comes back. */
import { connect, type Socket } from 'node:net';
import { frameOf } from '../../../datastore/api/codec/grpc-frame.ts';
import { Flag, FrameType, preface } from '../../../datastore/api/http2/constants.ts';
import { ErrorCode } from '../../../datastore/api/http2/errors.ts';
import { uint32 } from '../../../datastore/api/http2/frame-payloads.ts';
import { FrameReader } from '../../../datastore/api/http2/frame-reader.ts';
import { frameBytes, setting } from '../../../datastore/api/testing/frames.ts';
import { fetch } from '../../support/fetch.ts';
import { dataFrames, grpcHeaders } from '../attacks/raw-connection.ts';

const CLOSED = 'connection closed';
const errorName = (code: number): string => Object.entries(ErrorCode).find(([, each]) => each === code)![0];

export const open = (stream: number, method: string): Buffer =>
  frameBytes(FrameType.HEADERS, Flag.END_HEADERS, stream, grpcHeaders(method));

export const request = (stream: number, method: string, message: Uint8Array): Buffer =>
  Buffer.concat([open(stream, method), ...dataFrames(stream, frameOf(message), true)]);

export const onStreams = (count: number, frames: (stream: number) => Buffer): Buffer =>
  Buffer.concat(Array.from({ length: count }, (_, i) => frames(2 * i + 1)));

export class Client implements Disposable {
  /** All that has arrived. Of HTTP/2 frames: their payloads, and the names of error codes. */
  received = '';
  readonly #endpoint: string;
  readonly #sockets: Socket[] = [];

  constructor(endpoint: string) {
    this.#endpoint = endpoint;
  }

  /** A request to the JSON gateway that must succeed. */
  async must(path: string, body: object = {}): Promise<string> {
    const response = await this.#post(path, body);
    const text = await response.text();
    if (!response.ok) throw new Error(`${path} has failed: ${text}`);
    return text;
  }

  async json(path: string, body: object): Promise<void> {
    const text = await (await this.#post(path, body)).text();
    this.received += text;
  }

  tcp(bytes: Buffer | string, otherPort?: number): Socket {
    const { hostname, port } = new URL(this.#endpoint);
    const socket = connect(otherPort ?? Number(port), hostname).on('error', () => {});
    this.#sockets.push(socket.on('close', () => (this.received += CLOSED)).resume());
    socket.write(bytes);
    return socket;
  }

  /** @param windowBytes how much the replica may send on each stream */
  http2(frames: Buffer, windowBytes = 2 ** 30): Socket {
    const settings = frameBytes(FrameType.SETTINGS, 0, 0, setting(4, windowBytes));
    const window = frameBytes(FrameType.WINDOW_UPDATE, 0, 0, uint32(2 ** 30));
    const reader = new FrameReader((type, _flags, _stream, payload) => {
      if (type === FrameType.GOAWAY) this.received += errorName(payload.readUInt32BE(4));
      if (type === FrameType.RST_STREAM) this.received += errorName(payload.readUInt32BE(0));
      this.received += payload.toString('latin1', 0, 300);
    });
    const socket = this.tcp(Buffer.concat([preface, settings, window, frames]));
    return socket.on('data', (chunk: Buffer) => reader.push(chunk));
  }

  [Symbol.dispose](): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  #post(path: string, body: object): ReturnType<typeof fetch> {
    return fetch(`${this.#endpoint}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
  }
}
