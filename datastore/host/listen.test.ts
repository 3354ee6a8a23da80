import { afterEach, expect, test } from '@jest/globals';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server } from 'node:net';
import { networkInterfaces } from 'node:os';
import { freePort } from '../testing/replica-urls.ts';
import { listen } from './listen.ts';

const hasIpv6 = Object.values(networkInterfaces()).some((all) =>
  all?.some(({ address }) => address === '::1'),
);
const withIpv6 = hasIpv6 ? test : test.skip;

const servers: Server[] = [];
afterEach(() => servers.splice(0).forEach((server) => server.close()));

async function serve(host: string, port: number): Promise<string> {
  const server = createServer((socket) => socket.end(host));
  servers.push(server);
  await listen(server, { host, port });
  return (server.address() as AddressInfo).address;
}

const whoAnswers = async (host: string, port: number): Promise<string> =>
  String((await once(connect(port, host), 'data'))[0]);

withIpv6('0.0.0.0 takes IPv4 and IPv6', async () => {
  const port = await freePort();
  await serve('0.0.0.0', port);
  expect([await whoAnswers('127.0.0.1', port), await whoAnswers('::1', port)]).toEqual([
    '0.0.0.0',
    '0.0.0.0',
  ]);
});

withIpv6('0.0.0.0 takes only IPv4 beside an IPv6 address with the same port', async () => {
  const port = await freePort();
  await serve('::1', port);
  await serve('0.0.0.0', port);
  expect([await whoAnswers('127.0.0.1', port), await whoAnswers('::1', port)]).toEqual(['0.0.0.0', '::1']);
});

test('localhost is 127.0.0.1, where etcdctl looks', async () => {
  expect(await serve('localhost', await freePort())).toBe('127.0.0.1');
});

test('an error names the address that was given', async () => {
  const port = await freePort();
  await serve('127.0.0.1', port);
  await expect(serve('0.0.0.0', port)).rejects.toMatchObject({ code: 'EADDRINUSE', address: '0.0.0.0' });
});
