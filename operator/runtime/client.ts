/** Requests to an apiserver: JSON over HTTP/1.1, with plain objects. */
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { request as httpsRequest } from 'node:https';
import type { V1Status } from '@kubernetes/client-node';
import type { Timer } from '../../datastore/host/host.ts';
import { nodeClock } from '../../datastore/host/node-clock.ts';
import type { ApiserverConnection } from './apiserver-connection.ts';
import type { KubeObject } from './objects.ts';

/** A response of the apiserver with a status code other than 2xx. */
export class ApiError extends Error {
  readonly status: number;
  /** metav1.Status.reason: NotFound, AlreadyExists, Conflict, Expired, Forbidden, Invalid, … */
  readonly reason: string;
  /** From metav1.Status.details.retryAfterSeconds or the header Retry-After. */
  readonly retryAfterSeconds: number | undefined;

  constructor(status: number, reason: string, message: string, retryAfterSeconds?: number) {
    super(message);
    this.name = 'ApiError';
    this.status = status;
    this.reason = reason;
    this.retryAfterSeconds = retryAfterSeconds;
  }
}

export const isNotFound = (error: unknown): boolean => error instanceof ApiError && error.status === 404;
export const isConflict = (error: unknown): boolean => error instanceof ApiError && error.status === 409;
/** The requested resourceVersion has been compacted or does not exist yet: a new list is needed. */
export const isExpired = (error: unknown): boolean =>
  error instanceof ApiError &&
  (error.status === 410 || error.reason === 'Expired' || error.reason === 'Gone');

export type QueryParameters = Readonly<Record<string, string | number | boolean | undefined>>;

export interface ApiRequest {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  readonly path: string;
  readonly query?: QueryParameters;
  readonly body?: object;
  /** Defaults to application/json. */
  readonly contentType?: string;
  readonly signal?: AbortSignal;
}

export interface KubeClient {
  /** @throws ApiError, or a network error */
  call(request: ApiRequest): Promise<KubeObject>;
  /**
   * The events of a watch. Ends when the server ends the watch; throws if the connection breaks or delivers
   * nothing for `silenceMs`.
   */
  stream(
    path: string,
    query: QueryParameters,
    silenceMs: number,
    signal: AbortSignal,
  ): AsyncIterable<unknown>;
}

const REQUEST_TIMEOUT_MS = 30_000;
const RESPONSE_BYTES_MAX = 256 * 1_048_576;

function withQuery(path: string, query: QueryParameters = {}): string {
  const text = Object.entries(query)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name}=${encodeURIComponent(String(value))}`)
    .join('&');
  return text === '' ? path : `${path}?${text}`;
}

async function readAll(response: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > RESPONSE_BYTES_MAX) throw new Error('response too large');
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString('utf8');
}

/** @param body a metav1.Status, or any text */
export function errorFrom(status: number, body: string, header?: string): ApiError {
  try {
    const { reason, message, details } = JSON.parse(body) as V1Status;
    return new ApiError(
      status,
      reason ?? '',
      message ?? `HTTP ${status}`,
      details?.retryAfterSeconds ?? (header === undefined ? undefined : Number(header)),
    );
  } catch {
    return new ApiError(
      status,
      '',
      body.trim().slice(0, 300) || `HTTP ${status}`,
      header === undefined ? undefined : Number(header),
    );
  }
}

/** @param onResponse receives the status code of each request, for metrics */
export function createClient(
  connection: ApiserverConnection,
  userAgent: string,
  onResponse: (method: string, code: string) => void = () => {},
): KubeClient {
  const send = async (
    method: string,
    path: string,
    headers: Record<string, string>,
    body: string | undefined,
    signal: AbortSignal,
    headersWithinMs = REQUEST_TIMEOUT_MS,
  ): Promise<IncomingMessage> => {
    const credentials = await connection.headers();
    let timer: Timer | undefined;
    const options = {
      method,
      agent: connection.agent as never,
      signal,
      headers: { accept: 'application/json', 'user-agent': userAgent, ...headers, ...credentials },
    };
    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        const request = (connection.server.startsWith('http:') ? httpRequest : httpsRequest)(
          connection.server + path,
          options,
          resolve,
        );
        request.on('error', reject);
        request.end(body);
        timer = nodeClock.after(headersWithinMs, () => {
          const error = new Error(`no response from the apiserver for ${headersWithinMs / 1_000} s`);
          // A request that still waits for its connection emits no error when it is destroyed.
          reject(error);
          request.destroy(error);
        });
      });
      onResponse(method, String(response.statusCode));
      return response;
    } catch (error) {
      onResponse(method, '<error>');
      throw error;
    } finally {
      timer?.cancel();
    }
  };
  return {
    async call({ method, path, query, body, contentType, signal }) {
      const timeout = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
      const text = body === undefined ? undefined : JSON.stringify(body);
      const headers =
        text === undefined
          ? {}
          : {
              'content-type': contentType ?? 'application/json',
              'content-length': String(Buffer.byteLength(text)),
            };
      const response = await send(
        method,
        withQuery(path, query),
        headers,
        text,
        signal === undefined ? timeout : AbortSignal.any([timeout, signal]),
      );
      const responseText = await readAll(response);
      const code = response.statusCode ?? 0;
      if (code < 200 || code > 299) throw errorFrom(code, responseText, response.headers['retry-after']);
      return JSON.parse(responseText) as KubeObject;
    },
    async *stream(path, query, silenceMs, signal) {
      const headersWithinMs = Math.min(silenceMs, REQUEST_TIMEOUT_MS);
      const response = await send('GET', withQuery(path, query), {}, undefined, signal, headersWithinMs);
      response.setTimeout(silenceMs, () =>
        response.destroy(new Error(`no data on the watch for ${silenceMs / 1_000} s`)),
      );
      const code = response.statusCode ?? 0;
      if (code !== 200) throw errorFrom(code, await readAll(response), response.headers['retry-after']);
      response.setEncoding('utf8');
      let rest = '';
      for await (const chunk of response as AsyncIterable<string>) {
        rest += chunk;
        let from = 0;
        for (let end = rest.indexOf('\n'); end >= 0; end = rest.indexOf('\n', from)) {
          if (end > from) yield JSON.parse(rest.slice(from, end)) as unknown;
          from = end + 1;
        }
        rest = rest.slice(from);
      }
    },
  };
}
