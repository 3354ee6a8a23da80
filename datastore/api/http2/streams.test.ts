import { afterEach, expect, test } from '@jest/globals';
import http2 from 'node:http2';
import net from 'node:net';
import { nodeClock } from '../../host/node-clock.ts';
import { ConnectionHarness, closeConnections, closers, okHeaders, respond } from '../testing/http2.ts';
import { until } from '../testing/harness.ts';
import { ApiRandom } from '../testing/random.ts';
import { Http2Connection } from './connection.ts';
import { FrameType } from './constants.ts';
import { ErrorCode } from './errors.ts';
import { uint32 } from './frame-payloads.ts';
import { encodeHeaders } from './hpack.ts';

afterEach(closeConnections);

test('a response before the end of the request tells the client to stop sending', async () => {
  const h = await ConnectionHarness.start(respond(Buffer.from('hello')));
  h.request(1, false);
  h.send(FrameType.DATA, 8, 1, Buffer.concat([Buffer.from([3]), Buffer.from('padded'), Buffer.alloc(3)]));
  await until(() => h.framesOf(FrameType.HEADERS, 1).length === 2);
  expect(String(h.framesOf(FrameType.DATA, 1)[0]!.payload)).toBe('hello');
  expect(h.framesOf(FrameType.HEADERS, 1)[1]!.flags & 1).toBe(1);
  await until(() => h.framesOf(FrameType.RST_STREAM, 1).length === 1);
  expect(h.framesOf(FrameType.RST_STREAM, 1)[0]!.payload.readUInt32BE()).toBe(ErrorCode.NO_ERROR);
  expect(h.connection.streams).toBe(0);
  expect(h.requests[0]!.closed).toBe(true);
});

test('headers in CONTINUATION frames, with priority and padding', async () => {
  const h = await ConnectionHarness.start();
  const block = encodeHeaders([
    [':method', 'POST'],
    [':scheme', 'http'],
    [':path', '/x'],
    ['long', 'y'.repeat(20_000)],
  ]);
  h.send(
    FrameType.HEADERS,
    8 | 32,
    1,
    Buffer.concat([Buffer.from([2]), Buffer.alloc(5), block.subarray(0, 10), Buffer.alloc(2)]),
  );
  h.send(FrameType.CONTINUATION, 0, 1, block.subarray(10, 12_000));
  h.send(FrameType.CONTINUATION, 4, 1, block.subarray(12_000));
  await until(() => h.requests.length === 1);
  expect(h.requests[0]!.headers['long']).toHaveLength(20_000);
});

test('a request with trailers', async () => {
  const h = await ConnectionHarness.start();
  h.request(1, false);
  h.send(FrameType.DATA, 0, 1, Buffer.from('body'));
  h.send(FrameType.HEADERS, 5, 1, encodeHeaders([['x', 'y']]));
  await until(() => h.requests[0]?.ended === true);
  expect(String(Buffer.concat(h.requests[0]!.body))).toBe('body');
});

test('frames on a stream that the server has ended early are ignored', async () => {
  const h = await ConnectionHarness.start((o) => o.stream.reset(ErrorCode.CANCEL));
  h.request(1, false);
  await until(() => h.requests[0]?.closed === true);
  h.send(FrameType.DATA, 0, 1, Buffer.from('late'));
  h.send(FrameType.WINDOW_UPDATE, 0, 1, uint32(5));
  h.send(FrameType.HEADERS, 5, 1, encodeHeaders([['late', 'trailers']]));
  h.request(3);
  await until(() => h.requests.length === 2);
  expect(h.requests[0]!.body).toEqual([]);
});

test('streams above the limit are refused', async () => {
  const h = await ConnectionHarness.start(() => {}, 2);
  for (const id of [1, 3, 5]) h.request(id, false);
  await until(() => h.framesOf(FrameType.RST_STREAM).length === 1);
  expect(h.framesOf(FrameType.RST_STREAM)[0]).toMatchObject({
    stream: 5,
    payload: uint32(ErrorCode.REFUSED_STREAM),
  });
});

test('Node’s HTTP/2 client: many streams of random sizes at once (seed 3)', async () => {
  const r = new ApiRandom(3);
  const server = net.createServer((socket) => {
    const connection = new Http2Connection(socket, {
      concurrentStreamsMax: 1_000,
      pingMinMs: 0,
      clock: nodeClock,
      framesPerTurn: 7,
      onClose: () => {},
      onRequest: (stream, headers) => {
        const body: Buffer[] = [];
        return {
          data: (chunk) => void body.push(chunk),
          // Returns the body, and a header's value in the trailers.
          halfClosed: () => {
            stream.headers(okHeaders, false);
            for (const chunk of body) stream.data(chunk);
            stream.finish(encodeHeaders([['echo', headers['x'] ?? '']]));
          },
          closed() {},
        };
      },
    });
    closers.push(() => connection.destroy());
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const session = http2.connect(`http://127.0.0.1:${(server.address() as net.AddressInfo).port}`);
  closers.push(() => {
    session.destroy();
    server.close();
  });
  await Promise.all(
    Array.from({ length: 100 }, async () => {
      const x = `v${r.below(1e9)}-${'ä'.repeat(r.below(3))}`;
      const sent = Buffer.alloc(r.pick([0, 1, 100, 20_000, 300_000]), r.below(256));
      const stream = session.request({
        ':method': 'POST',
        ':path': '/',
        x: Buffer.from(x).toString('latin1'),
      });
      let echo: unknown;
      stream.on('trailers', (headers) => (echo = headers['echo']));
      stream.end(sent);
      const got: Buffer[] = [];
      for await (const chunk of stream) got.push(chunk as Buffer);
      expect(Buffer.concat(got).equals(sent)).toBe(true);
      expect(Buffer.from(String(echo), 'latin1').toString()).toBe(x);
    }),
  );
});
