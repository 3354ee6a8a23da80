/** The calls that kube-apiserver makes, on one connection. */
import type { SecureContextOptions } from 'node:tls';
import * as pb from '../../../datastore/api/generated/etcdserverpb/rpc.ts';
import { Connection, Flag, frame, headers, message, MESSAGE_HEADER_BYTES, Type } from '../connection.ts';

const FRAME_BYTES = 16_384;

interface Stream {
  /** What has arrived of the next message. */
  pieces: Buffer[];
  bytes: number;
  readonly received: (message: Buffer) => void;
  readonly ended: () => void;
}

/** The server has answered with an error. */
export class Refused extends Error {}

/** @param prefix ends with a slash */
const endOf = (prefix: string): Buffer => Buffer.from(`${prefix.slice(0, -1)}0`);

export class KubeClient implements Disposable {
  #connection!: Connection;
  readonly #streams = new Map<number, Stream>();
  readonly #headers = new Map<string, Buffer>();

  static async open(endpoint: string, tls?: SecureContextOptions): Promise<KubeClient> {
    const client = new KubeClient();
    client.#connection = await Connection.open(endpoint, (id, data) => client.#received(id, data), tls);
    client.#connection.onEnd = (id) => {
      client.#streams.get(id)?.ended();
      client.#streams.delete(id);
    };
    return client;
  }

  /** Writes a key if it has this revision, and otherwise reads it. @param value null deletes it */
  async swap(name: string, revision: bigint, value: Buffer | null, lease = 0n): Promise<pb.TxnResponse> {
    const key = Buffer.from(name);
    const request = pb.TxnRequest.fromPartial({
      compare: [
        {
          key,
          target: pb.Compare_CompareTarget.MOD,
          target_union: { $case: 'mod_revision', value: revision },
        },
      ],
      success: [
        {
          request:
            value === null
              ? { $case: 'request_delete_range', value: { key } }
              : { $case: 'request_put', value: { key, value, lease } },
        },
      ],
      failure: [{ request: { $case: 'request_range', value: { key } } }],
    });
    return pb.TxnResponse.decode(await this.#call('KV/Txn', pb.TxnRequest.encode(request).finish()));
  }

  async get(key: string, serializable = false): Promise<pb.RangeResponse['kvs'][number] | undefined> {
    return (await this.#range({ key: Buffer.from(key), serializable })).kvs[0];
  }

  /** Reads all keys with a prefix at one revision, in pages. @returns how many there are */
  async list(prefix: string, pageKeys = 500): Promise<number> {
    let [key, revision, count] = [Buffer.from(prefix), 0n, 0];
    for (;;) {
      const { kvs, more, header } = await this.#range({
        key,
        range_end: endOf(prefix),
        limit: BigInt(pageKeys),
        revision,
      });
      count += kvs.length;
      if (!more) return count;
      revision ||= header!.revision;
      key = Buffer.concat([kvs.at(-1)!.key, Buffer.of(0)]);
    }
  }

  async grant(seconds: bigint): Promise<bigint> {
    const request = pb.LeaseGrantRequest.encode({ TTL: seconds, ID: 0n }).finish();
    return pb.LeaseGrantResponse.decode(await this.#call('Lease/LeaseGrant', request)).ID;
  }

  async compact(revision: bigint): Promise<void> {
    await this.#call('KV/Compact', pb.CompactionRequest.encode({ revision, physical: false }).finish());
  }

  /** Resolves when the watch exists. If the server ends it, the process ends: the measurement is invalid. */
  watch(prefix: string, onEvent: (event: pb.WatchResponse['events'][number]) => void): Promise<void> {
    const value = {
      key: Buffer.from(prefix),
      range_end: endOf(prefix),
      prev_kv: true,
      progress_notify: true,
    };
    const request = pb.WatchRequest.fromPartial({ request_union: { $case: 'create_request', value } });
    const ended = (): never => {
      throw new Error(`the server has ended the watch of ${prefix}`);
    };
    return new Promise((resolve) => {
      const received = (bytes: Buffer): void => {
        const { created, canceled, events } = pb.WatchResponse.decode(bytes);
        if (canceled) ended();
        if (created) resolve();
        for (const event of events) onEvent(event);
      };
      this.#begin('Watch/Watch', pb.WatchRequest.encode(request).finish(), 0, { received, ended });
    });
  }

  [Symbol.dispose](): void {
    this.#connection.close();
  }

  async #range(fields: Partial<pb.RangeRequest>): Promise<pb.RangeResponse> {
    const request = pb.RangeRequest.encode(pb.RangeRequest.fromPartial(fields)).finish();
    return pb.RangeResponse.decode(await this.#call('KV/Range', request));
  }

  #call(method: string, request: Uint8Array): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      let response: Buffer | undefined;
      this.#begin(method, request, Flag.endStream, {
        received: (bytes) => (response = bytes),
        ended: () => (response ? resolve(response) : reject(new Refused(`${method} was refused`))),
      });
    });
  }

  #begin(
    method: string,
    request: Uint8Array,
    lastFlags: number,
    handlers: Pick<Stream, 'received' | 'ended'>,
  ): void {
    const connection = this.#connection;
    const id = connection.newStream();
    this.#streams.set(id, { pieces: [], bytes: 0, ...handlers });
    if (!this.#headers.has(method))
      this.#headers.set(method, headers(`/etcdserverpb.${method}`, connection.authority));
    const data = message(request);
    const frames = [frame(Type.headers, Flag.endHeaders, id, this.#headers.get(method)!)];
    for (let at = 0; at < data.length; at += FRAME_BYTES) {
      const flags = at + FRAME_BYTES >= data.length ? lastFlags : 0;
      frames.push(frame(Type.data, flags, id, data.subarray(at, at + FRAME_BYTES)));
    }
    connection.send(Buffer.concat(frames), data.length);
  }

  #received(id: number, data: Buffer): void {
    const stream = this.#streams.get(id)!;
    stream.pieces.push(data);
    stream.bytes += data.length;
    while (stream.bytes >= MESSAGE_HEADER_BYTES) {
      if (stream.pieces[0]!.length < MESSAGE_HEADER_BYTES) stream.pieces = [Buffer.concat(stream.pieces)];
      const end = MESSAGE_HEADER_BYTES + stream.pieces[0]!.readUInt32BE(1);
      if (stream.bytes < end) return;
      const all = stream.pieces.length === 1 ? stream.pieces[0]! : Buffer.concat(stream.pieces);
      stream.bytes -= end;
      stream.pieces = stream.bytes === 0 ? [] : [all.subarray(end)];
      stream.received(all.subarray(MESSAGE_HEADER_BYTES, end));
    }
  }
}
