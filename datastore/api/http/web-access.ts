/** Protects the HTTP API from web pages, as etcd does: --cors and --host-whitelist. */
import type { HttpRequest, HttpResponse } from './types.ts';

export interface WebAccess {
  /** Origins whose web pages may read the responses. Empty or with `*`: all. */
  readonly origins: readonly string[];
  /** Host names that plaintext requests may be sent to. Empty or with `*`: all. */
  readonly hosts: readonly string[];
}

export const unrestricted: WebAccess = { origins: [], hosts: [] };

const permits = (list: readonly string[], value: string): boolean =>
  list.length === 0 || list.includes('*') || list.includes(value);

/**
 * A web page can make its own host name lead to this replica (DNS rebinding, CVE-2018-5702), and then counts
 * as the same origin. With TLS it has no certificate for that name.
 * @returns the name that is not permitted; null if the request is
 */
export function refusedHost(
  { headers, socket }: Pick<HttpRequest, 'headers' | 'socket'>,
  { hosts }: WebAccess,
): string | null {
  if ('encrypted' in socket && socket.encrypted === true) return null;
  const authority = String(headers[':authority'] ?? headers['host'] ?? '');
  const host = authority.replace(/:\d+$/, '').replace(/^\[|\]$/g, '');
  return permits(hosts, host) ? null : host;
}

/** Tells browsers whether the web page may read the response. */
export function allowOrigin({ headers }: HttpRequest, response: HttpResponse, { origins }: WebAccess): void {
  const origin = String(headers['origin'] ?? '');
  const all = permits(origins, '*');
  if (!all && !permits(origins, origin)) return;
  response.setHeader('access-control-allow-origin', all ? '*' : origin);
  response.setHeader('access-control-allow-methods', 'POST, GET, OPTIONS, PUT, DELETE');
  response.setHeader('access-control-allow-headers', 'accept, content-type, authorization');
}

type WithHeaders = Pick<HttpRequest, 'headers'>;

export const isWebSocket = ({ headers }: WithHeaders): boolean =>
  String(headers['upgrade']).toLowerCase() === 'websocket';

/** The origin of the web page that sends a request; null: there is none, or it is this server. */
function foreignOrigin({ headers: { origin, host } }: WithHeaders): string | null {
  return origin === undefined || String(origin).replace(/^https?:\/\//, '') === host ? null : String(origin);
}

/** Browsers let every page read from a WebSocket, so the server must refuse those that --cors excludes. */
export function mayOpenWebSocket(request: WithHeaders, { origins }: WebAccess): boolean {
  const origin = foreignOrigin(request);
  return origin === null || permits(origins, origin);
}

/** Browsers add a cookie to the WebSockets of every page, so `*` is not enough to act as its user. */
export function trustsCookies(request: WithHeaders, { origins }: WebAccess): boolean {
  const origin = foreignOrigin(request);
  return origin === null || origins.includes(origin);
}
