/** Counts what a client has sent for a call that may stay open for ever. */
import { errClientMemory } from '../base/errors.ts';
import type { RpcCall } from './grpc/types.ts';
import type { Headers } from './http2/hpack.ts';
import type { StreamHandler } from './http2/stream.ts';
import type { ClientMemory } from './memory-budget.ts';

/** Requests and headers up to this size do not count. */
export const SMALL_BYTES = 4_096;
/** What an open call takes besides its request and headers, about. */
export const OPEN_CALL_BYTES = 2_048;
/** So many streams of a connection do not count, which keeps the usual case fast. */
const FREE_STREAMS = 32;
/** What a header field takes besides its name and value (RFC 7541, 4.1). */
export const FIELD_BYTES = 32;
/** A waiting lock or election has its request, and its name in a prefix, a key and the end of a range. */
const REQUEST_COPIES = 4;

/** A copy that shares its memory with nothing else. */
export const copyOf = (bytes: Buffer): Buffer => Buffer.from(new Uint8Array(bytes).buffer);

export function headerBytes(headers: Headers): number {
  let bytes = 0;
  for (const name in headers) bytes += FIELD_BYTES + name.length + (headers[name]?.length ?? 0);
  return bytes;
}

/**
 * Counts a request until its call ends.
 * @returns the bytes to keep. A view of a few bytes would keep the socket's whole chunk
 * @throws errClientMemory
 */
export function holdRequest(request: Buffer, call: RpcCall): Buffer {
  if (request.length <= SMALL_BYTES) return copyOf(request);
  const { memory } = call;
  if (memory.full) throw errClientMemory();
  const bytes = REQUEST_COPIES * request.length;
  memory.add(bytes);
  call.onEnded(() => memory.add(-bytes));
  return request;
}

/**
 * Counts an HTTP/2 stream and its headers until it is closed.
 * @param streams how many are open on its connection
 * @returns the handler to use
 */
export function holdStream(
  headers: Headers,
  streams: number,
  handler: StreamHandler,
  memory: ClientMemory,
): StreamHandler {
  const ofHeaders = headerBytes(headers);
  if (ofHeaders <= SMALL_BYTES && streams <= FREE_STREAMS) return handler;
  const bytes = OPEN_CALL_BYTES + ofHeaders;
  memory.add(bytes);
  return {
    data: (chunk) => handler.data(chunk),
    halfClosed: () => handler.halfClosed(),
    closed() {
      memory.add(-bytes);
      handler.closed();
    },
  };
}
