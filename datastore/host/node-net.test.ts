import { createConnection, createServer, type AddressInfo, type Socket } from 'node:net';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { get, type IncomingMessage } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { tmpdir } from 'node:os';
import { Agent, get as getTls } from 'node:https';
import { connect as connectTls, createServer as createTlsServer, type TLSSocket } from 'node:tls';
import { afterEach, describe, expect, test } from '@jest/globals';
import { WebSocket, WebSocketServer } from 'ws';
import { limits } from '../base/limits.ts';
import { authority, member, renewed, stranger } from '../testing/certificates.ts';
import { sendClientHello } from '../testing/client-hello.ts';
import { ManualClock } from '../testing/manual-clock.ts';
import type { Link } from './host.ts';
import { networkContract } from './network.contract.ts';
import { nodeClock } from './node-clock.ts';
import { nodeNetwork, type NodeNetwork, type TlsMaterial } from './node-net.ts';

networkContract('nodeNetwork', () => {
  const network = nodeNetwork({ clock: nodeClock });
  return Promise.resolve({
    network,
    address: '127.0.0.1',
    listen: (onLink) => network.listen('http://127.0.0.1:0', onLink),
    until: async (condition) => {
      while (!condition()) await new Promise((resolve) => setTimeout(resolve, 1));
    },
    cleanUp: () => Promise.resolve(),
  });
});

const stops: (() => unknown)[] = [];
afterEach(async () => {
  for (const stop of stops.splice(0).reverse()) await stop();
});

interface LinkPair {
  readonly dialled: Link;
  readonly accepted: Link;
  readonly url: string;
}

async function pair(server: NodeNetwork, client: NodeNetwork = server, scheme = 'http'): Promise<LinkPair> {
  let accept = (_link: Link): void => {};
  const accepted = new Promise<Link>((resolve) => (accept = resolve));
  const listener = await server.listen(`${scheme}://127.0.0.1:0`, (link) => accept(link));
  stops.push(() => listener.close());
  const dialled = await client.dial(listener.url);
  const links = { dialled, accepted: await accepted, url: listener.url };
  for (const link of [links.dialled, links.accepted]) link.allow(Infinity);
  return links;
}

const plain = (): NodeNetwork => nodeNetwork({ clock: nodeClock });
const secure = (tls: TlsMaterial): NodeNetwork => nodeNetwork({ clock: nodeClock, tls });
const received = (link: Link): Promise<Uint8Array> => new Promise((resolve) => (link.onMessage = resolve));
const closed = (link: Link): Promise<[number, string]> =>
  new Promise((resolve) => (link.onClose = (code, reason) => resolve([code, reason])));
const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();

/** The servers' ends of the connections that are accepted from now on. */
function acceptedSockets(): Socket[] {
  const sockets: Socket[] = [];
  const add = (message: unknown): void => void sockets.push((message as { socket: Socket }).socket);
  subscribe('net.server.socket', add);
  stops.push(() => unsubscribe('net.server.socket', add));
  return sockets;
}

