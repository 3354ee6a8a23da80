import { expect, test } from '@jest/globals';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { silent } from '../host/log.ts';
import { snapshotHandler } from './admin-snapshot.ts';
import type { ReplicaParts } from './replica-parts.ts';

async function* endlessChunks(): AsyncGenerator<Uint8Array> {
  for (;;) yield new Uint8Array(1_048_576);
}

test('a client that disconnects while its token is checked does not use up a backup', async () => {
  let backups = 0;
  const maintenance = {
    snapshot: async () => {
      backups++;
      return { sizeBytes: 2 ** 40, chunks: endlessChunks(), release: () => backups-- };
    },
  };
  const parts = { serving: { reason: null }, store: { maintenance }, log: silent };
  const handler = snapshotHandler(parts as unknown as ReplicaParts);
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1');
  client.write('GET /admin/snapshot HTTP/1.1\r\nHost: x\r\n\r\n');
  const [request, response] = (await once(server, 'request')) as [IncomingMessage, ServerResponse];
  client.destroy();
  await once(response, 'close');
  server.close();
  handler(request, response, new URL('http://x'));
  await setImmediate();
  expect(backups).toBe(0);
});
