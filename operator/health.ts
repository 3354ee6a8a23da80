/** HTTP server for /metrics, /healthz and /readyz. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

export interface HealthServer {
  readonly port: number;
  close(): Promise<void>;
}

/** @throws Error if it cannot listen on the address */
export async function serveHealth(
  { host, port }: { readonly host: string; readonly port: number },
  state: { ready(): boolean; metrics(): Promise<string> },
): Promise<HealthServer> {
  const server = createServer((request, response) => {
    const respond = (code: number, text: string): void =>
      void response.writeHead(code, { 'content-type': 'text/plain; version=0.0.4; charset=utf-8' }).end(text);
    const [pathname] = (request.url ?? '/').split('?');
    if (request.method !== 'GET') return respond(405, 'GET only\n');
    if (pathname === '/healthz') return respond(200, 'ok\n');
    if (pathname === '/readyz')
      return state.ready() ? respond(200, 'ok\n') : respond(503, 'caches are not synced yet\n');
    if (pathname !== '/metrics') return respond(404, 'not found\n');
    state.metrics().then(
      (text) => respond(200, text),
      (error: unknown) => respond(500, `${String(error)}\n`),
    );
  });
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen({ port, ...(host === '' ? {} : { host }) }, resolve);
  });
  return {
    port: (server.address() as AddressInfo).port,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}
