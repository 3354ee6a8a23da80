/** Simple loads over connection.ts. */
import * as pb from '../../datastore/api/generated/etcdserverpb/rpc.ts';
import {
  Connection,
  Flag,
  frame,
  FRAME_HEADER_BYTES,
  headers,
  message,
  MESSAGE_HEADER_BYTES,
  STREAM_OFFSET,
  Type,
} from './connection.ts';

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
