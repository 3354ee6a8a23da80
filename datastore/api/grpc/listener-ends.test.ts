/** Connections that end irregularly. */
import { afterEach, expect, test } from '@jest/globals';
import { once } from 'node:events';
import net from 'node:net';
import { Duplex } from 'node:stream';
import { text as readText } from 'node:stream/consumers';
import tls from 'node:tls';
import { limits } from '../../base/limits.ts';
import { parseAddresses } from '../../config/urls.ts';
import { silent } from '../../host/log.ts';
import { nodeClock } from '../../host/node-clock.ts';
import { authority, member } from '../../testing/certificates.ts';
import { ManualClock } from '../../testing/manual-clock.ts';
import { Overload } from '../overload.ts';
import { tlsFiles } from '../testing/certificates.ts';
import { until } from '../testing/harness.ts';
import { CertificateReloader } from './certificate-reloader.ts';
import { ApiListener } from './listener.ts';

const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

async function listen({ secure = false } = {}) {
  const clock = {
    ...nodeClock,
    after: (ms: number, fn: () => void) => nodeClock.after(ms === limits.lost_write_check_ms ? 5 : ms, fn),
  };
  const closed: string[] = [];
  const read = (path: string) => Promise.resolve(Buffer.from(member[path as 'cert' | 'key']));
  const files = tlsFiles({ trustedCaFile: '', clientCertAuth: false });
  const certificates = await CertificateReloader.open(files, read, new ManualClock(), silent);
  const served: net.Socket[] = [];
  const listener = new ApiListener({
    address: parseAddresses(`${secure ? 'https' : 'http'}://127.0.0.1:0`)[0]!,
    protocols: 'grpc+http',
    clock,
    log: silent,
    overload: new Overload(Infinity, nodeClock, silent),
    tls: certificates,
    onHttp2: (socket) => served.push(socket.resume()),
    onRequest: ({ url = '' }, response) => {
      response.once('close', () => closed.push(url));
      response.end('answer');
    },
    removeFile: () => Promise.resolve(),
  });
  const target = { host: '127.0.0.1', port: await listener.open() };
  closers.push(() => listener.close());
  const connect = (text: string) => {
    const raw = net.connect(target);
    const socket = secure ? tls.connect({ host: target.host, socket: raw, ca: authority }) : raw;
    closers.push(() => socket.destroy());
    const client = { raw, socket, answer: '' };
    socket.on('error', () => {}).on('data', (bytes) => (client.answer += String(bytes)));
    socket.write(text);
    return client;
  };
  return { target, served, closed, connect };
}

test.each([
  ['400 Bad Request', 'nonsense\r\n'],
  ['431 Request Header Fields Too Large', `GET / HTTP/1.1\r\nHost: ${'x'.repeat(20_000)}`],
])('an invalid request gets %s', async (status, text) => {
  const client = (await listen()).connect(text);
  await once(client.socket, 'close');
  expect(client.answer).toBe(`HTTP/1.1 ${status}\r\nConnection: close\r\n\r\n`);
});

/** Sends a request in one packet with the end of the TLS handshake. */
async function sendWithHandshake(target: { host: string; port: number }, request: string) {
  const raw = net.connect(target);
  const records: Buffer[] = [];
  const write = (chunk: Buffer, _encoding: string, done: () => void): void => {
    if (raw.bytesWritten === 0) raw.write(chunk);
    else records.push(chunk);
    done();
  };
  const below = new Duplex({ read() {}, write });
  raw.on('data', (bytes) => below.push(bytes)).on('end', () => below.push(null));
  const socket = tls.connect({ host: target.host, socket: below, ca: authority });
  closers.push(() => socket.destroy());
  await new Promise((resolve) => socket.write(request, resolve));
  raw.write(Buffer.concat(records));
  return { raw, socket };
}

test('an invalid request that arrives with the end of the TLS handshake gets 400', async () => {
  const { socket } = await sendWithHandshake((await listen({ secure: true })).target, 'nonsense\r\n');
  expect(await readText(socket)).toBe('HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n');
});

test('a connection that is reset right after its TLS handshake and a request is closed', async () => {
  const { target, closed } = await listen({ secure: true });
  const { raw } = await sendWithHandshake(target, 'GET / HTTP/1.1\r\nHost: x\r\n\r\n');
  raw.resetAndDestroy();
  await until(() => closed.length === 1);
});

test('a TLS connection whose client does not read stays open', async () => {
  const { served, connect } = await listen({ secure: true });
  connect('PRI ').socket.pause();
  await until(() => served.length === 1);
  served[0]!.write(Buffer.alloc(16 * 1_048_576));
  await new Promise<void>((resolve) => nodeClock.after(50, resolve));
  expect(served[0]!.destroyed).toBe(false);
});
