/**
 * Listens on a TCP or unix socket for gRPC and HTTP/1.1. With TLS, the negotiated protocol (ALPN) decides
 * which one a connection speaks; in plaintext, its first bytes do.
 */
import http from 'node:http';
import net from 'node:net';
import tls from 'node:tls';
import { limits } from '../../base/limits.ts';
import type { Address } from '../../config/urls.ts';
import type { Clock } from '../../host/host.ts';
import { inspectClients, paceClients } from '../../host/inspection/inspected-tls.ts';
import { closeAfterLostWrite } from '../../host/inspection/lost-writes.ts';
import { paceRecords } from '../../host/inspection/paced-records.ts';
import { limitRekeying } from '../../host/inspection/rekeying.ts';
import { listen } from '../../host/listen.ts';
import type { Logger } from '../../host/log.ts';
import { PacedEnds } from '../../host/paced-ends.ts';
import { UnprovenSockets } from '../../host/unproven-sockets.ts';
import { PacedSocket } from '../http/paced-socket.ts';
import type { WebSocketDoor } from '../http/websocket.ts';
import type { ClientMemory, MemoryBudget } from '../memory-budget.ts';
import { FIELD_BYTES, OPEN_CALL_BYTES } from '../open-calls.ts';
import type { TurnBudget } from '../turn-budget.ts';
import { unreadBytesOf } from '../waiting-input.ts';
import type { CertificateReloader } from './certificate-reloader.ts';
import { hostOfClient, unnamedClientOf } from './client-info.ts';
import { handshakeFailureLogger } from './handshake-failures.ts';

/**
 * What a listener serves. As in etcd, --listen-client-http-urls moves HTTP away from the client URLs, which
 * then serve gRPC only.
 */
export type ListenerProtocols = 'grpc+http' | 'grpc' | 'http';

export interface ListenerOptions {
  readonly address: Address;
  /** Whether an address with TLS also accepts connections without it. */
  readonly alsoPlaintext?: boolean;
  readonly protocols: ListenerProtocols;
  readonly clock: Clock;
  readonly log: Logger;
  readonly turns: TurnBudget;
  readonly memory: MemoryBudget;
  /** Required for https:// and unixs:// URLs. */
  readonly tls: CertificateReloader | null;
  /** Serves a connection that speaks HTTP/2. */
  readonly onHttp2: (socket: net.Socket) => void;
  readonly onRequest: http.RequestListener;
  /** Absent: the port has no WebSockets. */
  readonly webSockets?: WebSocketDoor | undefined;
  /** How long a client may take to send the headers of an HTTP/1.1 request; absent: 5 minutes, as in etcd. */
  readonly headersMs?: number;
  /** Removes a stale socket file. */
  readonly removeFile: (path: string) => Promise<void>;
}

/** The beginning of an HTTP/2 connection. No HTTP/1.1 request begins like that. */
const preface = Buffer.from('PRI ');
/** The first byte of a TLS connection. */
const tlsHandshake = 0x16;
/** How long a client may stay silent after it has connected. etcd: ReadHeaderTimeout. */
const firstBytesMs = 300_000;
const headersMs = 300_000;

/** Requests that can have the connections of clients closed, and must still get their response. */
const mayDrain = /^\/admin\/|\/cluster\/member\/remove/;

const fieldBytes = (fields: readonly string[]): number =>
  fields.reduce((sum, text) => sum + FIELD_BYTES + text.length, 0);

/** Counts an HTTP/1.1 request that waits behind another response. There may be any number of them. */
function holdWaiting(paced: PacedSocket, request: http.IncomingMessage, response: http.ServerResponse): void {
  paced.hold(response, 2 * OPEN_CALL_BYTES + request.url!.length + fieldBytes(request.rawHeaders));
  request.once('end', () => paced.hold(response, fieldBytes(request.rawTrailers)));
}

/** An unfinished handshake holds memory in OpenSSL, which the budget of the clients does not see. */
function limitHandshakes(server: tls.Server, { clock, address }: ListenerOptions): void {
  const isSocketFile = address.scheme === 'unixs';
  const unproven = new UnprovenSockets(
    clock,
    limits.client_handshake_ms,
    limits.client_handshakes,
    isSocketFile,
  );
  server.on('connection', (socket: net.Socket) => unproven.add(socket));
  server.on('secureConnection', (socket) => unproven.release(socket));
}

