import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { expect, test } from '@jest/globals';
import { settingsFrom } from '../config/settings.ts';
import { discoveryClient } from './discovery-client.ts';

test.each([
  ['without a user', ''],
  ['with a user', 'root:secret'],
])('a request %s to a service that hangs ends in time, always with the same error', async (_, user) => {
  const sockets: Socket[] = [];
  const server = createServer((socket) => sockets.push(socket.on('error', () => {})));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const options = {
    'discovery-token': 't',
    'discovery-endpoints': address,
    'discovery-dial-timeout': '10ms',
    'discovery-request-timeout': '20ms',
    'discovery-user': user,
  };
  try {
    await expect(
      discoveryClient(settingsFrom(new Map(Object.entries(options)))).range('a', 'b'),
    ).rejects.toThrow(`${address}: no response within 30 ms`);
  } finally {
    for (const socket of sockets) socket.destroy();
    server.close();
  }
});
