/**
 * A minimal gRPC client with a single HTTP/2 connection. It needs almost no CPU time, because that of a
 * client library (a third of a core for 1,000 puts a second) would be measured as lag. It only supports small
 * requests, sends headers without compression, and ignores everything in responses but DATA frames.
 */
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import * as pb from '../../datastore/api/generated/etcdserverpb/rpc.ts';

const PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
const Type = { data: 0, headers: 1, settings: 4, ping: 6, goAway: 7, windowUpdate: 8 } as const;
const Flag = { endStream: 1, ack: 1, endHeaders: 4 } as const;
const FRAME_HEADER_BYTES = 9;
/** The position of the stream's number in a frame. */
const STREAM_OFFSET = 5;
const MESSAGE_HEADER_BYTES = 5;
const INITIAL_WINDOW = 65_535;
/** The flow control window of the server. It is so large that it is never used up. */
const WINDOW = 2 ** 31 - 1;

function frame(type: number, flags: number, stream: number, payload: Uint8Array): Buffer {
  const head = Buffer.alloc(FRAME_HEADER_BYTES);
  head.writeUIntBE(payload.length, 0, 3);
  head[3] = type;
  head[4] = flags;
  head.writeUInt32BE(stream, STREAM_OFFSET);
  return Buffer.concat([head, payload]);
}

function message(bytes: Uint8Array): Buffer {
  const head = Buffer.alloc(MESSAGE_HEADER_BYTES);
  head.writeUInt32BE(bytes.length, 1);
  return Buffer.concat([head, bytes]);
}

