import { once } from 'node:events';
import { Agent, createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from '@jest/globals';
import { createClient } from './client.ts';

test.each<[string, (response: ServerResponse) => void, RegExp]>([
  ['no headers', () => {}, /no response from the apiserver/],
  ['no events', (response) => response.flushHeaders(), /no (data|response)/],
  ['half of an error', (response) => response.writeHead(500).write('{'), /no (data|response)/],
])('a watch ends if the server sends %s', async (_, answer, error) => {
  const server = createServer((_request, response) => answer(response)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const connection = {
    server: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    agent: new Agent(),
    namespace: undefined,
    headers: () => Promise.resolve({}),
  };
  const events = createClient(connection, 'test').stream('/', {}, 100, new AbortController().signal);
  try {
    await expect(events[Symbol.asyncIterator]().next()).rejects.toThrow(error);
  } finally {
    server.close().closeAllConnections();
  }
});
