/** Defines methods whose messages use the generated codecs: all except those of KV. */
import { BinaryReader } from '@bufbuild/protobuf/wire';
import { EtcdError, errTimeout } from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';
import type { OnCollected } from '../../kv/txn/types.ts';
import { errMalformed, errTooManyFields, errUnknownField } from '../codec/request-reader.ts';
import { type GrpcFrame, frameOf } from '../codec/grpc-frame.ts';
import { COLLECTED_KEY_BYTES } from '../codec/long-responses.ts';
import type { DeepPartial } from '../generated/etcdserverpb/rpc.ts';
import type { RpcCall, Method, Receiver, StreamCall } from '../grpc/types.ts';

/** The part of a generated codec that is used. */
export interface MessageCodec<T> {
  encode(message: T): { finish(): Uint8Array };
  decode(bytes: Uint8Array): T;
}

/** Handlers return only the fields that are not zero. */
export interface ResponseCodec<T> extends MessageCodec<T> {
  fromPartial(fields: DeepPartial<T>): T;
}

/** Generated codecs also take a reader. */
export interface RequestCodec<T> {
  readonly decode: (input: BinaryReader | Uint8Array) => T;
}

export function encodeFrame<T>(codec: MessageCodec<T>, message: T): GrpcFrame {
  return frameOf(codec.encode(message).finish());
}

/** Decodes a request, which may have unknown fields. @throws EtcdError if it is malformed */
export function parseRequest<T>(codec: RequestCodec<T>, bytes: Uint8Array): T {
  try {
    return codec.decode(bytes.length > limits.other_request_fields ? countingReader(bytes) : bytes);
  } catch (error) {
    throw error instanceof EtcdError ? error : errMalformed();
  }
}

function countingReader(bytes: Uint8Array): BinaryReader {
  const reader = new BinaryReader(bytes);
  // They are called for the tag of each field, for its length, and for each item of a packed list of enums.
  let left = 2 * limits.other_request_fields;
  for (const name of ['uint32', 'int32'] as const) {
    const read = reader[name].bind(reader);
    reader[name] = () => {
      if (--left < 0) throw errTooManyFields();
      return read();
    };
  }
  return reader;
}

/** Decodes a request. Throws if it has unknown fields. @param name of the message, for the error */
export function decodeRequest<T>(codec: RequestCodec<T>, name: string, bytes: Uint8Array): T {
  const message = parseRequest(codec, bytes);
  refuseUnknown(name, message);
  return message;
}

function refuseUnknown(name: string, value: unknown): void {
  if (value === null || typeof value !== 'object' || Buffer.isBuffer(value)) return;
  for (const [field, inner] of Object.entries(value)) {
    if (field !== '_unknownFields') refuseUnknown(`${name}.${field}`, inner);
    else for (const tag of Object.keys(inner as object)) throw errUnknownField(name, Number(tag) >>> 3);
  }
}

/** An int64 as a number, clamped to ±(2^53 − 1). */
export function toSafeInteger(value: bigint): number {
  if (value > BigInt(Number.MAX_SAFE_INTEGER)) return Number.MAX_SAFE_INTEGER;
  return value < BigInt(Number.MIN_SAFE_INTEGER) ? Number.MIN_SAFE_INTEGER : Number(value);
}

export function unary<Q, A>(
  service: string,
  name: string,
  request: RequestCodec<Q>,
  response: ResponseCodec<A>,
  handle: (request: Q, call: RpcCall, bytes: Buffer) => NoInfer<DeepPartial<A> | Promise<DeepPartial<A>>>,
): Method {
  const encode = (fields: DeepPartial<A>): GrpcFrame => encodeFrame(response, response.fromPartial(fields));
  return {
    service,
    name,
    type: 'unary',
    handle: (bytes, call) => {
      const result = handle(decodeRequest(request, `${name} request`, bytes), call, bytes);
      return result instanceof Promise ? result.then(encode) : encode(result);
    },
  };
}

export function serverStream<Q>(
  service: string,
  name: string,
  request: RequestCodec<Q>,
  handle: (request: Q, call: StreamCall) => void | Promise<void>,
): Method {
  return {
    service,
    name,
    type: 'server_stream',
    handle: (bytes, call) => handle(decodeRequest(request, `${name} request`, bytes), call),
  };
}

export function bidiStream<Q>(
  service: string,
  name: string,
  request: RequestCodec<Q>,
  open: (call: StreamCall) => Receiver<Q>,
): Method {
  return {
    service,
    name,
    type: 'bidi_stream',
    handle: (call): Receiver => {
      const receiver = open(call);
      return {
        message: (bytes) => receiver.message(decodeRequest(request, `${name} request`, bytes)),
        end: () => receiver.end(),
        prepareMove: () => receiver.prepareMove?.() ?? false,
      };
    },
  };
}

/** Resolves when the client has taken what was sent, or is gone. */
export const drained = (call: StreamCall): Promise<void> => new Promise((resolve) => call.onDrain(resolve));

/** For a read in time slices: counts its keys, and ends it if its client is gone or must be refused. */
export const collecting =
  (call: RpcCall, hold = (bytes: number) => call.hold(bytes)): OnCollected =>
  (keys) => {
    if (call.ended) throw errTimeout();
    call.memory.admit();
    hold(keys * COLLECTED_KEY_BYTES);
  };
