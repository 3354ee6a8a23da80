/** A site's requests to a gateway. listener.ts describes them. */
import { request, type IncomingMessage } from 'node:http';
import { isIP, type Socket } from 'node:net';
import { once } from 'node:events';
import { WebSocket } from 'ws';
import { printable } from '../../base/printable.ts';
import { parseHubUrl, PING_INTERVAL_MS } from '../../config/fleet-options.ts';
import type { Clock } from '../../host/host.ts';
import { connectInspected } from '../../host/inspection/inspected-tls.ts';
import { fleetLimits } from '../limits.ts';
import { linkLimits } from './limits.ts';
import { SocketChannel } from './socket-channel.ts';
import { connectToHub } from './tunnel.ts';

/** What the certificate of every gateway names, so that sites may reach it under any name or address. */
export const GATEWAY_NAME = 'gateway.fleet.edgestore.dev';

/** What a gateway of any release answers to a request that it does not know. */
export const UNKNOWN_ROUTE = 'this is the gateway of an EdgeStore fleet';

export interface HubAccess {
  readonly url: string;
  /** PEM. Without a CA the gateway is not verified. */
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
}

/** The gateway has understood the request, and does not accept the token or the certificate. */
export class RejectedError extends Error {}

/** Gives `use` a TLS connection, which is closed if `use` fails or takes too long. */
export async function withSocket<T>(
  access: HubAccess,
  clock: Clock,
  use: (socket: Socket) => Promise<T>,
  timeoutMs: number = linkLimits.stranger_ms,
): Promise<T> {
  const { url, ca, cert, key } = access;
  const { host } = parseHubUrl(url);
  const failure = new AbortController();
  const { promise: timeout, reject } = Promise.withResolvers<never>();
  const timer = clock.after(timeoutMs, () => reject(new Error(`${url} does not answer`)));
  try {
    const raw = await Promise.race([connectToHub(url, failure.signal), timeout]);
    const socket = connectInspected({
      socket: raw,
      host: GATEWAY_NAME,
      // For load balancers that choose by it.
      servername: isIP(host) === 0 ? host : GATEWAY_NAME,
      minVersion: 'TLSv1.3',
      rejectUnauthorized: ca !== undefined,
      ca,
      cert,
      key,
    }).on('error', () => {});
    await Promise.race([once(socket, 'secureConnect'), timeout]).catch((error: Error) => {
      if (!socket.authorizationError) throw error;
      throw new Error(`${url} is not a gateway of this site's hub: ${printable(error.message)}`);
    });
    return await Promise.race([use(socket), timeout]);
  } catch (error) {
    failure.abort();
    // If a name has several addresses, Node's error has no message.
    throw error instanceof AggregateError ? (error.errors[0] as Error) : error;
  } finally {
    timer.cancel();
  }
}

/** @throws Error unless its status is 200 */
export async function bodyOf(response: IncomingMessage): Promise<string> {
  let body = '';
  for await (const chunk of response) {
    body += String(chunk);
    if (body.length > linkLimits.join_bytes) throw new Error('the answer is not that of a gateway');
  }
  if (response.statusCode === 200) return body;
  const reason = printable(body.trim().slice(0, 200)) || `HTTP status ${response.statusCode}`;
  throw response.statusCode === 403 ? new RejectedError(reason) : new Error(reason);
}

/** A GET, or with a body a POST. @throws RejectedError, Error */
export const ask = (access: HubAccess, clock: Clock, path: string, body?: string): Promise<string> =>
  withSocket(access, clock, async (socket) => {
    const method = body === undefined ? 'GET' : 'POST';
    const sent = request({ host: GATEWAY_NAME, path, method, createConnection: () => socket });
    const [response] = (await once(sent.on('error', () => {}).end(body), 'response')) as [IncomingMessage];
    return bodyOf(response).finally(() => socket.destroy());
  });

/**
 * Opens a link.
 * @param pingMs the time between pings while the link is idle
 * @throws RejectedError, Error
 */
export const dial = (
  access: Required<HubAccess>,
  clock: Clock,
  pingMs = PING_INTERVAL_MS,
): Promise<SocketChannel> =>
  withSocket(
    access,
    clock,
    (socket) =>
      new Promise((resolve, reject) => {
        const webSocket = new WebSocket(`ws://${GATEWAY_NAME}/link`, {
          createConnection: () => socket,
          perMessageDeflate: false,
          maxPayload: fleetLimits.message_bytes,
        });
        webSocket.on('error', reject);
        webSocket.on('unexpected-response', (_request, response) => {
          bodyOf(response).then(() => reject(new Error('the answer is not that of a gateway')), reject);
        });
        webSocket.on('open', () => {
          webSocket.pause();
          const steps = linkLimits.site_silent_steps;
          // The step in which the pong arrives is not silent.
          resolve(new SocketChannel(webSocket, socket, clock, steps, pingMs / (steps + 1)));
        });
      }),
  );
