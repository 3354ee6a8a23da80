/** Many connections that begin to speak, or end, at the same moment. */
import { afterEach, expect, jest, test } from '@jest/globals';
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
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
import { PacedSocket } from '../http/paced-socket.ts';
import { MemoryBudget } from '../memory-budget.ts';
import { tlsFiles } from '../testing/certificates.ts';
import { until } from '../testing/harness.ts';
import { unlimitedTurns } from '../testing/turns.ts';
import { TurnBudget } from '../turn-budget.ts';
import { CertificateReloader } from './certificate-reloader.ts';
import { ApiListener } from './listener.ts';

const COUNT = 2 * limits.socket_ends_per_turn;

const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

async function listen({ secure = false, turns = unlimitedTurns(), headersMs = 300_000 } = {}) {
  /** While it is an array, the listener's turn does not end. */
  let held: (() => void)[] | null = null;
  const clock = {
    ...nodeClock,
    soon: (fn: () => void) => void (held?.push(fn) ?? nodeClock.soon(fn)),
    after: (ms: number, fn: () => void) => nodeClock.after(ms === limits.lost_write_check_ms ? 5 : ms, fn),
  };
  const responses: ServerResponse[] = [];
  const read = (path: string) => Promise.resolve(Buffer.from(member[path as 'cert' | 'key']));
  const files = tlsFiles({ trustedCaFile: '', clientCertAuth: false });
  const certificates = await CertificateReloader.open(files, read, new ManualClock(), silent);
  const served: net.Socket[] = [];
  const memory = new MemoryBudget(Infinity, silent, nodeClock);
  const listener = new ApiListener({
    address: parseAddresses(`${secure ? 'https' : 'http'}://127.0.0.1:0`)[0]!,
    protocols: 'grpc+http',
    clock,
    log: silent,
    turns,
    memory,
    tls: certificates,
    headersMs,
    onHttp2: (socket) => served.push(socket.resume()),
    onRequest: (_request, response) => responses.push(response.end('answer')),
    removeFile: () => Promise.resolve(),
  });
  const target = { host: '127.0.0.1', port: await listener.open() };
  const release = (): void => {
    for (const fn of held ?? []) nodeClock.soon(fn);
    held = null;
  };
  closers.push(() => (release(), listener.close()));
  const connect = (text: string) => {
    const raw = net.connect(target);
    const socket = secure ? tls.connect({ host: target.host, socket: raw, ca: authority }) : raw;
    closers.push(() => socket.destroy());
    const client = { raw, socket, answer: '' };
    socket.on('error', () => {}).on('data', (bytes) => (client.answer += String(bytes)));
    socket.write(text);
    return client;
  };
  const connectMany = (text: string) => Array.from({ length: COUNT }, () => connect(text));
  return { target, served, responses, memory, connect, connectMany, hold: () => void (held = []), release };
}

async function someTurns(): Promise<void> {
  for (let turn = 0; turn < 10; turn++) await new Promise<void>((resolve) => nodeClock.soon(resolve));
}

test.each([
  ['destroy', false],
  ['destroy', true],
  ['resetAndDestroy', false],
  ['resetAndDestroy', true],
] as const)('only some connections end in one turn (%s, TLS: %s)', async (how, secure) => {
  const { served, connectMany, hold, release } = await listen({ secure });
  const clients = connectMany('PRI ');
  await until(() => served.length === COUNT);
  let closed = 0;
  for (const socket of served) socket.on('close', () => closed++);
  await someTurns();
  hold();
  for (const { raw } of clients) raw[how]();
  const ended = () => served.filter((socket) => socket.readableEnded || socket.destroyed).length;
  await until(() => ended() > 0);
  await someTurns();
  expect(ended()).toBeLessThanOrEqual(limits.socket_ends_per_turn);
  release();
  await until(() => closed === COUNT);
});

test.each([false, true])('a socket that waits to be closed ignores input (TLS: %s)', async (secure) => {
  const { served, connectMany, hold, release } = await listen({ secure });
  const clients = connectMany('PRI ');
  await until(() => served.length === COUNT);
  hold();
  for (const socket of served) socket.destroy();
  for (const { socket } of clients) socket.write('more');
  await someTurns();
  const closed = () => clients.filter(({ socket }) => socket.destroyed).length;
  expect(closed()).toBeLessThanOrEqual(limits.socket_ends_per_turn);
  release();
  await until(() => closed() === COUNT);
});

