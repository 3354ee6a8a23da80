/**
 * Serves the page on loopback. Every user of the machine and every web page can send requests there, so data
 * is only given for a random token. The token is in the fragment of the printed address, which browsers send
 * nowhere. A cookie would not do: browsers send it to every port of a host.
 */
import { hash, randomBytes, timingSafeEqual } from 'node:crypto';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { extname } from 'node:path';
import { ConfigError } from '../../config/errors.ts';
import { listen } from '../../host/listen.ts';
import { interruption } from '../interruption.ts';
import type { MergeDemo } from './demo.ts';
import type { Overview } from './overview.ts';
import { pageFiles } from './page-files.ts';

/** @param site at a hub, the site whose conflicts are wanted */
export type OverviewSource = (site: string | null) => Promise<Overview>;

export interface PageOptions {
  /** 0: any free one. */
  readonly port: number;
  readonly overview: OverviewSource;
  /** Without it, no request changes anything. */
  readonly demo?: MergeDemo | undefined;
}

export interface PageServer {
  /** With the token. */
  readonly url: string;
  close(): void;
}

interface Answer {
  readonly status: number;
  readonly type: string;
  readonly body: string;
}

const HEADERS = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; " +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
  'cache-control': 'no-store',
};
const TYPES: Readonly<Record<string, string>> = { '.html': 'text/html', '.css': 'text/css' };

const json = (status: number, body: object): Answer => ({
  status,
  type: 'application/json',
  body: JSON.stringify(body),
});

/** A web page can make its own host name lead here. The port is free, because ssh may forward another one. */
const isFromOwnPage = ({ headers: { host = '', origin } }: IncomingMessage): boolean =>
  /^(127\.0\.0\.1|localhost|\[::1\])(:\d+)?$/.test(host) &&
  (origin === undefined || origin === `http://${host}`);

const hasToken = ({ headers: { authorization = '' } }: IncomingMessage, token: string): boolean =>
  timingSafeEqual(hash('sha256', authorization, 'buffer'), hash('sha256', `Bearer ${token}`, 'buffer'));

async function callApi(
  route: string,
  query: URLSearchParams,
  { overview, demo }: PageOptions,
): Promise<Answer> {
  if (route === 'GET /api/overview')
    return json(200, { ...(await overview(query.get('site'))), demo: await demo?.view() });
  if (demo && route === 'POST /api/disconnect') await demo.disconnect(query.get('name') ?? '');
  else if (demo && route === 'POST /api/edit') await demo.edit();
  else if (demo && route === 'POST /api/reconnect') await demo.reconnect();
  else return json(404, { error: 'there is no such request' });
  return json(200, {});
}

/** The value of `--port`. @throws ConfigError */
export function parsePort(text: string): number {
  if (!/^\d+$/.test(text) || Number(text) > 65_535)
    throw new ConfigError(`--port must be 0 to 65535, not ${text}`);
  return Number(text);
}

/** @throws ConfigError if the port is in use */
export async function servePage(options: PageOptions): Promise<PageServer> {
  const token = randomBytes(16).toString('hex');
  const files = pageFiles();
  const answer = async (request: IncomingMessage): Promise<Answer> => {
    if (!isFromOwnPage(request)) return json(403, { error: 'other web pages get no answer' });
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://localhost');
    const name = pathname.slice(1) || 'index.html';
    const body = files.get(name);
    if (body !== undefined) return { status: 200, type: TYPES[extname(name)] ?? 'text/javascript', body };
    if (!hasToken(request, token))
      return json(401, {
        error: 'open the whole address that the command has printed, with the part after #',
      });
    return callApi(`${request.method} ${pathname}`, searchParams, options);
  };
  const server = createServer(async (request, response) => {
    const { status, type, body } = await answer(request).catch((error: Error) =>
      json(500, { error: error.message }),
    );
    response.writeHead(status, { ...HEADERS, 'content-type': `${type}; charset=utf-8` }).end(body);
  });
  await listen(server, { host: '127.0.0.1', port: options.port }).catch((error: Error) => {
    throw new ConfigError(`cannot serve the page: ${error.message}`);
  });
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/#${token}`,
    close: () => server.close().closeAllConnections(),
  };
}

/** @throws ConfigError if the port is in use */
export async function serveUntilInterrupted(
  options: PageOptions,
  print: (text: string) => void,
): Promise<void> {
  const page = await servePage(options);
  const interrupted = interruption();
  print(`Open this address in a browser. Ctrl-C stops the page.\n\n  ${page.url}\n`);
  await interrupted;
  page.close();
}