export class ApiListener {
  readonly #options: ListenerOptions;
  readonly #server: net.Server;
  readonly #http: http.Server;
  readonly #sockets = new Set<net.Socket>();
  /** The connections with HTTP/1.1, except those whose last request `mayDrain`. */
  readonly #http1Clients = new Set<net.Socket>();
  readonly #unwatch: () => void;

  constructor(options: ListenerOptions) {
    this.#options = options;
    this.#http = http.createServer(
      {
        keepAliveTimeout: 0,
        // Other upgrades are ignored, such as that to h2c which Java's client offers.
        shouldUpgradeCallback: (request) => options.webSockets?.accepts(request) === true,
        headersTimeout: options.headersMs ?? headersMs,
        // Watches through the gateway are requests that do not end.
        requestTimeout: 0,
        connectionsCheckingInterval: Math.min(30_000, options.headersMs ?? headersMs),
      },
      (request, response) => {
        const paced = request.socket as unknown as PacedSocket;
        paced.closeWithConnection(response);
        const socket = paced.socket as net.Socket;
        if (mayDrain.test(request.url ?? '')) this.#http1Clients.delete(socket);
        else if (!socket.destroyed) this.#http1Clients.add(socket);
        if (response.socket === null) holdWaiting(paced, request, response);
        options.onRequest(request, response);
        // Node would keep a body that nothing reads until the response is sent.
        if (request.listenerCount('data') === 0) request.resume();
      },
    );
    this.#http.on('upgrade', (request, socket, head) => {
      const paced = socket as PacedSocket;
      // The handshake would get between the bytes of an earlier response.
      if (options.webSockets === undefined || paced._httpMessage) return void paced.destroy();
      this.#http1Clients.add(paced.socket);
      options.webSockets.open(request, paced, head);
    });
    // Sockets come from `#server`. Only a server that listens checks its timeouts.
    this.#http.emit('listening');
    this.#http.on('clientError', (error: NodeJS.ErrnoException, socket) => {
      const paced = socket as PacedSocket;
      const refuse = () => paced.refuse(error, options.clock);
      paced.ignoreInput();
      // Node reports all timeouts in one turn. Other errors come within the turn budget.
      if (error.code === 'ERR_HTTP_REQUEST_TIMEOUT') PacedEnds.of(options.clock).run(refuse);
      else refuse();
    });
    if (options.address.tls) {
      const { tls: files } = options;
      if (files === null) throw new Error(`${options.address.url}: certificate and key are required`);
      const server = tls.createServer({ ...files.options(), ALPNProtocols: this.#alpnProtocols() });
      if (files.options().requestCert === true)
        inspectClients(server, options.clock, () => files.authorities());
      else paceClients(server, options.clock);
      limitHandshakes(server, options);
      server.on('secureConnection', (socket) => this.#secured(socket));
      const logFailure = handshakeFailureLogger(options.clock, (level, remote, error) =>
        options.log[level]('rejected connection on client endpoint', { remote, error }),
      );
      server.on('tlsClientError', (error, socket) => {
        logFailure(error, socket);
        socket.destroy();
      });
      this.#unwatch = files.onChange(() => server.setSecureContext(files.options()));
      this.#server =
        options.alsoPlaintext === true ? net.createServer((socket) => this.#sniff(socket, server)) : server;
    } else {
      this.#server = net.createServer({ noDelay: true }, (socket) => this.#sniff(socket));
      this.#unwatch = () => {};
    }
    this.#server.on('connection', (socket: net.Socket) => {
      socket.setNoDelay(true);
      PacedEnds.of(options.clock).add(socket);
      this.#sockets.add(socket);
      socket.on('error', (error) =>
        options.log.debug('connection failed', { remote: socket.remoteAddress, error: error.message }),
      );
      socket.once('close', () => this.#sockets.delete(socket));
    });
  }

  /** Starts listening. Rejects if the address is in use. Returns the port, or 0 for a unix socket. */
  async open(): Promise<number> {
    const {
      address: { url, scheme, path, host, port },
    } = this.#options;
    const unix = scheme === 'unix' || scheme === 'unixs';
    if (unix) await this.#options.removeFile(path);
    await listen(this.#server, unix ? { path } : { port, backlog: 4_096, ...(host === '' ? {} : { host }) });
    this.#server.on('error', (error) =>
      this.#options.log.error('listener failed', { url, error: error.message }),
    );
    const address = this.#server.address();
    return address !== null && typeof address === 'object' ? address.port : 0;
  }

  /** Accepts no new connections. Open ones are kept. */
  stopAccepting(): void {
    this.#unwatch();
    if (this.#server.listening) this.#server.close();
  }

  /** Closes the HTTP/1.1 connections of clients. */
  async closeHttp1Clients(): Promise<void> {
    await Promise.all(
      [...this.#http1Clients].map(
        (socket) => new Promise((resolve) => socket.destroy().once('close', resolve)),
      ),
    );
  }

  /** Closes the listener and all its connections at once. */
  async close(): Promise<void> {
    const closed = this.#server.listening
      ? new Promise<void>((resolve) => this.#server.close(() => resolve()))
      : Promise.resolve();
    this.#unwatch();
    for (const socket of [...this.#sockets]) socket.destroy();
    this.#http.close();
    await closed;
  }

  #alpnProtocols(): string[] {
    const { protocols } = this.#options;
    if (protocols === 'grpc') return ['h2'];
    return protocols === 'http' ? ['http/1.1'] : ['h2', 'http/1.1'];
  }

  #secured(socket: tls.TLSSocket): void {
    PacedEnds.of(this.#options.clock).add(socket);
    limitRekeying(socket, this.#options.clock);
    closeAfterLostWrite(socket, this.#options.clock);
    socket.setNoDelay(true);
    socket.on('error', (error) => {
      this.#options.log.debug('connection failed', { remote: socket.remoteAddress, error: error.message });
      // After a damaged record, Node leaves the socket open, and keeps all further bytes in memory.
      socket.destroy();
    });
    if (!this.#options.tls!.accepts(socket)) return void socket.destroy();
    const queue = this.#options.turns.queueOf(socket);
    paceRecords(socket, (job) => queue.run(job));
    if (socket.alpnProtocol === 'h2') this.#http2(socket);
    else if (socket.alpnProtocol === 'http/1.1') this.#http1(socket);
    else this.#sniff(socket);
  }

  /** Reads until the protocol is clear, puts the bytes back, and passes the socket on. */
  #sniff(socket: net.Socket, secure?: tls.Server): void {
    const { clock, turns, memory } = this.#options;
    const timer = clock.after(firstBytesMs, () => socket.destroy());
    // Now, because the address takes a system call, and only one connection is accepted in a turn.
    const queue = turns.queueOf(socket);
    const host = hostOfClient(unnamedClientOf(socket));
    let seen: Buffer = Buffer.alloc(0);
    let isQueued = false;
    let waiting: ClientMemory | undefined;
    const stop = () => {
      timer.cancel();
      waiting?.end();
      socket.off('readable', readInTurn);
      socket.off('close', stop);
    };
    // Thousands of open connections can send their first bytes at the same moment.
    const readInTurn = () => {
      if (!isQueued) {
        isQueued = true;
        queue.run(readQueued);
      }
      if (!isQueued) return;
      waiting ??= memory.open(host, () => socket.destroy());
      waiting.add(unreadBytesOf(socket) - waiting.bytes);
    };
    const readQueued = () => {
      isQueued = false;
      waiting?.end();
      waiting = undefined;
      if (!socket.destroyed) read();
      return false;
    };
    const read = () => {
      const chunk = socket.read() as Buffer | null;
      if (chunk === null) return;
      seen = seen.length === 0 ? chunk : Buffer.concat([seen, chunk]);
      const length = Math.min(seen.length, preface.length);
      const http2 = seen.compare(preface, 0, length, 0, length) === 0;
      if (http2 && seen.length < preface.length) return;
      stop();
      socket.unshift(seen);
      if (http2) {
        this.#http2(socket);
        // Hands the bytes over within this job. Later they would count as new input, which need not wait.
        socket.read();
      } else if (secure !== undefined && seen[0] === tlsHandshake) secure.emit('connection', socket);
      else this.#http1(socket);
    };
    socket.on('readable', readInTurn);
    socket.once('close', stop);
  }

  /** URLs for HTTP only never serve gRPC, because they may be open to clients without a certificate. */
  #http2(socket: net.Socket): void {
    if (this.#options.protocols === 'http') socket.destroy();
    else this.#options.onHttp2(socket);
  }

  #http1(socket: net.Socket): void {
    const { protocols, turns, memory } = this.#options;
    if (protocols === 'grpc' || socket.destroyed) return void socket.destroy();
    this.#http1Clients.add(socket);
    socket.once('close', () => this.#http1Clients.delete(socket));
    this.#http.emit('connection', new PacedSocket(socket, turns.queueOf(socket), memory));
  }
}
