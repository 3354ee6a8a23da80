import grpc from '@grpc/grpc-js';
import { afterEach, describe, expect, jest, test } from '@jest/globals';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import http from 'node:http';
import http2 from 'node:http2';
import https from 'node:https';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import tls from 'node:tls';
import { parseAddresses } from '../../config/urls.ts';
import { nodeClock } from '../../host/node-clock.ts';
import { silent } from '../../host/log.ts';
import { freePort } from '../../testing/replica-urls.ts';
import { certificate, tlsFiles } from '../testing/certificates.ts';
import { TestBackend } from '../testing/backend.ts';
import { Harness, call } from '../testing/harness.ts';
import { getRequest, range } from '../testing/kv-client.ts';
import { CertificateReloader } from './certificate-reloader.ts';

const request = getRequest('a');
const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

async function start(...args: Parameters<typeof Harness.start>): Promise<Harness> {
  const h = await Harness.start(...args);
  closers.push(() => h.close());
  return h;
}

const ca = certificate('test CA');
const files = new Map<string, string>();
async function certificates(clientCertAuth: boolean): Promise<CertificateReloader> {
  const server = certificate('server', ca);
  files.set('cert', server.certPem).set('key', server.keyPem).set('ca', ca.certPem);
  const paths = tlsFiles({ trustedCaFile: clientCertAuth ? 'ca' : '', clientCertAuth });
  const read = (path: string) => Promise.resolve(Buffer.from(files.get(path) ?? ''));
  const made = await CertificateReloader.open(paths, read, nodeClock, silent);
  closers.push(() => made.stop());
  return made;
}

function fetchText(
  url: string,
  options: https.RequestOptions = {},
): Promise<{ status: number; text: string }> {
  return new Promise((resolve, reject) => {
    const agent = { agent: false } as const;
    const get = url.startsWith('https') ? https.get : http.get;
    get(url, { ...agent, ...options }, (response) => {
      let text = '';
      response.on('data', (chunk: Buffer) => (text += String(chunk)));
      response.on('end', () => resolve({ status: response.statusCode!, text }));
    }).on('error', reject);
  });
}

/**
 * Sends bytes one by one, and returns what the server sends until it closes the connection or `enough` holds.
 */
function trickle(port: number, bytes: Buffer, enough: (got: Buffer) => boolean): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const socket = net.connect({ port, host: '127.0.0.1', noDelay: true });
    let got = Buffer.alloc(0) as Buffer;
    socket.on('error', reject);
    socket.on('data', (chunk) => {
      got = Buffer.concat([got, chunk]);
      if (enough(got)) socket.destroy();
    });
    socket.on('close', () => resolve(got));
    void (async () => {
      for (const byte of bytes)
        await new Promise<void>((done) => socket.write(Buffer.from([byte]), () => setImmediate(done)));
    })();
  });
}

describe('plaintext', () => {
  test('gRPC and HTTP/1.1 on one port', async () => {
    const h = await start();
    await call(h.client(), range, request);
    const { status, text } = await fetchText(`http://127.0.0.1:${h.port}/version`);
    expect([status, JSON.parse(text)]).toMatchObject([200, { etcdserver: '3.7.3', etcdcluster: '3.7.0' }]);
    expect((await fetchText(`http://127.0.0.1:${h.port}/nope`)).status).toBe(404);
  });

  test('the protocol is detected even if the first bytes arrive one by one', async () => {
    const h = await start();
    const response = await trickle(
      h.port,
      Buffer.from('PUT /health HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n'),
      () => false,
    );
    expect(String(response)).toContain('405 Method Not Allowed');
    const preface = Buffer.concat([
      Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
      Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]),
    ]);
    const settings = await trickle(h.port, preface, (got) => got.length >= 9);
    expect(settings[3]).toBe(4); // SETTINGS
  });

  test('client URLs serve gRPC only if there are URLs for HTTP', async () => {
    const h = new Harness(await TestBackend.open());
    closers.push(() => h.close());
    const one = parseAddresses('http://127.0.0.1:0');
    const [grpcPort, httpPort, metricsPort] = await h.server.open({
      client: one,
      http: one,
      metrics: one,
      certificates: null,
    });
    h.port = grpcPort!;
    await call(h.client(), range, request);
    await expect(fetchText(`http://127.0.0.1:${grpcPort}/version`)).rejects.toThrow();
    expect((await fetchText(`http://127.0.0.1:${httpPort}/version`)).status).toBe(200);
    expect((await fetchText(`http://127.0.0.1:${metricsPort}/health`)).text).toBe(
      '{"health":"true","reason":""}',
    );
    expect((await fetchText(`http://127.0.0.1:${metricsPort}/version`)).status).toBe(404);
    for (const port of [httpPort!, metricsPort!]) {
      h.port = port;
      await expect(call(h.client(), range, request)).rejects.toThrow();
    }
  });

  test('a unix socket', async () => {
    const dir = mkdtempSync(join(tmpdir(), 'api-'));
    closers.push(() => rmSync(dir, { recursive: true }));
    const h = await start({}, { client: parseAddresses(`unix://${dir}/sock`) });
    await call(h.client({}, undefined, `unix:${dir}/sock`), range, request);
  });

  test('an address in use', async () => {
    const h = await start();
    await expect(
      Harness.start({}, { client: parseAddresses(`http://127.0.0.1:0,http://127.0.0.1:${h.port}`) }),
    ).rejects.toMatchObject({ code: 'EADDRINUSE' });
  });
});

