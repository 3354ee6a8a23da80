/**
 * Gives the HTTP handlers an HTTP/2 stream as the request and response objects that they know from HTTP/1.1.
 */
import { EventEmitter } from 'node:events';
import { type Headers, encodeHeaders } from '../http2/hpack.ts';
import type { Http2Stream, StreamHandler } from '../http2/stream.ts';
import { type ClientMemory, callBytes } from '../overload.ts';
import type { HttpRequest, HttpResponse } from './types.ts';

class Http2Response extends EventEmitter implements HttpResponse {
  statusCode = 200;
  readonly #stream: Http2Stream;
  readonly #headers = new Map<string, string>();
  #ended = false;

  constructor(stream: Http2Stream) {
    super();
    this.#stream = stream;
  }

  setHeader(name: string, value: string): void {
    this.#headers.set(name.toLowerCase(), String(value));
  }

  write(chunk: string | Uint8Array): boolean {
    if (!this.#stream.headersSent)
      this.#stream.headers(encodeHeaders([[':status', String(this.statusCode)], ...this.#headers]), false);
    this.#stream.data(
      typeof chunk === 'string'
        ? Buffer.from(chunk)
        : Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length),
    );
    if (this.#stream.bufferedBytes === 0) return true;
    this.#stream.onDrain(() => this.emit('drain'));
    return false;
  }

  end(chunk: string | Uint8Array = ''): void {
    this.write(chunk);
    this.#ended = true;
    this.finishIfComplete();
  }

  /** The stream ends only after the request is complete: ending it earlier would interrupt the client. */
  finishIfComplete(): void {
    if (this.#ended && this.#stream.remoteEnded) this.#stream.finish();
  }
}

export function http2Request(
  stream: Http2Stream,
  headers: Headers,
  memory: ClientMemory,
): { handler: StreamHandler; request: HttpRequest; response: HttpResponse } {
  const request = Object.assign(new EventEmitter(), {
    method: headers[':method'],
    url: headers[':path'],
    headers,
    socket: memory.socket,
    pause: () => (stream.paused = true),
    resume: () => stream.resume(),
  });
  const bytes = callBytes(headers);
  memory.add(bytes);
  const response = new Http2Response(stream);
  const handler: StreamHandler = {
    data: (chunk) => void request.emit('data', chunk),
    halfClosed: () => {
      request.emit('end');
      response.finishIfComplete();
    },
    closed: () => {
      memory.add(-bytes);
      response.emit('close');
    },
  };
  return { handler, request, response };
}
