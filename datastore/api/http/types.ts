/** Requests and responses of HTTP handlers, the same for HTTP/1.1 and HTTP/2. */
import type { Duplex } from 'node:stream';

export interface HttpRequest {
  readonly method?: string | undefined;
  /** Path and query. */
  readonly url?: string | undefined;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly socket: Duplex;
  /** The body consists of the messages of a WebSocket, and has no end. */
  readonly isWebSocket?: true;
  /** A handler that needs the body must listen before it returns. Otherwise the body is discarded. */
  on(event: 'data', fn: (chunk: Buffer) => void): unknown;
  on(event: 'end', fn: () => void): unknown;
  on(event: 'error', fn: (error: Error) => void): unknown;
  /** Receives no more of the body than is already on its way, until `resume`. */
  pause(): unknown;
  resume(): unknown;
}

/** Implemented by http1.ts, http2-request.ts and websocket.ts. */
export interface HttpResponse {
  statusCode: number;
  setHeader(name: string, value: string): unknown;
  write(chunk: string | Uint8Array): boolean;
  end(chunk?: string | Uint8Array): unknown;
  /** `clientEnded`: an HTTP/1.1 client has closed its side. Unless it ends now, the response is dropped. */
  once(event: 'close' | 'drain' | 'clientEnded', fn: () => void): unknown;
}

export type HttpHandler = (request: HttpRequest, response: HttpResponse, url: URL) => void;

export function sendText(
  response: HttpResponse,
  statusCode: number,
  contentType: string,
  text: string,
): void {
  response.statusCode = statusCode;
  response.setHeader('content-type', contentType);
  response.setHeader('x-content-type-options', 'nosniff');
  response.end(text);
}

export const sendJson = (response: HttpResponse, statusCode: number, value: unknown) =>
  sendText(response, statusCode, 'application/json', JSON.stringify(value));

/** Formats the error as Go's http.Error does. */
export const sendError = (response: HttpResponse, statusCode: number, text: string) =>
  sendText(response, statusCode, 'text/plain; charset=utf-8', `${text}\n`);
