import { afterEach, describe, expect, jest, test } from '@jest/globals';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import {
  type AddressInfo,
  type LookupFunction,
  type Socket,
  connect,
  createServer as createPlainServer,
} from 'node:net';
import { buffer } from 'node:stream/consumers';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type TLSSocket, type TlsOptions, connect as connectTls, createServer } from 'node:tls';
import { limits } from '../../base/limits.ts';
import { authority, member } from '../../testing/certificates.ts';
import { sendClientHello } from '../../testing/client-hello.ts';
import { explicitCurvePem, message, record, times } from '../../testing/made-up-handshakes.ts';
import { ManualClock } from '../../testing/manual-clock.ts';
import type { Link } from '../host.ts';
import { nodeClock } from '../node-clock.ts';
import { nodeNetwork } from '../node-net.ts';
import { secureOptions } from '../secure-options.ts';
import { authoritiesOf } from '../trust/pem.ts';
import { HandshakeBudget } from './handshake-budget.ts';
import { HandshakeInspector } from './handshake-inspector.ts';
import { connectInspected, inspectClients } from './inspected-tls.ts';

const host = '127.0.0.1';
const valid = { ...member, ca: authority, secureOptions: secureOptions(true) };
const slow = { cert: member.cert + explicitCurvePem };
const stops: (() => unknown)[] = [];
afterEach(async () => {
  for (const stop of stops.splice(0)) await stop();
});

async function begin(options: TlsOptions = {}, clientOptions = {}) {
  const server = createServer({ ...valid, requestCert: true, ...options });
  inspectClients(server, nodeClock, () => authoritiesOf(authority));
  await once(server.listen(0, host), 'listening');
  const { port } = server.address() as AddressInfo;
  const client = connectInspected({ ...valid, host, port, ...clientOptions }).on('error', () => {});
  const [raw] = (await once(server, 'connection')) as [Socket];
  stops.push(() => (client.destroy(), raw.destroy(), server.close()));
  return { server, client, port, raw };
}

async function established(options: TlsOptions = {}) {
  const begun = await begin(options);
  const [socket] = (await once(begun.server, 'secureConnection')) as [TLSSocket];
  return { ...begun, socket: socket.on('error', () => {}) };
}

const closed = (socket: Socket) => new Promise((resolve) => socket.once('close', resolve));

describe.each<[string, TlsOptions]>([
  ['TLS 1.2', { maxVersion: 'TLSv1.2' }],
  ['AES-128', { ciphers: 'TLS_AES_128_GCM_SHA256' }],
  ['AES-256', { ciphers: 'TLS_AES_256_GCM_SHA384' }],
  ['ChaCha20', { ciphers: 'TLS_CHACHA20_POLY1305_SHA256' }],
  ['HelloRetryRequest', { ecdhCurve: 'P-384' }],
])('%s', (_name, options) => {
  test('valid certificates are accepted', async () => {
    const { client, socket } = await established(options);
    socket.pipe(socket);
    client.write('ping');
    expect(String(await once(client, 'data'))).toBe('ping');
    expect([client.authorized, socket.authorized, socket.bytesRead]).toEqual([true, true, 4]);
  });

  test("a client's slow chain is refused", async () => {
    const { server } = await begin(options, slow);
    expect(String((await once(server, 'tlsClientError'))[0])).toContain('name the curve');
  });

  test("a server's slow chain is refused", async () => {
    const { client } = await begin({ ...options, ...slow });
    await expect(once(client, 'secureConnect')).rejects.toThrow('name the curve');
  });
});

test('a server that is dialled cannot choose a prime for DHE', async () => {
  const server = createPlainServer().listen(0, host);
  await once(server, 'listening');
  const client = connectInspected({ host, port: (server.address() as AddressInfo).port });
  stops.push(() => (client.destroy(), server.close()));
  const [raw] = (await once(server, 'connection')) as [Socket];
  const [hello] = (await once(raw, 'data')) as [Buffer];
  // The suites follow the headers, the version, the random bytes and the session ID.
  const at = 44 + hello[43]!;
  const suites = hello.toString('hex', at + 2, at + 2 + hello.readUInt16BE(at)).match(/..../g);
  const [ecdheRsa, dheRsa] = ['c02f', '009e'];
  expect(suites).toContain(ecdheRsa);
  expect(suites).not.toContain(dheRsa);
});

test.each(['dials', 'listens'])('a peer that %s with a slow chain gets no link', async (role) => {
  const network = (own: string) =>
    nodeNetwork({ clock: nodeClock, tls: { ...valid, requireClientCert: true, ...(own === role && slow) } });
  const listener = await network('listens').listen(`https://${host}:0`, () => {});
  stops.push(() => listener.close());
  await expect(network('dials').dial(listener.url)).rejects.toThrow();
});

test('bytes that were read before the handshake began are inspected, too', async () => {
  const { server, port } = await established();
  server.prependListener('connection', (raw: Socket) => raw.unshift(record(22, message(25))));
  connect(port, host)
    .on('error', () => {})
    .resume();
  expect(String((await once(server, 'tlsClientError'))[0])).toContain('before the certificate');
});

