/**
 * Requests to an apiserver, with plain objects. The generated clients of @kubernetes/client-node drop the
 * fields that they do not know, so requests use only its agent and credentials.
 */
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { request as httpsRequest } from 'node:https';
import type { V1Status } from '@kubernetes/client-node';
import type { Timer } from '../../datastore/host/host.ts';
import { nodeClock } from '../../datastore/host/node-clock.ts';
import type { ApiserverConnection, QueryParameters, WatchRequest } from './apiserver-connection.ts';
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
  /** Resolves when the server ends the watch. @throws ApiError, or a network error */
  watch(request: WatchRequest): Promise<void>;
}

export const REQUEST_TIMEOUT_MS = 30_000;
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
  const send = async ({
    method,
    path,
    query,
    body,
    contentType,
    signal,
  }: ApiRequest): Promise<IncomingMessage> => {
    const credentials = await connection.headers();
    const text = body === undefined ? undefined : JSON.stringify(body);
    const content =
      text === undefined
        ? {}
        : { 'content-type': contentType ?? 'application/json', 'content-length': Buffer.byteLength(text) };
    const timeout = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
    const options = {
      method,
      agent: connection.agent as never,
      signal: signal === undefined ? timeout : AbortSignal.any([timeout, signal]),
      headers: { accept: 'application/json', 'user-agent': userAgent, ...content, ...credentials },
    };
    let timer: Timer | undefined;
    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        const request = (connection.server.startsWith('http:') ? httpRequest : httpsRequest)(
          connection.server + withQuery(path, query),
          options,
          resolve,
        );
        request.on('error', reject).end(text);
        // A request that still waits for its connection emits no error when it is aborted.
        timer = nodeClock.after(REQUEST_TIMEOUT_MS, () =>
          reject(new Error(`no response from the apiserver for ${REQUEST_TIMEOUT_MS / 1_000} s`)),
        );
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
    async call(request) {
      const response = await send(request);
      const text = await readAll(response);
      const code = response.statusCode ?? 0;
      if (code < 200 || code > 299) throw errorFrom(code, text, response.headers['retry-after']);
      return JSON.parse(text) as KubeObject;
    },
    async watch(request) {
      let isOpen = false;
      try {
        await connection.watch(request, userAgent, () => {
          isOpen = true;
          onResponse('GET', '200');
        });
      } catch (error) {
        if (!isOpen) onResponse('GET', error instanceof ApiError ? String(error.status) : '<error>');
        throw error;
      }
    },
  };
}
