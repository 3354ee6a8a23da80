/** node --test e2e/bench/connection.test.ts */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { Connection, Flag, frame, headers, Type } from './connection.ts';

const MIB = 2 ** 20;

void test('received bytes are returned to the window, so that long benchmarks do not stall', async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => server.close());
  let window = 0;
  server.on('stream', (stream) => {
    window = stream.session!.state.remoteWindowSize!;
    stream.respond({}, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
    stream.end(Buffer.alloc(MIB));
  });
  server.on('sessionError', () => {});
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const connection = await Connection.open(`http://127.0.0.1:${port}`, () => {});
  t.after(() => connection.close());
  const request = headers('/', connection.authority);
  for (let i = 0; i < 64; i++)
    await new Promise((resolve) => {
      connection.onEnd = resolve;
      connection.send(
        frame(Type.headers, Flag.endHeaders | Flag.endStream, connection.newStream(), request),
        0,
      );
    });
  assert.ok(2 ** 31 - window < 32 * MIB, `the window has shrunk to ${window}`);
});
