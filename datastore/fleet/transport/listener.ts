/**
 * A gateway's port for sites. It speaks TLS 1.3. Only /witness leaves a connection open for further requests.
 *
 *     GET  /ca      the certificate of the fleet's CA, which a site compares with the pin in its token
 *     POST /join    {site, secret, publicKey, isNew}; the answer is the site's certificate
 *     GET  /link    a WebSocket, only with that certificate
 *     POST /witness a reading or a swap (protocol/witness.ts), only with that certificate
 *
 * A refusal is a line of text. Status 403 says that the token or certificate is not valid, and 409
 * that the site is not approved yet.
 */
import type { X509Certificate } from 'node:crypto';
import { STATUS_CODES, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { WebSocketServer } from 'ws';
import { witnessLimits } from '../../base/witness-store.ts';
import type { KeyPair } from '../../host/certificates.ts';
import type { Clock } from '../../host/host.ts';
import { inspectClients } from '../../host/inspection/inspected-tls.ts';
import { listen } from '../../host/listen.ts';
import { limitRequestHead } from '../../host/request-head.ts';
import { keyOptions, secureOptions } from '../../host/secure-options.ts';
import { authoritiesOf } from '../../host/trust/pem.ts';
import { UnprovenSockets } from '../../host/unproven-sockets.ts';
import { fleetLimits } from '../limits.ts';
import { UNKNOWN_ROUTE } from './dial.ts';
import { linkLimits } from './limits.ts';
import { SocketChannel } from './socket-channel.ts';

const STATUS = { request: 400, token: 403, certificate: 403, approval: 409 } as const;
export const rejectionCauses = Object.keys(STATUS) as RejectionCause[];
export type RejectionCause = keyof typeof STATUS;

/** Its message goes to the other end. */
export class Rejection extends Error {
  readonly about: RejectionCause;

  constructor(about: RejectionCause, message: string) {
    super(message);
    this.about = about;
  }
}

export interface SitePortOptions {
  readonly host: string;
  readonly port: number;
  readonly clock: Clock;
  readonly caPem: string;
  readonly own: KeyPair;
  /** @returns the certificate @throws Rejection */
  readonly join: (body: string) => Promise<string>;
  /** @returns what takes the link, in the same turn @throws Rejection */
  readonly admit: (certificate: X509Certificate) => (channel: SocketChannel) => void;
  /** Takes the connection, unless it rejects. @returns the answer @throws Rejection */
  readonly witness: (certificate: X509Certificate, socket: Socket, body: string) => Promise<string>;
  readonly onRefused: (error: Error, address: string) => void;
}

export interface Listener {
  readonly port: number;
  /** Links are left to those who have taken them. */
  close(): void;
}

async function answer(request: IncomingMessage, { caPem, join, witness }: SitePortOptions): Promise<string> {
  const route = `${request.method} ${request.url}`;
  if (route === 'GET /ca') return caPem;
  if (route === 'POST /join') return join(await bodyOf(request, 'to join'));
  if (route !== 'POST /witness') throw new Rejection('request', UNKNOWN_ROUTE);
  const socket = request.socket as TLSSocket;
  return witness(certificateOf(socket, 'a witness'), socket, await bodyOf(request, 'to the witness'));
}

/** @throws Rejection */
function certificateOf(socket: TLSSocket, user: string): X509Certificate {
  const certificate = socket.authorized ? socket.getPeerX509Certificate() : undefined;
  if (certificate === undefined)
    throw new Rejection('certificate', `${user} needs a certificate that this hub has issued`);
  return certificate;
}

/** @throws Rejection */
async function bodyOf(request: IncomingMessage, purpose: string): Promise<string> {
  if (!(Number(request.headers['content-length']) <= linkLimits.join_bytes))
    throw new Rejection('request', `a request ${purpose} must have at most ${linkLimits.join_bytes} bytes`);
  return Buffer.concat((await request.toArray()) as Buffer[]).toString();
}

/** @throws Error of the system if it cannot listen */
export async function listenForSites(options: SitePortOptions): Promise<Listener> {
  const { host, port, clock, caPem, own } = options;
  const refusal = (error: unknown, socket: Socket): [status: number, text: string] => {
    options.onRefused(error as Error, socket.remoteAddress ?? '');
    return error instanceof Rejection
      ? [STATUS[error.about], `${error.message}\n`]
      : [503, 'the gateway cannot use its store\n'];
  };
  const onRequest = (request: IncomingMessage, response: ServerResponse): void => {
    const respond = (status: number, text: string): unknown =>
      response.writeHead(status, { connection: 'close', 'content-type': 'text/plain' }).end(text);
    const respondAndKeep = (text: string): void => {
      const { socket } = request;
      strangers.release(socket);
      // The next request may have as many lines again.
      liftLimit.get(socket)?.();
      liftLimit.set(socket, limitRequestHead(socket));
      response.end(text);
    };
    answer(request, options).then(
      (text) => (request.url === '/witness' ? respondAndKeep(text) : respond(200, text)),
      (error: unknown) => respond(...refusal(error, request.socket)),
    );
  };
  const server = createServer(
    {
      ...keyOptions(),
      cert: own.certPem,
      key: own.keyPem,
      ca: caPem,
      minVersion: 'TLSv1.3',
      secureOptions: secureOptions(true),
      // Sites that join have no certificate yet.
      requestCert: true,
      rejectUnauthorized: false,
      keepAliveTimeout: witnessLimits.idle_ms,
    },
    onRequest,
  );
  const authorities = authoritiesOf(caPem);
  inspectClients(server, clock, () => authorities);
  const strangers = new UnprovenSockets(clock, linkLimits.stranger_ms, linkLimits.strangers);
  server.on('connection', (socket: Socket) => strangers.add(socket));
  const liftLimit = new WeakMap<Socket, () => void>();
  server.on('secureConnection', (socket) => liftLimit.set(socket, limitRequestHead(socket)));

  const webSockets = new WebSocketServer({
    noServer: true,
    clientTracking: false,
    perMessageDeflate: false,
    maxPayload: fleetLimits.site_message_bytes,
  });
  server.on('upgrade', (request: IncomingMessage, socket: TLSSocket, head: Buffer) => {
    socket.on('error', () => {});
    liftLimit.get(socket)?.();
    try {
      const take = options.admit(certificateOf(socket, 'a link'));
      webSockets.handleUpgrade(request, socket, head, (webSocket) => {
        strangers.release(socket);
        take(new SocketChannel(webSocket, socket, clock, linkLimits.gateway_silent_steps));
      });
    } catch (error) {
      const [status, text] = refusal(error, socket);
      const headers = `connection: close\r\ncontent-length: ${Buffer.byteLength(text)}`;
      socket.end(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${headers}\r\n\r\n${text}`, () =>
        socket.destroy(),
      );
    }
  });
  await listen(server, { host, port, backlog: linkLimits.strangers });
  // Such as a lack of file descriptors, which passes.
  server.on('error', (error) => options.onRefused(error, ''));
  return {
    port: (server.address() as AddressInfo).port,
    close() {
      server.close();
      strangers.closeAll();
    },
  };
}