describe('TLS', () => {
  const roots = Buffer.from(ca.certPem);

  test('gRPC, HTTP/1.1 and HTTP/2 on one port', async () => {
    const h = await start(
      {},
      { client: parseAddresses('https://127.0.0.1:0'), certificates: await certificates(false) },
    );
    await call(h.client({}, grpc.credentials.createSsl(roots)), range, request);
    expect((await fetchText(`https://127.0.0.1:${h.port}/readyz`, { ca: roots })).text).toBe('ok\n');
    const session = http2.connect(`https://127.0.0.1:${h.port}`, { ca: roots });
    const stream = session.request({ ':path': '/health' });
    let text = '';
    for await (const chunk of stream) text += String(chunk);
    expect(text).toBe('{"health":"true","reason":""}');
    await new Promise<void>((resolve) => session.close(resolve));
  });

  test('a port that is listed with http and with https serves both, and no other port does', async () => {
    const [port, other] = [await freePort(), await freePort()];
    const client = parseAddresses(
      `https://127.0.0.1:${other},http://127.0.0.1:${port},https://127.0.0.1:${port}`,
    );
    const h = await start({}, { client, certificates: await certificates(false) });
    for (const credentials of [grpc.credentials.createSsl(roots), grpc.credentials.createInsecure()])
      await call(h.client({}, credentials, `127.0.0.1:${port}`), range, request);
    for (const scheme of ['http', 'https'])
      expect((await fetchText(`${scheme}://127.0.0.1:${port}/readyz`, { ca: roots })).text).toBe('ok\n');
    await expect(fetchText(`http://127.0.0.1:${other}/readyz`)).rejects.toThrow();
  });

  test('without ALPN, the first bytes decide', async () => {
    const h = await start(
      {},
      { client: parseAddresses('https://127.0.0.1:0'), certificates: await certificates(false) },
    );
    const socket = tls.connect({ port: h.port, host: '127.0.0.1', ca: roots });
    socket.write('GET /readyz HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n');
    let text = '';
    for await (const chunk of socket) text += String(chunk);
    expect(text).toContain('200 OK');
  });

  test('the certificate of a client is not parsed again for each HTTP/1.1 request', async () => {
    const h = await start(
      {},
      { client: parseAddresses('https://127.0.0.1:0'), certificates: await certificates(true) },
    );
    const { certPem: cert, keyPem: key } = certificate('client', ca);
    const agent = new https.Agent({ keepAlive: true, ca: roots, cert, key });
    closers.push(() => agent.destroy());
    const send = (method: string, path: string) =>
      fetchText(`https://127.0.0.1:${h.port}${path}`, { agent, method });
    await send('GET', '/health');
    const parsed = jest.spyOn(tls.TLSSocket.prototype, 'getPeerCertificate');
    closers.push(() => parsed.mockRestore());
    expect((await send('GET', '/health')).status).toBe(200);
    expect((await send('POST', '/v3/maintenance/status')).status).toBe(200);
    expect(parsed).not.toHaveBeenCalled();
  });

  test('client certificates are required and verified', async () => {
    const names: unknown[] = [];
    const h = await start(
      {},
      { client: parseAddresses('https://127.0.0.1:0'), certificates: await certificates(true) },
    );
    const { open } = h.backend.watch;
    h.backend.watch.open = (output) => (names.push(output), open(output));
    const me = certificate('client one', ca);
    const stranger = certificate('stranger', certificate('other CA'));
    const credentials = (who: { keyPem: string; certPem: string }) =>
      grpc.credentials.createSsl(roots, Buffer.from(who.keyPem), Buffer.from(who.certPem));
    await call(h.client({}, credentials(me)), range, request);
    const deadline = () => ({ deadline: new Date(Date.now() + 2_000) });
    await expect(call(h.client({}, credentials(stranger)), range, request, deadline())).rejects.toBeDefined();
    await expect(
      call(h.client({}, grpc.credentials.createSsl(roots)), range, request, deadline()),
    ).rejects.toBeDefined();
    await expect(fetchText(`https://127.0.0.1:${h.port}/version`, { ca: roots })).rejects.toThrow();
    expect(
      (
        await fetchText(`https://127.0.0.1:${h.port}/version`, {
          ca: roots,
          cert: me.certPem,
          key: me.keyPem,
        })
      ).status,
    ).toBe(200);
  });

  test('a client cannot renegotiate, which would replace the certificate that was verified', async () => {
    const used = await certificates(true);
    const h = await start({}, { client: parseAddresses('https://127.0.0.1:0'), certificates: used });
    const { certPem: cert, keyPem: key } = certificate('alice', ca);
    const renegotiate = async (): Promise<unknown> => {
      const options = { host: '127.0.0.1', port: h.port, ca: roots, cert, key };
      const socket = tls.connect({ ...options, maxVersion: 'TLSv1.2' }).resume();
      closers.push(() => socket.destroy());
      await once(socket, 'secureConnect');
      return new Promise((resolve) => socket.on('error', resolve).renegotiate({}, resolve));
    };
    expect(await renegotiate()).toMatchObject({ code: 'ERR_SSL_NO_RENEGOTIATION' });
    const renewed = certificate('server', ca);
    files.set('cert', renewed.certPem).set('key', renewed.keyPem);
    await used.reload();
    expect(await renegotiate()).toMatchObject({ code: 'ERR_SSL_NO_RENEGOTIATION' });
  });

  test('a failed handshake is logged with its reason, but not each time', async () => {
    const warnings: unknown[] = [];
    const h = await start(
      { log: { ...silent, warn: (_, fields) => void warnings.push(fields?.['error']) } },
      { client: parseAddresses('https://127.0.0.1:0'), certificates: await certificates(true) },
    );
    const fetchAs = ({ certPem: cert, keyPem: key }: typeof ca) =>
      fetchText(`https://127.0.0.1:${h.port}/version`, { ca: roots, cert, key });
    // As a load balancer probes the port.
    await new Promise((resolve) => net.connect(h.port, '127.0.0.1').end().resume().on('close', resolve));
    const stranger = certificate('stranger', certificate('other CA'));
    for (let i = 0; i < 3; i++) await expect(fetchAs(stranger)).rejects.toThrow();
    await fetchAs(certificate('known', ca));
    expect(warnings).toEqual([
      'UNABLE_TO_VERIFY_LEAF_SIGNATURE: x509: certificate signed by unknown authority',
    ]);
  });

  test('renewed certificates are used once key and certificate match', async () => {
    const used = await certificates(false);
    const h = await start({}, { client: parseAddresses('https://127.0.0.1:0'), certificates: used });
    const serial = () =>
      new Promise<string>((resolve, reject) => {
        const socket = tls.connect(
          { port: h.port, host: '127.0.0.1', ca: roots, ALPNProtocols: ['h2'] },
          () => {
            resolve(socket.getPeerCertificate().serialNumber);
            socket.destroy();
          },
        );
        socket.on('error', reject);
      });
    const before = await serial();
    const renewed = certificate('server', ca);
    files.set('cert', renewed.certPem);
    await used.reload(); // The key does not match yet.
    expect(await serial()).toBe(before);
    files.set('key', renewed.keyPem);
    await used.reload();
    expect(await serial()).not.toBe(before);
  });

  test('plaintext on a TLS port is refused and does not affect other clients', async () => {
    const h = await start(
      {},
      { client: parseAddresses('https://127.0.0.1:0'), certificates: await certificates(false) },
    );
    await expect(fetchText(`http://127.0.0.1:${h.port}/version`)).rejects.toThrow();
    await call(h.client({}, grpc.credentials.createSsl(roots)), range, request);
  });
});

