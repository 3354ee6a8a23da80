import { afterAll, expect, test } from '@jest/globals';
import { fetchPage } from '../client.ts';
import { localTarget } from './demo.ts';
import type { Overview } from './overview.ts';
import { parsePort, servePage } from './server.ts';

const overview = async () => ({ title: 'private' }) as Overview;
const page = await servePage({ port: 0, overview });
afterAll(() => page.close());
const { port, hash } = new URL(page.url);
const { endpoint, credentials } = localTarget(Number(port));
const authorization = `Bearer ${hash.slice(1)}`;
const ask = (path: string, headers: Record<string, string>, method: 'GET' | 'POST' = 'GET') =>
  fetchPage(endpoint, credentials, path, 30_000, method, headers);

test('the holder of the address gets the overview, also through a forwarded port', async () => {
  for (const host of [endpoint.address, 'localhost:8080'])
    expect(await ask('/api/overview', { authorization, host })).toEqual({
      status: 200,
      body: '{"title":"private"}',
    });
});

test.each<[string, Record<string, string>, number]>([
  ['another user', {}, 401],
  ['a wrong token', { authorization: 'Bearer 0' }, 401],
  ['a page whose name leads to loopback', { authorization, host: `localhost.example:${port}` }, 403],
  ['a page of another port', { authorization, origin: 'http://127.0.0.1:1' }, 403],
])('%s is refused', async (_, headers, status) => {
  expect(await ask('/api/overview', headers)).toEqual({
    status,
    body: expect.not.stringContaining('private'),
  });
});

test.each(['disconnect', 'edit', 'reconnect'])('only a demo can %s', async (action) => {
  expect((await ask(`/api/${action}`, { authorization }, 'POST')).status).toBe(404);
});

test('no file but those of the page is served', async () => {
  expect((await ask('/..%2fserver.ts', { authorization })).status).toBe(404);
});

test('a port that is invalid or in use is refused with the cause', async () => {
  expect(() => parsePort('65536')).toThrow('--port must be 0 to 65535');
  await expect(servePage({ port: Number(port), overview })).rejects.toThrow('EADDRINUSE');
});