describe('links', () => {
  test.each(['http', 'https'])('carry whole messages in both directions, in order (%s)', async (scheme) => {
    const tls = { ...member, ca: authority };
    const { dialled, accepted } = await pair(secure(tls), secure(tls), scheme);
    const got: string[] = [];
    const all = new Promise<void>((resolve) => {
      accepted.onMessage = (message) => void (got.push(text(message)) === 100 && resolve());
    });
    for (let i = 0; i < 100; i++) dialled.send(Buffer.from(`message ${i}`));
    await all;
    expect(got).toEqual(Array.from({ length: 100 }, (_, i) => `message ${i}`));
    const back = received(dialled);
    accepted.send(Buffer.from('back'));
    expect(text(await back)).toBe('back');
    expect(accepted.remote).toMatch(/^127\.0\.0\.1:\d+$/);
  });

  test.each(['unix', 'unixs'])('connect through a socket file (%s)', async (scheme) => {
    const dir = await mkdtemp(`${tmpdir()}/peer-`);
    stops.push(() => rm(dir, { recursive: true }));
    const url = `${scheme}://${dir}/socket:1`;
    const network = secure({ ...member, ca: authority, requireClientCert: true });
    const { promise: accepted, resolve } = Promise.withResolvers<Link>();
    const listener = await network.listen(url, resolve);
    stops.push(() => listener.close());
    const dialled = await network.dial(`${url}/?proof=1`);
    dialled.send(Buffer.from('hello'));
    expect(text(await received(await accepted))).toBe('hello');
    expect(await accepted).toMatchObject({ path: '/?proof=1', proven: scheme === 'unixs' });
    const distrusting = secure({ ...member }).dial(url);
    if (scheme === 'unixs') await expect(distrusting).rejects.toThrow(/certificate/);
    else await distrusting;
  });

  // The kernel rejects a broadcast address already during connect(), as it does any address when the
  // interface is down.
  test.each(['http', 'https'])(
    'that fail at once are rejected, and do not end the process (%s)',
    async (scheme) => {
      await expect(
        secure({ ca: authority }).dial(`${scheme}://peer.test:1`, '255.255.255.255'),
      ).rejects.toThrow(/EACCES|ENETUNREACH/);
    },
  );

  test('deliver what was sent during a pause, and the close, when they continue', async () => {
    const { dialled, accepted } = await pair(plain());
    const got: string[] = [];
    accepted.onMessage = (message) => void got.push(text(message));
    accepted.setPaused!(true);
    dialled.send(Buffer.from('waits'));
    // A round trip on another link takes at least as long as the message.
    await pair(plain());
    expect(got).toEqual([]);
    dialled.close(4_000, 'done');
    accepted.setPaused!(false);
    expect([await closed(accepted), got]).toEqual([[4_000, 'done'], ['waits']]);
  });

  test('keep messages and the close until there are handlers', async () => {
    const { dialled, accepted } = await pair(plain());
    dialled.send(Buffer.from('early'));
    dialled.send(Buffer.from('bird'));
    dialled.close(4_000, 'done');
    await closed(dialled);
    await new Promise((resolve) => setImmediate(resolve));
    const got: string[] = [];
    accepted.onMessage = (message) => void got.push(text(message));
    expect(got).toEqual(['early', 'bird']);
    expect(await closed(accepted)).toEqual([4_000, 'done']);
  });

  test('carry the largest frame unchanged; a larger message breaks the link', async () => {
    const { dialled, accepted } = await pair(plain());
    const largest = Buffer.alloc(limits.frame_bytes, 'f');
    const arrival = received(accepted);
    dialled.send(largest);
    expect(dialled.bufferedBytes).toBeGreaterThan(0);
    expect(Buffer.compare(await arrival, largest)).toBe(0);
    expect(largest.every((byte) => byte === 'f'.charCodeAt(0))).toBe(true);
    const end = closed(accepted);
    dialled.send(Buffer.alloc(limits.frame_bytes + 1_000_000));
    expect((await end)[0]).toBe(1_006);
  });

  test('ignore calls after the close, and cut a long reason', async () => {
    const { dialled, accepted } = await pair(plain());
    const end = closed(accepted);
    dialled.close(4_001, 'x'.repeat(500));
    dialled.close(4_001, 'again');
    expect(await end).toEqual([4_001, 'x'.repeat(123)]);
    await closed(dialled);
    dialled.send(Buffer.from('late'));
  });

  test('break when their listener closes, which frees the port', async () => {
    const network = plain();
    const links: Link[] = [];
    const listener = await network.listen('http://127.0.0.1:0', (link) => void links.push(link));
    const dialled = await network.dial(listener.url);
    await listener.close();
    expect((await closed(dialled))[0]).toBe(1_006);
    const again = await network.listen(listener.url, () => {});
    await again.close();
  });
});

