import { afterEach, expect, test } from '@jest/globals';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import { ADMIN_PORT, CLIENT_PORT } from '../desired/names.ts';
import { httpReplicaApi } from './replica-api.ts';

// The ports are fixed, so each test has a loopback address of its own.
const ip = `127.${1 + (process.pid % 250)}.${(process.pid >> 8) % 250}.7`;
const servers: Server[] = [];
afterEach(async () => {
  await Promise.all(servers.splice(0).map((server) => new Promise((resolve) => server.close(resolve))));
});

async function listen(port: number, status: number, body: object): Promise<IncomingMessage[]> {
  const requests: IncomingMessage[] = [];
  const server = createServer((request, response) => {
    requests.push(request);
    response.writeHead(status, { connection: 'close' }).end(JSON.stringify(body));
  });
  servers.push(server);
  await new Promise<void>((resolve, reject) => server.once('error', reject).listen(port, ip, resolve));
  return requests;
}

const outcomes: string[] = [];
const api = httpReplicaApi(5_000, (outcome) => outcomes.push(outcome));
const address = { ip, host: 'shop-0', tls: null, adminPort: true, token: 'secret' };

test('the operator uses the admin port, with the token', async () => {
  const [admin, client] = [await listen(ADMIN_PORT, 200, {}), await listen(CLIENT_PORT, 200, {})];
  await api.drain(address);
  expect([admin.length, client.length]).toEqual([1, 0]);
  expect(admin[0]?.headers).toMatchObject({
    authorization: 'Bearer secret',
    'content-type': 'application/json',
  });
});

test('a replica of an older version is drained through its client port', async () => {
  const client = await listen(CLIENT_PORT, 200, {});
  // Its pod may have been created by an older operator, or by this one with an old image.
  await api.drain({ ...address, adminPort: false });
  await api.drain(address);
  expect(client.map(({ url }) => url)).toEqual(['/admin/drain', '/admin/drain']);
});

test('a drain that the replica refuses is an error, even if the client port would accept it', async () => {
  const client = await listen(CLIENT_PORT, 200, {});
  await listen(ADMIN_PORT, 401, { error: 'needs a token' });
  outcomes.length = 0;
  await expect(api.drain(address)).rejects.toThrow('needs a token');
  expect([client.length, outcomes]).toEqual([0, ['refused']]);
});