describe.each(['/v3/kv/range', '/unknown'])('a chunked request for %s', (path) => {
  /** Sends it, and a second request. @returns whether that is answered */
  async function isConnectionKept(chunks: number): Promise<boolean> {
    const socket = net.connect((await start()).port, '127.0.0.1').on('error', () => {});
    let received = '';
    socket.on('data', (bytes: Buffer) => (received += bytes.toString()));
    socket.write(
      `POST ${path} HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n${'1\r\n \r\n'.repeat(chunks)}` +
        '0\r\n\r\nGET /version HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n',
    );
    await new Promise((resolve) => socket.once('close', resolve));
    return received.includes('etcdserver":');
  }

  test('may have many small chunks', async () => {
    expect(await isConnectionKept(20_000)).toBe(true);
  });
});

test('pipelined requests are all answered, even if the client closes its side and reads late', async () => {
  const socket = net.connect((await start()).port, '127.0.0.1');
  await new Promise<void>((resolve) =>
    socket.end('GET /version HTTP/1.1\r\nHost: x\r\n\r\n'.repeat(500), resolve),
  );
  let text = '';
  for await (const chunk of socket) text += String(chunk);
  expect(text.match(/200 OK/g)).toHaveLength(500);
});

test('a request is answered even if the client closes its side right after it', async () => {
  const h = await start();
  const body = `${' '.repeat(60_000)}{"key":"aw==","serializable":true}`;
  const socket = net.connect(h.port, '127.0.0.1');
  const request = `POST /v3/kv/range HTTP/1.1\r\nHost: x\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
  await new Promise<void>((resolve) => socket.end(request, resolve));
  let text = '';
  for await (const chunk of socket) text += String(chunk);
  expect(text).toContain('200 OK');
});
