import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, jest, test } from '@jest/globals';
import { authority, member } from '../../datastore/testing/certificates.ts';
import type { ApiserverConnection, WatchRequest } from './apiserver-connection.ts';
import { createClient } from './client.ts';
import { connectInCluster, connectWith } from './kubeconfig-connection.ts';

type Answer = (response: ServerResponse, request: IncomingMessage) => void;

let answer: Answer;
let connections = 0;
const server = createServer(member, (request, response) => answer(response, request));
server.on('connection', () => connections++);
const port = (): number => (server.address() as AddressInfo).port;
const root = mkdtempSync(join(tmpdir(), 'pod-'));
const account = join(root, 'var/run/secrets/kubernetes.io/serviceaccount');
const environment = { ...process.env };

beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  mkdirSync(account, { recursive: true });
  writeFileSync(join(account, 'namespace'), 'system');
});
afterEach(() => {
  jest.useRealTimers();
  process.env = { ...environment };
  server.closeAllConnections();
});
afterAll(() => {
  server.close();
  rmSync(root, { recursive: true });
});

function inPod(ca = authority, servicePort = port()): Promise<ApiserverConnection> {
  process.env['KUBERNETES_SERVICE_HOST'] = '127.0.0.1';
  process.env['KUBERNETES_SERVICE_PORT'] = String(servicePort);
  writeFileSync(join(account, 'token'), 'first');
  writeFileSync(join(account, 'ca.crt'), ca);
  return connectInCluster(root);
}

function clientOf(connection: ApiserverConnection) {
  const codes: string[] = [];
  const client = createClient(connection, 'test', (_, code) => codes.push(code));
  const signal = new AbortController().signal;
  return {
    codes,
    get: () => client.call({ method: 'GET', path: '/' }),
    watch: (more: Partial<WatchRequest> = {}) =>
      client.watch({ path: '/', query: {}, silenceMs: 60_000, signal, onEvent: () => {}, ...more }),
  };
}

const line = (name: string): string =>
  `${JSON.stringify({ type: 'ADDED', object: { metadata: { name } } })}\n`;

test('in a pod, requests and watches use the token of the service account, also after its renewal', async () => {
  const seen: string[] = [];
  answer = (response, { headers }) => {
    seen.push(`${headers['user-agent']}: ${headers.authorization}`);
    response.end('{}');
  };
  const connection = await inPod();
  expect(connection.namespace).toBe('system');
  const { get, watch } = clientOf(connection);
  await get();
  await watch();
  writeFileSync(join(account, 'token'), 'second\n');
  jest.useFakeTimers({ now: Date.now() + 61_000, advanceTimers: true, doNotFake: ['nextTick'] });
  await watch();
  await get();
  expect(seen).toEqual(['first', 'first', 'second', 'second'].map((token) => `test: Bearer ${token}`));
});

test('in a pod, the port 8080 has TLS like any other', async () => {
  expect((await inPod(authority, 8080)).server).toBe('https://127.0.0.1:8080');
});

test('the CA need not be a root', async () => {
  answer = (response) => response.end('{}');
  const { get, watch, codes } = clientOf(await inPod(member.cert));
  await get();
  await watch();
  expect(codes).toEqual(['200', '200']);
});

test('requests share a connection', async () => {
  answer = (response) => response.end('{}');
  const { get } = clientOf(await inPod());
  connections = 0;
  for (let i = 0; i < 3; i++) await get();
  expect(connections).toBe(1);
});

test('concurrent requests and watches share one run of a credential plugin', async () => {
  const tokens = new Set<string | undefined>();
  answer = (response, { headers }) => {
    tokens.add(headers.authorization);
    response.end('{}');
  };
  // Each run has another token, which has expired already.
  const script = `echo '{"status":{"token":"'$$'","expirationTimestamp":"2000-01-01T00:00:00Z"}}'`;
  const exec = { command: 'sh', args: ['-c', script], interactiveMode: 'Never' };
  const cluster = { server: `https://127.0.0.1:${port()}`, 'insecure-skip-tls-verify': true };
  const { get, watch } = clientOf(await connectWith({ cluster, user: { exec }, namespace: undefined }, {}));
  await Promise.all([get(), watch(), get(), watch()]);
  expect([...tokens]).toEqual([expect.stringMatching(/^Bearer \d+$/)]);
});

test.each<[string, Answer]>([
  ['no headers', () => {}],
  ['no events', (response) => response.flushHeaders()],
])(
  'a watch fails if the server sends %s',
  async (_, silence) => {
    answer = silence;
    await expect(clientOf(await inPod()).watch({ silenceMs: 100 })).rejects.toThrow(
      'no data on the watch for 0.1 s',
    );
  },
  20_000,
);

test('a watch that is refused fails with the status, even if the rest of the response never comes', async () => {
  answer = (response) => response.writeHead(410).write('{');
  const { watch, codes } = clientOf(await inPod());
  await expect(watch()).rejects.toMatchObject({ name: 'ApiError', status: 410 });
  expect(codes).toEqual(['410']);
});

test('a watch fails if its connection breaks', async () => {
  answer = (response) => response.write(`${line('a')}{"type":`);
  const { watch, codes } = clientOf(await inPod());
  await expect(watch({ onEvent: () => server.closeAllConnections() })).rejects.toThrow('terminated');
  expect(codes).toEqual(['200']);
});

test('a watch delivers no event after one that could not be handled', async () => {
  answer = (response) => response.write(line('a') + line('b') + line('c'));
  const names: string[] = [];
  const onEvent: WatchRequest['onEvent'] = (_, { metadata: { name } }) => {
    names.push(name);
    if (name === 'b') throw new Error('cannot handle b');
  };
  await expect(clientOf(await inPod()).watch({ onEvent })).rejects.toThrow('cannot handle b');
  expect(names).toEqual(['a', 'b']);
});

test('a watch that is aborted before its response closes its connection', async () => {
  const stop = new AbortController();
  const closed = new Promise((resolve) => {
    answer = (response) => {
      response.on('close', resolve);
      stop.abort();
    };
  });
  await expect(clientOf(await inPod()).watch({ signal: stop.signal })).rejects.toThrow('aborted');
  await closed;
});