test('only some timeouts of HTTP/1.1 are answered in one turn, and the others stay timeouts', async () => {
  const { responses, connectMany, hold, release } = await listen({ headersMs: 20 });
  const timedOut = jest.spyOn(PacedSocket.prototype, 'ignoreInput');
  closers.push(() => timedOut.mockRestore());
  hold();
  const clients = connectMany('GET / HT');
  const answered = () => clients.filter(({ answer }) => answer.startsWith('HTTP/1.1 408 ')).length;
  await until(() => timedOut.mock.calls.length === COUNT && answered() > 0);
  await someTurns();
  expect(answered()).toBeLessThanOrEqual(limits.socket_ends_per_turn);
  // A client that gets 408 must be sure that its request has had no effect.
  for (const { socket, answer } of clients) if (answer === '') socket.write('TP/1.1\r\nHost: x\r\n\r\n');
  await someTurns();
  expect(responses.length).toBe(0);
  release();
  await until(() => answered() === COUNT);
});

test.each([
  ['400 Bad Request', 'nonsense\r\n'],
  ['431 Request Header Fields Too Large', `GET / HTTP/1.1\r\nHost: ${'x'.repeat(20_000)}`],
])('an invalid request gets %s', async (status, text) => {
  const client = (await listen()).connect(text);
  await once(client.socket, 'close');
  expect(client.answer).toBe(`HTTP/1.1 ${status}\r\nConnection: close\r\n\r\n`);
});

test('the first bytes of connections are handled within the turn budget', async () => {
  const clock = new ManualClock();
  // The time of this turn is over after the first connection.
  clock.lookMs = limits.slice_ms / 2;
  const { served, connect } = await listen({ turns: new TurnBudget(clock) });
  for (let i = 0; i < 5; i++) connect('PRI ');
  await until(() => served.length > 0);
  await someTurns();
  expect(served.length).toBeLessThan(5);
  await until(() => (clock.turn(), served.length === 5));
});

test("a client's address is looked up when it connects, not with its first bytes", async () => {
  const turns = new TurnBudget(nodeClock);
  const queueOf = jest.spyOn(turns, 'queueOf');
  const { served, connect } = await listen({ turns });
  const { socket } = connect('');
  await once(socket, 'connect');
  await someTurns();
  expect(queueOf).toHaveBeenCalledTimes(1);
  socket.write('PRI ');
  await until(() => served.length === 1);
  expect(queueOf).toHaveBeenCalledTimes(1);
});

test('first bytes that wait for their turn count as the memory that they take', async () => {
  const clock = new ManualClock();
  // No connection is handled as its bytes arrive.
  const turns = new TurnBudget(clock);
  turns.queueOf({}).run(() => false);
  clock.lookMs = limits.slice_ms;
  const { served, memory, connect } = await listen({ turns });
  const { socket } = connect('PRI ');
  await until(() => memory.usedBytes > 0);
  expect(memory.usedBytes).toBeLessThan(1_000);
  socket.write(Buffer.alloc(50_000));
  await until(() => memory.usedBytes > 50_000);
  clock.lookMs = 0;
  await until(() => (clock.turn(), served.length === 1));
  expect(memory.usedBytes).toBe(0);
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
  const { target, responses } = await listen({ secure: true });
  const { raw } = await sendWithHandshake(target, 'GET / HTTP/1.1\r\nHost: x\r\n\r\n');
  raw.resetAndDestroy();
  await until(() => responses[0]?.closed === true);
});

test('a TLS connection whose client does not read stays open', async () => {
  const { served, connect } = await listen({ secure: true });
  connect('PRI ').socket.pause();
  await until(() => served.length === 1);
  served[0]!.write(Buffer.alloc(16 * 1_048_576));
  await new Promise<void>((resolve) => nodeClock.after(50, resolve));
  expect(served[0]!.destroyed).toBe(false);
});