/** HPACK (RFC 7541) with the static table only. */
function headers(path: string, authority: string): Buffer {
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
class Connection {
  readonly authority: string;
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
  static open(endpoint: string, onData: (stream: number, payload: Buffer) => void): Promise<Connection> {
    const { hostname, port, host } = new URL(endpoint);
    return new Promise((resolve, reject) => {
      const socket = connect(Number(port), hostname, () => resolve(new Connection(socket, host, onData)));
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
        return this.#onData(stream, payload);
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

  #extendWindow(bytes: number): void {
    this.#window += bytes;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const { bytes: held, data } of waiting) this.send(held, data);
  }
}

/** Sends puts with keys of equal length, and values that start with a given text. */
export class Puts {
  readonly #connection: Connection;
  readonly #head: Buffer;
  readonly #valueBytes: number;

  private constructor(connection: Connection, valueBytes: number) {
    this.#connection = connection;
    this.#valueBytes = valueBytes;
    this.#head = headers('/etcdserverpb.KV/Put', connection.authority);
  }

  /** @param answered called for each successful put. A refused one has only headers */
  static async open(endpoint: string, valueBytes: number, answered: () => void): Promise<Puts> {
    return new Puts(await Connection.open(endpoint, answered), valueBytes);
  }

  put(key: string, text: string): void {
    const stream = this.#connection.newStream();
    const put = pb.PutRequest.encode(
      pb.PutRequest.fromPartial({ key: Buffer.from(key), value: Buffer.from(text.padEnd(this.#valueBytes)) }),
    ).finish();
    const data = message(put);
    this.#connection.send(
      Buffer.concat([
        frame(Type.headers, Flag.endHeaders, stream, this.#head),
        frame(Type.data, Flag.endStream, stream, data),
      ]),
      data.length,
    );
  }

  close(): void {
    this.#connection.close();
  }
}

/** A refused call has no DATA frame, so it shows only as one that is not answered. */
const CALL_TIMEOUT_MS = 60_000;

/** Opens a connection for single calls. A request and a response must each fit into one frame. */
export async function openCalls(endpoint: string) {
  const open = new Map<number, (response: Buffer) => void>();
  const connection = await Connection.open(endpoint, (stream, payload) =>
    open.get(stream)?.(payload.subarray(MESSAGE_HEADER_BYTES)),
  );
  const call = (path: string, request: Uint8Array): Promise<Buffer> =>
    new Promise((resolve, reject) => {
      const stream = connection.newStream();
      const fail = (): void => reject(new Error(`${endpoint}${path} was refused or not answered`));
      const timer = setTimeout(fail, CALL_TIMEOUT_MS);
      open.set(stream, (response) => {
        clearTimeout(timer);
        open.delete(stream);
        resolve(response);
      });
      const data = message(request);
      const head = frame(Type.headers, Flag.endHeaders, stream, headers(path, connection.authority));
      connection.send(Buffer.concat([head, frame(Type.data, Flag.endStream, stream, data)]), data.length);
    });
  return { call, close: () => connection.close() };
}
export type Calls = Awaited<ReturnType<typeof openCalls>>;

/**
 * Sends each of `requests`, and again whenever it has been answered. A response must fit into one frame. A
 * request that fails is neither counted nor repeated.
 */
export async function repeatCalls(
  endpoint: string,
  path: string,
  requests: readonly Uint8Array[],
  answered: (latencyMs: number) => void,
): Promise<{ close(): void }> {
  const open = new Map<number, { readonly frames: Buffer; readonly sentAtMs: number }>();
  const connection = await Connection.open(endpoint, (stream) => {
    const call = open.get(stream);
    if (call === undefined) return;
    open.delete(stream);
    answered(performance.now() - call.sentAtMs);
    if (due.push(call.frames) === 1) queueMicrotask(sendDue);
  });
  const head = frame(Type.headers, Flag.endHeaders, 0, headers(path, connection.authority));
  const due: Buffer[] = requests.map((request) =>
    Buffer.concat([head, frame(Type.data, Flag.endStream, 0, message(request))]),
  );
  const sendDue = (): void => {
    const sentAtMs = performance.now();
    let data = 0;
    for (const frames of due) {
      const stream = connection.newStream();
      frames.writeUInt32BE(stream, STREAM_OFFSET);
      frames.writeUInt32BE(stream, head.length + STREAM_OFFSET);
      open.set(stream, { frames, sentAtMs });
      data += frames.length - head.length - FRAME_HEADER_BYTES;
    }
    connection.send(Buffer.concat(due.splice(0)), data);
  };
  sendDue();
  return connection;
}

/**
 * Watches the keys from `start` to before `end`. Each message of the server is passed to `onMessage`,
 * starting with the confirmation of the watch.
 * @param watchers how many equal watches the stream has
 */
export async function watch(
  endpoint: string,
  start: string,
  end: string,
  onMessage: (message: Buffer) => void,
  watchers = 1,
): Promise<{ close(): void }> {
  let rest: Buffer = Buffer.alloc(0);
  const connection = await Connection.open(endpoint, (_stream, payload) => {
    let bytes = rest.length === 0 ? payload : Buffer.concat([rest, payload]);
    while (bytes.length >= MESSAGE_HEADER_BYTES) {
      const to = MESSAGE_HEADER_BYTES + bytes.readUInt32BE(1);
      if (bytes.length < to) break;
      onMessage(bytes.subarray(MESSAGE_HEADER_BYTES, to));
      bytes = bytes.subarray(to);
    }
    rest = bytes;
  });
  const value = pb.WatchCreateRequest.fromPartial({ key: Buffer.from(start), range_end: Buffer.from(end) });
  const request = message(
    pb.WatchRequest.encode(
      pb.WatchRequest.fromPartial({ request_union: { $case: 'create_request', value } }),
    ).finish(),
  );
  const stream = connection.newStream();
  connection.send(
    Buffer.concat([
      frame(
        Type.headers,
        Flag.endHeaders,
        stream,
        headers('/etcdserverpb.Watch/Watch', connection.authority),
      ),
      ...Array<Buffer>(watchers).fill(frame(Type.data, 0, stream, request)),
    ]),
    watchers * request.length,
  );
  return connection;
}
