/**
 * The Unix socket to which the hub's apiserver sends all connections that are meant for nodes and pods. It
 * connects nowhere: it answers requests for logs as a kubelet would, and refuses all others.
 */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { Duplex } from 'node:stream';
import { printable } from '../../base/printable.ts';
import type { KeyPair } from '../../host/certificates.ts';
import { listen } from '../../host/listen.ts';
import { removeSocket, restrictSocket } from '../../host/socket-file.ts';
import { FLEET, sitePathOf } from '../objects/names.ts';

export interface LogRequest {
  readonly site: string;
  /** At the site. */
  readonly namespace: string;
  readonly pod: string;
  readonly query: string;
}

/** With another status than 200, `data` says what has failed. */
export interface LogPiece {
  readonly status: number;
  readonly data: Uint8Array;
  readonly isLast: boolean;
}

export type AskForLog = (
  request: LogRequest,
  onPiece: (piece: LogPiece) => void,
  ended: Promise<unknown>,
) => Promise<void>;

const LOG_URL = /^\/containerLogs\/([a-z0-9-]+)\/([a-z0-9.-]+)\/([a-z0-9-]+)(?:\?(.*))?$/;

/** @returns why it is refused, if it is */
function parseRequest({ method, url = '', headers }: IncomingMessage): LogRequest | string {
  const [, namespace = '', pod = '', container, options] = LOG_URL.exec(url) ?? [];
  // Whoever may use the proxy of any pod or Service chooses the path, and would read the logs of all sites.
  const isProxied =
    Object.keys(headers).some((name) => name.startsWith('x-forwarded-')) ||
    /upgrade/i.test(headers.connection ?? '');
  if (method !== 'GET' || container === undefined || isProxied)
    return 'the hub passes only "kubectl logs" on to its sites';
  const named = sitePathOf({ resource: 'pods', namespace, name: pod });
  if (named === null || named.site === FLEET)
    return 'this pod runs only at the sites: ask for it in SITE--NAMESPACE';
  const query = new URLSearchParams(options);
  query.set('container', container);
  return { site: named.site, namespace: named.path.namespace, pod, query: String(query) };
}

function answer(request: IncomingMessage, response: ServerResponse, ask: AskForLog): void {
  const fail = (reason: string): void => {
    if (response.writableEnded) return;
    if (response.headersSent) response.end(`\n[edgestore: ${printable(reason)}]\n`);
    // Only with this status does kubectl show the text as it is.
    else response.writeHead(400).end(printable(reason));
  };
  const onPiece = ({ status, data, isLast }: LogPiece): void => {
    if (status !== 200 || response.writableEnded) return fail(Buffer.from(data).toString());
    if (!response.headersSent) response.writeHead(200, { 'content-type': 'text/plain' }).flushHeaders();
    if (isLast) response.end(data);
    else response.write(data);
  };
  const asked = parseRequest(request);
  if (typeof asked === 'string') return fail(asked);
  const ended = new Promise((resolve) => response.on('close', resolve));
  ask(asked, onPiece, ended).catch((error: Error) => fail(error.message));
}

/**
 * @param own any certificate: an apiserver verifies none of a kubelet unless it is told to
 * @returns a function that closes it
 */
export async function listenForLogs(path: string, own: KeyPair, ask: AskForLog): Promise<() => void> {
  const kubelet = createTlsServer({ cert: own.certPem, key: own.keyPem }, (request, response) =>
    answer(request, response, ask),
  );
  const tunnels = new Set<Duplex>();
  const proxy = createServer((_request, response) => response.writeHead(405).end());
  proxy.on('connect', (_request, socket) => {
    tunnels.add(socket.on('error', () => {}).on('close', () => tunnels.delete(socket)));
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    kubelet.emit('connection', socket);
  });
  await removeSocket(path);
  await listen(proxy, { path });
  await restrictSocket(path);
  return () => {
    proxy.close();
    for (const socket of tunnels) socket.destroy();
  };
}
