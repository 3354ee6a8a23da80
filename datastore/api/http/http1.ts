/** Serves HTTP/1.1 with node:http, on connections that a listener has accepted. */
import http from 'node:http';
import type { Socket } from 'node:net';
import { limits } from '../../base/limits.ts';
import type { Clock } from '../../host/host.ts';
import { type ClientMemory, type Overload, callBytes } from '../overload.ts';
import type { HttpRequest, HttpResponse } from './types.ts';
import type { WebSocketDoor } from './websocket.ts';

export interface Http1Options {
  readonly clock: Clock;
  readonly overload: Overload;
  readonly onRequest: (request: HttpRequest, response: HttpResponse) => void;
  /** Absent: the port has no WebSockets. */
  readonly webSockets?: WebSocketDoor | undefined;
  /** How long a client may take to send the headers of a request; absent: 5 minutes, as in etcd. */
  readonly headersMs?: number | undefined;
}

/** Requests that can have the connections of clients closed, and must still get their response. */
const mayDrain = /^\/admin\/|\/cluster\/member\/remove/;

const errorStatus: Readonly<Record<string, number>> = {
  ERR_HTTP_REQUEST_TIMEOUT: 408,
  HPE_HEADER_OVERFLOW: 431,
};

export class Http1Server {
  readonly #options: Http1Options;
  readonly #server: http.Server;
  /** The responses of each connection that are not complete, in order. */
  readonly #connections = new Map<Socket, Set<http.ServerResponse>>();

  constructor(options: Http1Options) {
    this.#options = options;
    const { webSockets, overload, headersMs = limits.http_request_ms } = options;
    this.#server = http.createServer(
      {
        keepAliveTimeout: 0,
        // Other upgrades are ignored, such as that to h2c which Java's client offers.
        shouldUpgradeCallback: (request) => webSockets?.accepts(request) === true,
        headersTimeout: headersMs,
        // Watches through the gateway are requests that do not end.
        requestTimeout: 0,
        connectionsCheckingInterval: Math.min(30_000, headersMs),
      },
      (request, response) => this.#serve(request, response),
    );
    // A client that has closed its side still gets its responses.
    Object.assign(this.#server, { httpAllowHalfOpen: true });
    this.#server.on('upgrade', (request, socket, head) => {
      // The handshake would get between the bytes of an earlier response.
      if (webSockets === undefined || this.#connections.get(request.socket)?.size !== 0) socket.destroy();
      else webSockets.open(request, overload.of(socket), head);
    });
    this.#server.on('clientError', (error, socket) => this.#refuse(error, socket as Socket));
    // Only a server that listens checks its timeouts.
    this.#server.emit('listening');
  }

  attach(socket: Socket): void {
    const responses = new Set<http.ServerResponse>();
    this.#connections.set(socket, responses);
    socket.allowHalfOpen = true;
    socket.once('end', () =>
      this.#options.clock.soon(() => responses.forEach((response) => response.emit('clientEnded'))),
    );
    socket.once('close', () => {
      this.#connections.delete(socket);
      // node:http closes only the first.
      for (const response of responses) response.destroy();
    });
    this.#server.emit('connection', socket);
  }

  /** Closes all connections, except those with a request that `mayDrain`. */
  async closeClients(): Promise<void> {
    const closed = [...this.#connections]
      .filter(([, responses]) => ![...responses].some(({ req }) => mayDrain.test(req.url ?? '')))
      .map(([socket]) => new Promise((resolve) => socket.destroy().once('close', resolve)));
    await Promise.all(closed);
  }

  close(): void {
    this.#server.close();
  }

  /** As node:http would, but lets the write end: right after a handshake, TLS still sends records. */
  #refuse({ code = '' }: NodeJS.ErrnoException, socket: Socket): void {
    const [first] = this.#connections.get(socket) ?? [];
    if (!socket.writable || first?.headersSent === true) return void socket.destroy();
    const status = errorStatus[code] ?? 400;
    const timer = this.#options.clock.after(1_000, () => socket.destroy());
    socket.once('close', () => timer.cancel()).pause();
    socket.end(`HTTP/1.1 ${status} ${http.STATUS_CODES[status]}\r\nConnection: close\r\n\r\n`, () =>
      socket.destroy(),
    );
  }

  #serve(request: http.IncomingMessage, response: http.ServerResponse): void {
    const { socket, url = '' } = request;
    const responses = this.#connections.get(socket);
    if (!socket.writable || responses === undefined) return;
    if (responses.size >= limits.pipelined_requests) return void socket.destroy();
    const memory = this.#options.overload.of(socket);
    const bytes = url.length + callBytes(request.headers);
    responses.add(response);
    memory.add(bytes);
    response.once('close', () => responses.delete(response) && memory.add(-bytes));
    // A backup from the admin API has a time limit of its own (`backup_stall_ms`).
    this.#options.onRequest(request, url.startsWith('/admin/') ? response : counted(response, memory));
    // Node would keep a body that nothing reads until the response is sent.
    if (request.listenerCount('data') === 0) request.resume();
  }
}

/** Counts what is written as memory of the client, until it is sent. */
function counted(response: http.ServerResponse, memory: ClientMemory): HttpResponse {
  const count = ({ length }: string | Uint8Array): (() => void) => {
    memory.addUnsent(length);
    return () => memory.addUnsent(-length);
  };
  return {
    set statusCode(code: number) {
      response.statusCode = code;
    },
    setHeader: (name, value) => response.setHeader(name, value),
    write: (chunk) => response.write(chunk, count(chunk)),
    end: (chunk = '') => response.end(chunk, count(chunk)),
    once: (event, fn) => response.once(event, fn),
  };
}