test.each(['end', 'resetAndDestroy'] as const)(
  'a connection closes after `%s` during the inspection',
  async (how) => {
    const { server, port } = await established();
    const accepted = once(server, 'connection');
    const client = await sendClientHello(port, host);
    await once(client, 'data');
    client[how]();
    await closed((await accepted)[0] as Socket);
  },
);

test('an established connection no longer passes through the inspection', async () => {
  const { socket, client } = await established();
  const receive = jest.spyOn(HandshakeInspector.prototype, 'receive');
  stops.push(() => receive.mockRestore());
  socket.pipe(socket);
  await once(client.end('ping'), 'data');
  expect(receive).not.toHaveBeenCalled();
});

test('the second address of a host is inspected like the first', async () => {
  const lookup: LookupFunction = (_host, _options, callback) =>
    setImmediate(() =>
      callback(
        null,
        ['127.0.0.2', host].map((address) => ({ address, family: 4 })),
      ),
    );
  const { client } = await begin(slow, { host: 'localhost', lookup, autoSelectFamily: true });
  await expect(once(client, 'secureConnect')).rejects.toThrow('name the curve');
});

test('a stranger at the peer port cannot send records without end after its handshake', async () => {
  const network = nodeNetwork({ clock: nodeClock, tls: { ...valid, requireClientCert: true } });
  const listener = await network.listen(`https://${host}:0`, () => {});
  stops.push(() => listener.close());
  const client = connectTls({ host, port: Number(new URL(listener.url).port), ca: authority });
  const ended = closed(client.on('error', () => {}).resume());
  // Each write is a record, as a key update would be.
  for (const part of `GET /${'a'.repeat(limits.inspected_records)} HTTP/1.0\r\n\r\n`)
    await new Promise((resolve) => client.write(part, resolve));
  await ended;
  expect(client.bytesRead).toBe(0);
});

test('a handshake that waits holds one read, and loses neither later bytes nor their end', async () => {
  const clock = new ManualClock();
  const server = createServer({ ...valid, requestCert: true });
  inspectClients(server, clock, () => authoritiesOf(authority));
  await once(server.listen(0, host), 'listening');
  const sent = randomBytes(1_000_000);
  const client = connectTls({ ...valid, host, port: (server.address() as AddressInfo).port }).end(sent);
  stops.push(() => (client.destroy(), server.close()));
  const [raw] = (await once(server, 'connection')) as [Socket];
  while (raw.bytesRead === 0) await nextTurn();
  const helloBytes = raw.bytesRead;
  clock.turn();
  while (raw.bytesRead === helloBytes) await nextTurn();
  for (let i = 0; i < 20; i++) await nextTurn();
  expect(raw.bytesRead - helloBytes).toBeLessThanOrEqual(65_536);
  const secured = once(server, 'secureConnection');
  clock.soon = (fn) => nodeClock.soon(fn);
  clock.turn();
  expect(sent.equals(await buffer((await secured)[0] as TLSSocket))).toBe(true);
});

test('a server that is dialled cannot send records without end after its certificate', async () => {
  const { port } = await established({ maxVersion: 'TLSv1.2' });
  const proxy = createPlainServer().listen(0, host);
  await once(proxy, 'listening');
  const client = connectInspected({ ...valid, host, port: (proxy.address() as AddressInfo).port });
  const [raw] = (await once(proxy, 'connection')) as [Socket];
  const upstream = raw.on('error', () => {}).pipe(connect(port, host));
  stops.push(() => (upstream.destroy(), raw.destroy(), proxy.close()));
  const [answer] = (await once(upstream, 'data')) as [Buffer];
  // OpenSSL skips any number of them.
  const helloRequests = times(limits.inspected_records, record(22, message(0)));
  raw.end(Buffer.concat([answer, ...helloRequests]));
  await expect(once(client, 'secureConnect')).rejects.toThrow('too long');
});

test('a peer port without certificates uses the budget until the proof, and prefers no host', async () => {
  const budget = HandshakeBudget.of(nodeClock);
  const [add, prefer] = [jest.spyOn(budget, 'add'), jest.spyOn(budget, 'prefer')];
  const network = nodeNetwork({ clock: nodeClock, tls: valid });
  const { promise: accepted, resolve } = Promise.withResolvers<Link>();
  const listener = await network.listen(`https://${host}:0`, resolve);
  stops.push(() => (jest.restoreAllMocks(), listener.close()));
  const [near, far] = await Promise.all([network.dial(listener.url), accepted]);
  expect(add).toHaveBeenCalled();
  const usesBudget = async (): Promise<boolean> => {
    add.mockClear();
    near.send(Buffer.of(1));
    await new Promise((received) => (far.onMessage = received));
    return add.mock.calls.length > 0;
  };
  expect(await usesBudget()).toBe(true);
  far.allow(Infinity);
  // This read still takes the old way.
  await usesBudget();
  expect(await usesBudget()).toBe(false);
  expect(prefer).not.toHaveBeenCalled();
});