describe('a peer that has not proven anything', () => {
  /** Keeps connections that have been opened, and how many of them are closed. */
  async function strangers(clock = new ManualClock()) {
    const accepted: Link[] = [];
    const listener = await nodeNetwork({ clock }).listen('http://127.0.0.1:0', (link) => accepted.push(link));
    stops.push(() => listener.close());
    const port = Number(new URL(listener.url).port);
    const connect = async () => {
      const socket = createConnection(port, '127.0.0.1')
        .resume()
        .on('error', () => {});
      stops.push(() => socket.destroy());
      await once(socket, 'connect');
      return socket;
    };
    return { clock, accepted, connect, url: listener.url };
  }

  test('may send only as much as a handshake needs', async () => {
    const { accepted, url } = await strangers();
    const dialled = await plain().dial(url);
    await new Promise((resolve) => setImmediate(resolve));
    const got = received(accepted[0]!);
    dialled.send(Buffer.alloc(limits.hello_bytes));
    expect(await got).toHaveLength(limits.hello_bytes);
    const end = closed(accepted[0]!);
    dialled.send(Buffer.alloc(limits.frame_bytes));
    expect(await end).toEqual([1_006, 'peer sent too much before the handshake was over']);
  });

  test('may send only a few HTTP requests', async () => {
    const { connect } = await strangers();
    const socket = await connect();
    let parsed = 0;
    const count = (): void => void parsed++;
    subscribe('http.server.request.start', count);
    stops.push(() => unsubscribe('http.server.request.start', count));
    socket.end('GET / HTTP/1.1\r\nHost: x\r\n\r\n'.repeat(1_000));
    await new Promise((resolve) => socket.once('close', resolve));
    expect(parsed).toBeGreaterThan(0);
    expect(parsed).toBeLessThan(30);
  });

  test('has a limited time, also for the HTTP request', async () => {
    const { clock, connect, accepted, url } = await strangers();
    const member = await plain().dial(url);
    accepted[0]!.allow(Infinity);
    const sockets = acceptedSockets();
    const silent = await connect();
    const slow = await connect();
    slow.write('GET / HTTP/1.1\r\nHost: ');
    // A socket that is closed with unread input resets its connection.
    while (sockets[1]?.bytesRead !== slow.bytesWritten) await sleep(1);
    const ends = Promise.all([once(silent, 'close'), once(slow, 'close')]);
    clock.advance(limits.handshake_ms);
    await ends;
    const got = received(member);
    accepted[0]!.send(Buffer.from('still there'));
    expect(text(await got)).toBe('still there');
  });

  test('yields to new ones if there are too many', async () => {
    const { connect, url, accepted } = await strangers();
    const first = await connect();
    const end = once(first, 'close');
    await Promise.all(Array.from({ length: limits.unproven_sockets }, connect));
    await end;
    await plain().dial(url);
    expect(accepted).toHaveLength(1);
  });
});

describe('errors', () => {
  test('a port that is closed, and an unknown scheme', async () => {
    const listener = await plain().listen('http://127.0.0.1:0', () => {});
    await listener.close();
    await expect(plain().dial(listener.url)).rejects.toThrow('ECONNREFUSED');
    await expect(async () => plain().dial('ftp://127.0.0.1:1')).rejects.toThrow(
      'http, https, unix or unixs expected',
    );
  });

  test('a socket file whose name is a number is not taken for a TCP port', async () => {
    const listener = await plain().listen('http://localhost:0', () => {});
    stops.push(() => listener.close());
    await expect(plain().dial(`unix://${new URL(listener.url).port}`)).rejects.toThrow('ENOENT');
  });

  test('a port that is in use', async () => {
    const listener = await plain().listen('http://127.0.0.1:0', () => {});
    stops.push(() => listener.close());
    await expect(plain().listen(listener.url, () => {})).rejects.toMatchObject({ code: 'EADDRINUSE' });
  });

  test('a server that never answers', async () => {
    const mute = createServer((socket) => void socket.resume().on('error', () => {}));
    await new Promise<void>((resolve) => mute.listen(0, '127.0.0.1', resolve));
    const clock = new ManualClock();
    const dialled = nodeNetwork({ clock }).dial(`http://127.0.0.1:${(mute.address() as AddressInfo).port}`);
    await once(mute, 'connection');
    clock.advance(limits.dial_timeout_ms);
    await expect(dialled).rejects.toThrow(/^timed out$/);
    await new Promise((resolve) => mute.close(resolve));
  });

  test('an ordinary HTTP request gets status 426', async () => {
    const listener = await plain().listen('http://127.0.0.1:0', () => {});
    stops.push(() => listener.close());
    const status = await new Promise((resolve) =>
      get(listener.url, (answer) => resolve(answer.resume().statusCode)),
    );
    expect(status).toBe(426);
  });
});

