import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { fetch } from './fetch.ts';
import { LOOPBACK } from './ports.ts';

test('each request has its own connection, and keeps its headers', async () => {
  let connections = 0;
  await using server = createServer((request, response) => response.end(request.headers['authorization']));
  await once(server.on('connection', () => connections++).listen(0, LOOPBACK), 'listening');
  const url = `http://${LOOPBACK}:${(server.address() as AddressInfo).port}`;
  for (let i = 0; i < 5; i++)
    assert.equal(await (await fetch(url, { headers: { authorization: 'token' } })).text(), 'token');
  assert.equal(connections, 5);
});
