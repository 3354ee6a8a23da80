/** Servers and proxies on loopback that only record who arrives, to compare two clients of Kubernetes. */
import { once } from 'node:events';
import { createServer as createHttpServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import {
  connect,
  createServer as createTcpServer,
  type AddressInfo,
  type Server,
  type Socket,
} from 'node:net';
import type { TLSSocket } from 'node:tls';
import { authority, member } from '../../../datastore/testing/certificates.ts';

export class Witnesses implements Disposable {
  readonly #servers: Server[] = [];
  readonly #seen = new Set<string>();

  /** What has arrived since the last call. */
  take(): string {
    const seen = [...this.#seen].join('; ');
    this.#seen.clear();
    return seen;
  }

  /** Records the namespace and the identity of each request, and refuses it. Returns its port. */
  apiserver(name: string, secure = true): Promise<number> {
    const record = (request: IncomingMessage, response: ServerResponse): void => {
      const [, prefix, namespace] = /^(.*?)\/apis?\/.*namespaces\/([^/]+)/.exec(request.url ?? '') ?? [];
      const socket = request.socket as Partial<TLSSocket>;
      const impersonation = Object.entries(request.headersDistinct)
        .filter(([header]) => header.startsWith('impersonate-'))
        .map(([header, values]) => `${header.replace('impersonate-', '')}=${values?.join('+')}`);
      const certificate = socket.getPeerCertificate?.().subject?.CN;
      const identity = [request.headers.authorization, certificate, ...impersonation.sort()];
      this.#seen.add([`${name}${prefix}`, namespace, ...identity].filter(Boolean).join(' '));
      response.writeHead(403, { connection: 'close' }).end();
    };
    const tls = { ...member, ca: authority, requestCert: true, rejectUnauthorized: false };
    return this.#listen(secure ? createHttpsServer(tls, record) : createHttpServer(record));
  }

  /** Returns its port. Like the SOCKS proxy, it leads to loopback, whatever the host. */
  httpProxy(): Promise<number> {
    const server = createHttpServer().on('connect', ({ url = '' }, socket: Socket) => {
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
      this.#tunnel('proxy', socket, Number(url.split(':').at(-1)));
    });
    return this.#listen(server);
  }

  socksProxy(): Promise<number> {
    const server = createTcpServer((socket) =>
      socket.once('data', () => {
        socket.write(Buffer.from([5, 0]));
        socket.once('data', (request: Buffer) => {
          socket.write(Buffer.from([5, 0, 0, 1, 0, 0, 0, 0, 0, 0]));
          const target = request[3] === 3 ? 'name' : 'address';
          this.#tunnel(`socks by ${target}`, socket, request.readUInt16BE(request.length - 2));
        });
      }),
    );
    return this.#listen(server);
  }

  #tunnel(name: string, socket: Socket, port: number): void {
    this.#seen.add(name);
    const upstream = connect(port, '127.0.0.1').on('error', () => socket.destroy());
    socket.on('error', () => upstream.destroy());
    socket.pipe(upstream).pipe(socket);
  }

  async #listen(server: Server): Promise<number> {
    this.#servers.push(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return (server.address() as AddressInfo).port;
  }

  [Symbol.dispose](): void {
    for (const server of this.#servers) server.close();
  }
}