describe('TLS', () => {
  const trusted = { ...member, ca: authority };

  test('a server with a certificate of an unknown authority is rejected', async () => {
    await expect(pair(secure(stranger), secure(trusted), 'https')).rejects.toThrow();
  });

  test('with requireClientCert, peers without a certificate of the authority are rejected', async () => {
    const server = secure({ ...trusted, requireClientCert: true });
    const { url } = await pair(server, secure(trusted), 'https');
    await expect(secure({ ca: authority }).dial(url)).rejects.toThrow();
    await expect(secure({ ...stranger, ca: authority }).dial(url)).rejects.toThrow();
  });

  test('a peer with a certificate of an unknown authority is told why it is rejected', async () => {
    const failures: string[] = [];
    const onFailure = ({ message }: Error) => void failures.push(message);
    const server = secure({ ...trusted, requireClientCert: true, onFailure });
    const { url } = await pair(server, secure(trusted), 'https');
    const dialled = secure({ ...stranger, ca: authority }).dial(url);
    await expect(dialled).rejects.toThrow(/^remote error: tls: bad certificate: .*--peer-trusted-ca-file/);
    expect(failures).toHaveLength(1);
    await expect(dialled).rejects.toThrow(failures[0]);
  });

  test.each([
    ['without a certificate', {}],
    ['with a certificate of an unknown authority', stranger],
  ])('a peer %s does not get a link by resuming its TLS session', async (_what, own) => {
    const { url } = await pair(secure({ ...trusted, requireClientCert: true }), secure(trusted), 'https');
    const agent = new Agent({ ...own, ca: authority });
    for (let attempt = 0; attempt < 2; attempt++) {
      const socket = new WebSocket(url, { agent }).on('error', () => {});
      const [, response] = (await Promise.race([
        once(socket, 'unexpected-response'),
        once(socket, 'open'),
      ])) as [unknown, IncomingMessage?];
      expect(response?.statusCode).toBe(495);
      expect((response!.socket as TLSSocket).isSessionReused()).toBe(false);
      socket.terminate();
    }
  });

  test('a peer cannot renegotiate, which would replace the certificate that was verified', async () => {
    const { url } = await pair(secure({ ...trusted, requireClientCert: true }), secure(trusted), 'https');
    const port = Number(new URL(url).port);
    const socket = connectTls({ ...trusted, host: '127.0.0.1', port, maxVersion: 'TLSv1.2' }).resume();
    stops.push(() => socket.destroy());
    await once(socket, 'secureConnect');
    const outcome = await new Promise((resolve) => socket.on('error', resolve).renegotiate({}, resolve));
    expect(outcome).toMatchObject({ code: 'ERR_SSL_NO_RENEGOTIATION' });
  });

  test('a peer that is dialled cannot renegotiate either', async () => {
    const server = createTlsServer({ ...trusted, maxVersion: 'TLSv1.2' });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    stops.push(() => server.close());
    const dialled = secure(trusted).dial(`https://127.0.0.1:${(server.address() as AddressInfo).port}`);
    const failed = expect(dialled).rejects.toThrow();
    const [socket] = (await once(server, 'secureConnection')) as [TLSSocket];
    await once(socket, 'data');
    const outcome = await new Promise((resolve) => socket.on('error', resolve).renegotiate({}, resolve));
    socket.destroy();
    await failed;
    expect(outcome).toMatchObject({ code: 'ERR_SSL_NO_RENEGOTIATION' });
  });

  test('an ordinary HTTP request without a certificate is rejected and disconnected', async () => {
    const { url } = await pair(secure({ ...trusted, requireClientCert: true }), secure(trusted), 'https');
    const response = await new Promise<IncomingMessage>((resolve) => getTls(url, { ca: authority }, resolve));
    expect(response.resume()).toMatchObject({ statusCode: 495, headers: { connection: 'close' } });
  });

  test('with requireClientCert, links know whom the certificate of the other side names', async () => {
    const mutual = secure({ ...trusted, requireClientCert: true });
    const { dialled, accepted } = await pair(mutual, mutual, 'https');
    for (const { certificate, proven } of [dialled, accepted]) {
      expect(proven).toBe(true);
      expect(['member', 'localhost', '127.0.0.1'].every((name) => certificate!.names(name))).toBe(true);
      expect(certificate!.names('another')).toBe(false);
    }
    const oneSided = await pair(secure(trusted), secure(trusted), 'https');
    expect([oneSided.dialled.proven, oneSided.accepted.proven]).toEqual([false, false]);
  });

  test('a link over TLS outlives the time for the handshake, and silent connections do not', async () => {
    const clock = new ManualClock();
    clock.soon = (fn) => nodeClock.soon(fn);
    const server = nodeNetwork({ clock, tls: { ...trusted, requireClientCert: true } });
    const { dialled, accepted, url } = await pair(server, secure(trusted), 'https');
    const sockets = acceptedSockets();
    const silent = createConnection(Number(new URL(url).port), '127.0.0.1').resume();
    while (sockets.length === 0) await sleep(1);
    const end = once(silent, 'close');
    clock.advance(limits.handshake_ms);
    await end;
    const got = received(dialled);
    accepted.send(Buffer.from('still there'));
    expect(text(await got)).toBe('still there');
  });

  test('handshakes wait when their time is used up', async () => {
    const clock = new ManualClock();
    clock.soon = (fn) => nodeClock.soon(fn);
    const server = nodeNetwork({ clock, tls: { ...trusted, requireClientCert: true } });
    const { url } = await pair(server, secure(trusted), 'https');
    const greet = async (from: string) => {
      const socket = await sendClientHello(Number(new URL(url).port), from);
      stops.push(() => socket.destroy());
      return socket;
    };
    clock.lookMs = limits.handshakes_turn_ms;
    await once(await greet('127.0.0.2'), 'data');
    const second = await greet('127.0.0.1');
    for (let i = 0; i < 3; i++) await greet('127.0.0.3');
    expect(second.bytesRead).toBe(0);
    clock.advance(limits.handshakes_pause_max_ms);
    await once(second, 'data');
  });

  test('WebSockets without TLS are rejected', async () => {
    const { url } = await pair(secure(trusted), secure(trusted), 'https');
    await expect(plain().dial(url.replace('https', 'http'))).rejects.toThrow();
  });

  test('new certificates apply to new connections, and existing ones stay', async () => {
    const server = secure({ ...stranger, requireClientCert: false });
    const client = secure(trusted);
    const listener = await server.listen('https://127.0.0.1:0', () => {});
    stops.push(() => listener.close());
    await expect(client.dial(listener.url)).rejects.toThrow();
    server.reloadTls({ ...member, ca: authority });
    const link = await client.dial(listener.url);
    let ended = false;
    link.onClose = () => (ended = true);
    server.reloadTls({ ...renewed, ca: authority });
    await client.dial(listener.url);
    expect(ended).toBe(false);
  });
});

