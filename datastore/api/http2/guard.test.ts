import { afterEach, expect, test } from '@jest/globals';
import { frameBytes } from '../testing/frames.ts';
import { ConnectionHarness, closeConnections, respond } from '../testing/http2.ts';
import { until } from '../testing/harness.ts';
import { FrameType } from './constants.ts';
import { ErrorCode } from './errors.ts';
import { uint32 } from './frame-payloads.ts';
import { Guard } from './guard.ts';
import { encodeHeaders } from './hpack.ts';

afterEach(closeConnections);

test('a client that does not read response headers is disconnected', async () => {
  const big = encodeHeaders([
    [':status', '200'],
    ['x', 'y'.repeat(15_000)],
  ]);
  const h = await ConnectionHarness.start((o) => o.stream.headers(big, true));
  h.client.pause();
  for (let i = 0; i < 3_000; i++) h.request(2 * i + 1);
  await until(() => h.closeError !== undefined);
  expect(String(h.closeError)).toContain('responses are not read');
});

test('rapid resets end the connection', async () => {
  const h = await ConnectionHarness.start();
  const burst = (from: number, count: number) => {
    for (let i = 0; i < count; i++) {
      h.request(2 * (from + i) + 1, false);
      h.send(FrameType.RST_STREAM, 0, 2 * (from + i) + 1, uint32(ErrorCode.CANCEL));
    }
  };
  burst(0, 9_000);
  await until(() => h.requests.length === 9_000);
  h.nowMs = 5_000; // 5,000 more are allowed after 5 s.
  burst(9_000, 5_000);
  await until(() => h.requests.length === 14_000);
  burst(14_000, 6_000);
  expect(await h.goAwayCode()).toBe(ErrorCode.ENHANCE_YOUR_CALM);
});

test('with many open streams, few changes of all their windows are allowed', () => {
  const changes = (streams: number): number => {
    const guard = new Guard(() => 0, 0);
    for (let count = 0; ; count++) {
      try {
        guard.settings(streams);
      } catch {
        return count;
      }
    }
  };
  expect(changes(0)).toBe(1_000);
  expect(changes(100_000)).toBeLessThan(10);
});

test('pings without reason end the connection', async () => {
  const h = await ConnectionHarness.start(
    (o) => o.headers[':path'] === '/3' && respond(Buffer.from('x'))(o),
    100,
    5_000,
  );
  const ping = async () => {
    const before = h.framesOf(FrameType.PING).length;
    h.send(FrameType.PING, 0, 0, Buffer.alloc(8));
    await until(() => h.framesOf(FrameType.PING).length > before);
  };
  h.request(1, false);
  await until(() => h.requests.length === 1);
  for (let i = 0; i < 5; i++) {
    h.nowMs += 6_000; // Rarely enough while a stream is open.
    await ping();
  }
  for (let i = 0; i < 2; i++) await ping(); // Two strikes.
  h.request(3); // A response resets them.
  await until(() => h.framesOf(FrameType.HEADERS, 3).length === 2);
  for (let i = 0; i < 3; i++) await ping();
  h.send(FrameType.PING, 0, 0, Buffer.alloc(8));
  expect(await h.goAwayCode()).toBe(ErrorCode.ENHANCE_YOUR_CALM);
  expect(String(h.framesOf(FrameType.GOAWAY)[0]!.payload.subarray(8))).toBe('too_many_pings');
});

test('pings whose acknowledgements are not read end the connection', async () => {
  const h = await ConnectionHarness.start();
  h.client.pause();
  let closed = false;
  h.connection.socket.on('close', () => (closed = true));
  const pings = Buffer.concat(
    Array.from({ length: 5_000 }, () => frameBytes(FrameType.PING, 0, 0, Buffer.alloc(8))),
  );
  await until(
    () => (
      h.client.writableLength < 1_000_000 && h.client.write(pings),
      h.closeError !== undefined || closed
    ),
  );
  expect(String(h.closeError)).toContain('responses are not read');
  h.client.resume();
});
