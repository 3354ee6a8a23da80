/**
 * A minimal gRPC client with a single HTTP/2 connection. It needs almost no CPU time, because that of a
 * client library (a third of a core for 1,000 puts a second) would be measured as lag. It only supports small
 * requests, sends headers without compression, and does not decode those of responses.
 */
import { connect, type Socket } from 'node:net';
import { connect as connectWithTls, type SecureContextOptions } from 'node:tls';

const PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
export const Type = {
  data: 0,
  headers: 1,
  reset: 3,
  settings: 4,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
} as const;
export const Flag = { endStream: 1, ack: 1, endHeaders: 4 } as const;
export const FRAME_HEADER_BYTES = 9;
/** The position of the stream's number in a frame. */
export const STREAM_OFFSET = 5;
export const MESSAGE_HEADER_BYTES = 5;
const INITIAL_WINDOW = 65_535;
/** The flow control window of the server. No single stream uses it up, but many lists on one connection do. */
const WINDOW = 2 ** 31 - 1;
const REFILL_BYTES = 2 ** 24;

export function frame(type: number, flags: number, stream: number, payload: Uint8Array): Buffer {
  const head = Buffer.alloc(FRAME_HEADER_BYTES);
  head.writeUIntBE(payload.length, 0, 3);
  head[3] = type;
  head[4] = flags;
  head.writeUInt32BE(stream, STREAM_OFFSET);
  return Buffer.concat([head, payload]);
}

export function message(bytes: Uint8Array): Buffer {
  const head = Buffer.alloc(MESSAGE_HEADER_BYTES);
  head.writeUInt32BE(bytes.length, 1);
  return Buffer.concat([head, bytes]);
}

/** HPACK (RFC 7541) with the static table only. */
export function headers(path: string, authority: string): Buffer {
  const text = (value: string): Buffer => Buffer.concat([Buffer.from([value.length]), Buffer.from(value)]);
  return Buffer.concat([
    Buffer.from([0x83, 0x86]), // POST, http
    Buffer.from([0x04]),
    text(path),
    Buffer.from([0x01]),
    text(authority),
    Buffer.from([0x0f, 0x10]),
    text('application/grpc'),
    Buffer.from([0x00]),
    text('te'),
    text('trailers'),
  ]);
}

const setting = (id: number, value: number): Buffer => {
  const bytes = Buffer.alloc(6);
  bytes.writeUInt16BE(id, 0);
  bytes.writeUInt32BE(value, 2);
  return bytes;
};
const uint32 = (value: number): Buffer => {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value, 0);
  return bytes;
};

/**
 * An HTTP/2 connection. Any error is thrown as an uncaught exception, because the measurement is then
 * invalid.
 */
export class Connection {
  readonly authority: string;
  /** Called when the server has ended a stream. */
  onEnd: (stream: number) => void = () => {};
  readonly #socket: Socket;
  readonly #onData: (stream: number, payload: Buffer) => void;
  #rest: Buffer = Buffer.alloc(0);
  /**
   * The bytes of DATA that the server still accepts, for all streams together. A put is much smaller than the
   * window of its own stream.
   */
  #window = INITIAL_WINDOW;
  #waiting: { readonly bytes: Buffer; readonly data: number }[] = [];
  #nextStream = 1;
  #bytesSinceRefill = 0;

  private constructor(socket: Socket, authority: string, onData: (stream: number, payload: Buffer) => void) {
    this.#socket = socket;
    this.authority = authority;
    this.#onData = onData;
    socket.setNoDelay(true);
    socket.on('data', (chunk: Buffer) => this.#received(chunk));
    socket.on('error', (error) => {
      throw error;
    });
    socket.write(
      Buffer.concat([
        Buffer.from(PREFACE),
        frame(Type.settings, 0, 0, setting(4, WINDOW)),
        frame(Type.windowUpdate, 0, 0, uint32(WINDOW - INITIAL_WINDOW)),
      ]),
    );
  }

  /** @param onData called with the payload and the stream of each DATA frame */
  static open(
    endpoint: string,
    onData: (stream: number, payload: Buffer) => void,
    tls?: SecureContextOptions,
  ): Promise<Connection> {
    const { hostname, port, host } = new URL(endpoint);
    return new Promise((resolve, reject) => {
      const connected = (): void => resolve(new Connection(socket, host, onData));
      const socket =
        tls === undefined
          ? connect(Number(port), hostname, connected)
          : connectWithTls(Number(port), hostname, { ...tls, ALPNProtocols: ['h2'] }, connected);
      socket.once('error', reject);
    });
  }

  /** Returns the number of a new stream. */
  newStream(): number {
    const stream = this.#nextStream;
    this.#nextStream += 2;
    return stream;
  }

  /** Sends the frames of a stream, which contain `data` bytes of DATA. */
  send(bytes: Buffer, data: number): void {
    if (this.#waiting.length > 0 || this.#window < data) {
      this.#waiting.push({ bytes, data });
      return;
    }
    this.#window -= data;
    // Requests of one turn share a packet, as they do with gRPC for Go.
    if (this.#socket.writableCorked === 0) {
      this.#socket.cork();
      process.nextTick(() => this.#socket.uncork());
    }
    this.#socket.write(bytes);
  }

  close(): void {
    this.#socket.destroy();
  }

  #received(chunk: Buffer): void {
    let rest = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    while (rest.length >= FRAME_HEADER_BYTES) {
      const end = FRAME_HEADER_BYTES + rest.readUIntBE(0, 3);
      if (rest.length < end) break;
      this.#frame(rest[3]!, rest[4]!, rest.readUInt32BE(5), rest.subarray(FRAME_HEADER_BYTES, end));
      rest = rest.subarray(end);
    }
    this.#rest = rest;
  }

  #frame(type: number, flags: number, stream: number, payload: Buffer): void {
    switch (type) {
      case Type.data:
        this.#refill(payload.length);
        return this.#onData(stream, payload);
      case Type.headers:
        if (flags & Flag.endStream) this.onEnd(stream);
        return;
      case Type.reset:
        return this.onEnd(stream);
      case Type.settings:
        if ((flags & Flag.ack) === 0) this.#socket.write(frame(Type.settings, Flag.ack, 0, Buffer.alloc(0)));
        return;
      case Type.ping:
        if ((flags & Flag.ack) === 0) this.#socket.write(frame(Type.ping, Flag.ack, 0, payload));
        return;
      case Type.windowUpdate:
        if (stream === 0) this.#extendWindow(payload.readUInt32BE(0));
        return;
      case Type.goAway:
        throw new Error(`the server closed the connection with code ${payload.readUInt32BE(4)}`);
    }
  }

  #refill(receivedBytes: number): void {
    this.#bytesSinceRefill += receivedBytes;
    if (this.#bytesSinceRefill < REFILL_BYTES) return;
    this.#socket.write(frame(Type.windowUpdate, 0, 0, uint32(this.#bytesSinceRefill)));
    this.#bytesSinceRefill = 0;
  }

  #extendWindow(bytes: number): void {
    this.#window += bytes;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const { bytes: held, data } of waiting) this.send(held, data);
  }
}