describe('keepalive', () => {
  test('a link on which nothing arrives is closed after deadMs', async () => {
    const clock = new ManualClock();
    // A proxy that passes on the upgrade, and nothing after it.
    const { url } = await pair(plain());
    const proxied = createServer((socket) => {
      const upstream = createConnection(Number(new URL(url).port), '127.0.0.1');
      upstream.once('data', (upgrade) => socket.write(upgrade));
      socket.once('data', (request) => upstream.write(request));
      for (const end of [socket, upstream]) end.on('error', () => {});
      stops.push(() => (socket.destroy(), upstream.destroy()));
    });
    await new Promise<void>((resolve) => proxied.listen(0, '127.0.0.1', resolve));
    stops.push(() => new Promise((resolve) => proxied.close(resolve)));
    const link = await nodeNetwork({ clock }).dial(
      `http://127.0.0.1:${(proxied.address() as AddressInfo).port}`,
    );
    let end: [number, string] | undefined;
    link.onClose = (code, reason) => (end = [code, reason]);
    clock.advance(9_000);
    expect(end).toBeUndefined();
    clock.advance(3_000);
    expect(end).toEqual([1_006, 'no sign of life from the peer']);
  });

  test.each([
    ['is late', 2_000, 0, 51_000],
    ['is overtaken by data', null, 0, 51_000],
    ['was late a minute ago', 2_000, 20, 12_000],
    ['is in time', 500, 0, 12_000],
  ])('the silence that a link survives if a pong %s', async (_, pongMs, promptPongs, expectedMs) => {
    const clock = new ManualClock();
    const server = new WebSocketServer({ host: '127.0.0.1', port: 0, autoPong: false });
    await once(server, 'listening');
    const accepted = once(server, 'connection');
    const link = await nodeNetwork({ clock }).dial(
      `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    );
    const [peer] = (await accepted) as [WebSocket];
    stops.push(() => (peer.terminate(), server.close()));
    /** Lets one interval of pings pass, in which the peer sends something. */
    const answer = async (afterMs: number, isPong: boolean): Promise<void> => {
      clock.advance(afterMs);
      if (isPong) peer.pong();
      peer.send(Uint8Array.of(1));
      await new Promise((resolve) => (link.onMessage = resolve));
      clock.advance(3_000 - afterMs);
    };
    clock.advance(3_000);
    await answer(pongMs ?? 2_000, pongMs !== null);
    for (let i = 0; i < promptPongs; i++) await answer(0, true);
    let ended = false;
    link.onClose = () => (ended = true);
    clock.advance(expectedMs - 6_000);
    expect(ended).toBe(false);
    clock.advance(6_000);
    expect(ended).toBe(true);
  });

  test.each([
    [500, false],
    [1_500, true],
  ])('before the first ping, a handshake of %i ms tells whether the link is slow', async (ms, isSlow) => {
    const clock = new ManualClock();
    const { dialled } = await pair(plain(), nodeNetwork({ clock }));
    clock.advance(ms);
    dialled.allow(Infinity);
    expect(dialled.isSlow).toBe(isSlow);
  });

  test('a link stays open while a message arrives slowly', async () => {
    const clock = new ManualClock();
    let socket!: Socket;
    const server = new WebSocketServer({ host: '127.0.0.1', port: 0, autoPong: false });
    server.on('connection', (_link, request) => (socket = request.socket));
    await once(server, 'listening');
    stops.push(() => (socket.destroy(), server.close()));
    const link = await nodeNetwork({ clock }).dial(
      `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    );
    let ended = false;
    link.onClose = () => (ended = true);
    // The header of a binary message of 100 bytes, and the first of them.
    for (const byte of [0x82, 100, 1, 2, 3, 4]) {
      clock.advance(3_000);
      expect(ended).toBe(false);
      socket.write(Uint8Array.of(byte));
      for (let i = 0; i < 100 && link.partialMs !== clock.monotonicMs(); i++) await sleep(5);
    }
  });

  test('a closed link does not wait for all that the peer still sends', async () => {
    const clock = new ManualClock();
    let socket!: Socket;
    const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
    server.on('connection', (_link, request) => (socket = request.socket));
    await once(server, 'listening');
    stops.push(() => (socket.destroy(), server.close()));
    const link = await nodeNetwork({ clock }).dial(
      `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    );
    const ended = new Promise((resolve) => (link.onClose = resolve));
    // The answer to the close never comes, as if it waited behind data.
    socket.cork();
    link.close(1000, '');
    clock.advance(limits.stop_ms);
    await ended;
    // Less than the 30 s after which ws gives up by itself.
  }, 25_000);

  test('a link stays open while a TLS record arrives slowly', async () => {
    const clock = new ManualClock();
    const tls = { ...member, ca: authority };
    let accepted!: Link;
    const listener = await nodeNetwork({ clock: nodeClock, tls, pingMs: 60_000 }).listen(
      'https://127.0.0.1:0',
      (link) => (accepted = link),
    );
    let near!: Socket;
    let far!: Socket;
    const proxy = createServer((socket) => {
      near = socket.on('error', () => {});
      far = createConnection(Number(new URL(listener.url).port), '127.0.0.1').on('error', () => {});
      near.pipe(far).pipe(near);
    }).listen(0, '127.0.0.1');
    await once(proxy, 'listening');
    stops.push(() => (near.destroy(), far.destroy(), proxy.close(), listener.close()));
    const link = await nodeNetwork({ clock, tls }).dial(
      `https://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
    );
    let ended = false;
    link.onClose = () => (ended = true);
    far.unpipe(near);
    accepted.send(new Uint8Array(100));
    const [record] = (await once(far.resume(), 'data')) as [Buffer];
    for (const byte of record.subarray(0, 6)) {
      clock.advance(3_000);
      expect(ended).toBe(false);
      near.write(Uint8Array.of(byte));
      for (let i = 0; i < 100 && link.partialMs !== clock.monotonicMs(); i++) await sleep(5);
    }
  });

  test('a silent link stays open while keepalive is off', async () => {
    const clock = new ManualClock();
    const { dialled } = await pair(plain(), nodeNetwork({ clock }));
    let ended = false;
    dialled.onClose = () => (ended = true);
    dialled.setKeepalive!(false);
    clock.advance(60_000);
    dialled.setKeepalive!(true);
    clock.advance(9_000);
    expect(ended).toBe(false);
    // No pong can arrive within this turn.
    clock.advance(3_000);
    expect(ended).toBe(true);
  });

  test('pings keep an idle link alive', async () => {
    const clock = new ManualClock();
    const { dialled } = await pair(plain(), nodeNetwork({ clock }));
    let ended = false;
    dialled.onClose = () => (ended = true);
    for (let i = 0; i < 20; i++) {
      clock.advance(3_000);
      // The pong comes back over a real socket.
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
    expect(ended).toBe(false);
    expect(dialled.partialMs).toBe(-Infinity);
  });
});
