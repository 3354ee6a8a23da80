import { expect, test } from '@jest/globals';
import { serveHealth } from './health.ts';

test('a request whose path is no valid URL does not end the operator', async () => {
  const state = { ready: () => true, metrics: () => Promise.resolve('') };
  const server = await serveHealth({ host: '127.0.0.1', port: 0 }, state);
  const statusOf = async (path: string) => (await fetch(`http://127.0.0.1:${server.port}${path}`)).status;
  try {
    expect([await statusOf('//'), await statusOf('/healthz?verbose')]).toEqual([404, 200]);
  } finally {
    await server.close();
  }
});
