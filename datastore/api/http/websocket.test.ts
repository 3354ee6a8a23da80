import { afterEach, expect, test } from '@jest/globals';
import { once } from 'node:events';
import type { ClientRequest, IncomingMessage } from 'node:http';
import { type ClientOptions, WebSocket } from 'ws';
import { enableAuth } from '../../kv/auth/testing/memory-auth.ts';
import { errUnavailable } from '../../base/errors.ts';
import type { ApiOptions } from '../server.ts';
import { Harness, until } from '../testing/harness.ts';

let h: Harness;
afterEach(() => h.close());
const start = async (options: Partial<ApiOptions> = {}) => void (h = await Harness.start(options));
const watch = '{"create_request":{"key":"YQ=="}}';

const connect = (path: string, options: ClientOptions = {}, protocols: string[] = []): WebSocket =>
  new WebSocket(`ws://127.0.0.1:${h.port}/v3/${path}`, protocols, options).on('error', () => {});

async function opened(...request: Parameters<typeof connect>) {
  const socket = connect(...request);
  const messages: unknown[] = [];
  socket.on('message', (data: Buffer) => messages.push(JSON.parse(String(data))));
  const closed = new Promise<number>((resolve) => socket.once('close', resolve));
  await once(socket, 'open');
  return { socket, messages, closed };
}

/** Sends one request, and waits until the server closes the connection. */
async function unary(body: string, ...request: Parameters<typeof connect>): Promise<unknown[]> {
  const { socket, messages, closed } = await opened(...request);
  socket.send(body);
  expect(await closed).toBe(1000);
  return messages;
}

const statusOf = (options: ClientOptions): Promise<number | undefined> =>
  new Promise((resolve) =>
    connect('watch', options)
      .once('open', () => resolve(101))
      .once('unexpected-response', (_request, { statusCode }: IncomingMessage) => resolve(statusCode)),
  );

test('a watch gets a message for each response, and ends with its connection', async () => {
  await start();
  const { socket, messages } = await opened('watch');
  socket.send(watch);
  await until(() => messages.length === 1);
  await unary('{"key":"YQ=="}', 'kv/put');
  await until(() => messages.length === 2);
  expect(messages).toMatchObject([
    { result: { created: true } },
    { result: { events: [{ kv: { key: 'YQ==' } }] } },
  ]);
  socket.close();
  await until(() => h.backend.streams.size === 0 && h.server.memoryBytes === 0);
});

test('a response in many parts is one message, also for a client that waits before it reads', async () => {
  await start();
  const value = Buffer.alloc(1_000_000, 1).toString('base64');
  for (let i = 0; i < 12; i++) await unary(JSON.stringify({ key: btoa(`k${i}`), value }), 'kv/put');
  const { socket, messages, closed } = await opened('kv/range');
  socket.pause();
  socket.send('{"key":"AA==","range_end":"AA=="}');
  await until(() => h.server.memoryBytes > 1_000_000);
  socket.resume();
  await closed;
  expect(messages).toMatchObject([{ count: '12', kvs: Array(12).fill({ value }) }]);
});

test('errors are messages', async () => {
  await start();
  expect(await unary('{"key":5}', 'kv/put')).toMatchObject([{ code: 3 }]);
  h.backend.serve(errUnavailable('draining'));
  expect(await unary(watch, 'watch')).toEqual([{ error: { code: 14, message: 'etcdserver: draining' } }]);
});

test('an incomplete message counts as memory, and cannot exceed the largest request', async () => {
  await start({ requestBytesMax: 100_000 });
  const { socket, closed } = await opened('watch');
  socket.send(Buffer.alloc(1_000_000), { fin: false });
  await until(() => h.server.memoryBytes >= 1_000_000);
  socket.send(Buffer.alloc(1_000_000), { fin: false });
  expect(await closed).toBe(1009);
  await until(() => h.server.memoryBytes === 0);
});

test('pings are answered', async () => {
  await start();
  const { socket } = await opened('watch');
  socket.ping('there?');
  expect(String(await once(socket, 'pong'))).toBe('there?');
});

test('--cors and --host-whitelist apply', async () => {
  await start({ webAccess: { origins: ['https://app.test'], hosts: ['127.0.0.1'] } });
  const origins = ['https://app.test', `http://127.0.0.1:${h.port}`, 'https://other.test', 'null'];
  expect(await Promise.all(origins.map((origin) => statusOf({ origin })))).toEqual([101, 101, 403, 403]);
  expect(await statusOf({})).toBe(101);
  expect(await statusOf({ headers: { host: 'rebound.test' } })).toBe(421);
});

test('a path that leads out of the gateway opens none, and is no admin request', async () => {
  await start({ clientAdmin: new Map([['POST /admin/drain', (_request, response) => response.end()]]) });
  for (const path of ['/v3/../admin/drain', '/v3/%2e%2e/admin/drain']) {
    // The client would resolve the dots of a URL.
    const finishRequest = (request: ClientRequest): void => void Object.assign(request, { path }).end();
    expect(await statusOf({ finishRequest })).toBe(404);
  }
});

test('there is none without the gateway', async () => {
  await start({ gateway: false });
  expect(await statusOf({})).toBe(404);
});

test('a token comes in the subprotocols, a header, or a cookie of a trusted origin', async () => {
  await start({ webAccess: { origins: ['*', 'https://app.test'], hosts: [] } });
  await enableAuth(h.backend.auth);
  const token = await h.backend.auth.authenticate('root', 'secret', '');
  const range = (options: ClientOptions, protocols: string[] = []) =>
    unary('{"key":"YQ=="}', 'kv/range', options, protocols);
  const [served, refused] = [[{ header: {} }], [{ message: 'etcdserver: user name is empty' }]];
  const headers = { cookie: `theme=dark; token=${token}` };
  expect(await range({})).toMatchObject(refused);
  expect(await range({}, ['Bearer', token])).toMatchObject(served);
  expect(await range({ headers: { authorization: token } })).toMatchObject(served);
  expect(await range({ headers })).toMatchObject(served);
  expect(await range({ headers, origin: 'https://app.test' })).toMatchObject(served);
  expect(await range({ headers, origin: 'https://other.test' })).toMatchObject(refused);
});

test('it is closed with the other connections when the replica stops serving', async () => {
  await start();
  const { socket, messages, closed } = await opened('watch');
  socket.send(watch);
  await until(() => messages.length === 1);
  await h.server.closeAll(errUnavailable('draining'));
  await closed;
  await until(() => h.backend.streams.size === 0);
});
