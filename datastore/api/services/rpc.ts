/** Defines methods whose messages use the generated codecs: all except those of KV and Watch. */
import { BinaryReader } from '@bufbuild/protobuf/wire';
import { EtcdError } from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';
import { errMalformed, errTooManyFields, errUnknownField } from '../codec/request-reader.ts';
import { type GrpcFrame, frameOf } from '../codec/grpc-frame.ts';
import type { RpcCall, Method, Receiver, StreamCall } from '../grpc/types.ts';

/** The part of a generated codec that is used. */
export interface MessageCodec<T> {
  encode(message: T): { finish(): Uint8Array };
  decode(bytes: Uint8Array): T;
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
  const uint32 = reader.uint32.bind(reader);
  // It is called for the tag of each field, and for its length.
  let left = 2 * limits.other_request_fields;
  reader.uint32 = () => {
    if (--left < 0) throw errTooManyFields();
    return uint32();
  };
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
  response: MessageCodec<A>,
  handle: (request: Q, call: RpcCall) => A | Promise<A>,
): Method {
  return {
    service,
    name,
    type: 'unary',
    handle: (bytes, call) => {
      const result = handle(decodeRequest(request, `${name} request`, bytes), call);
      return result instanceof Promise
        ? result.then((message) => encodeFrame(response, message))
        : encodeFrame(response, result);
    },
  };
}

export function serverStream<Q>(
  service: string,
  name: string,
  request: RequestCodec<Q>,
  handle: (request: Q, call: StreamCall) => void,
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
  open: (call: StreamCall) => { message(request: Q): void; end(): void },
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
      };
    },
  };
}
