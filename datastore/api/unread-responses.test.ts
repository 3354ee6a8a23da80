/** Clients that do not read: the memory for them is bounded, and others are served nevertheless. */
import { afterEach, expect, jest, test } from '@jest/globals';
import net from 'node:net';
import { limits } from '../base/limits.ts';
import { nodeClock } from '../host/node-clock.ts';
import { ManualClock } from '../testing/manual-clock.ts';
import { frameOf } from './codec/grpc-frame.ts';
import * as pb from './generated/etcdserverpb/rpc.ts';
import { LeaderRequest } from './generated/v3electionpb/v3election.ts';
import { type HttpHandler, sendText } from './http/types.ts';
import { FrameType, preface } from './http2/constants.ts';
import { uint32 } from './http2/frame-payloads.ts';
import { CALL_BYTES } from './overload.ts';
import { putRequest } from './services/internal-requests.ts';
import { callBytes, frameBytes, setting } from './testing/frames.ts';
import { Harness, until } from './testing/harness.ts';

let h: Harness | undefined;
let socket: net.Socket;
afterEach(async () => {
  if (h === undefined) return;
  socket.destroy();
  await h.close();
  h = undefined;
});

/** Opens streams with a window of 100 bytes. */
function open(port: number, path: string, request: Uint8Array, streams: number): void {
  socket = net.connect(port, '127.0.0.1').on('error', () => {});
  socket.write(Buffer.concat([preface, frameBytes(FrameType.SETTINGS, 0, 0, setting(4, 100))]));
  for (let stream = 1; stream < 2 * streams; stream += 2)
    socket.write(callBytes(stream, path, frameOf(request), true));
}

/** The client reads again, without limit on these streams. */
function read(...streams: number[]): void {
  socket.resume();
  for (const stream of [0, ...streams])
    socket.write(frameBytes(FrameType.WINDOW_UPDATE, 0, stream, uint32(2 ** 30)));
}

/** Starts a server with little memory, and opens streams that each watch the key `k`. */
async function startWatching(streams: number): Promise<Harness> {
  const { port, backend, server } = (h = await Harness.start({ memoryBytes: 1_100_000 }));
  const request_union = { $case: 'create_request', value: { key: Buffer.from('k') } } as const;
  const request = pb.WatchRequest.encode(pb.WatchRequest.fromPartial({ request_union })).finish();
  open(port, '/etcdserverpb.Watch/Watch', request, streams);
  // On a busy machine, a stream may be open some turns before its request is handled.
  const watching = (): number => backend.watch.stats.watchers;
  await until(() => watching() === streams && server.memoryBytes >= streams * 512);
  return h;
}

const value = Buffer.alloc(100_000);

test('the watchers of a client that does not read wait, and those of other clients do not', async () => {
  const { backend, server } = await startWatching(12);
  const idle = h!.client().makeBidiStreamRequest(
    '/etcdserverpb.Watch/Watch',
    (bytes: Buffer) => bytes,
    (bytes) => bytes,
  );
  idle.on('error', () => {});
  await until(() => backend.streams.size === 13);
  const outputs = [...backend.streams];
  await backend.kv.put(putRequest('k', value, 0n));
  await until(() => server.memoryBytes > 1_100_000);
  expect(outputs.map(({ bufferedBytes }) => bufferedBytes)).toEqual([...Array<number>(12).fill(Infinity), 0]);
  let bufferedAtDrain = -1;
  outputs[0]!.onDrain(() => (bufferedAtDrain = outputs[0]!.bufferedBytes));
  read(...Array.from({ length: 12 }, (_, i) => 2 * i + 1));
  await until(() => bufferedAtDrain >= 0);
  expect(bufferedAtDrain).toBe(0);
  idle.cancel();
});

test('an observer of an election that does not read gets the values later', async () => {
  const { port, backend, server } = (h = await Harness.start());
  await backend.kv.put(putRequest('e/1', Buffer.from('v'), 0n));
  open(port, '/v3electionpb.Election/Observe', LeaderRequest.encode({ name: Buffer.from('e') }).finish(), 1);
  await until(() => backend.streams.size === 1);
  for (let i = 0; i < 30; i++) await backend.kv.put(putRequest('e/1', value, 0n));
  await until(() => server.memoryBytes > limits.watch_buffer_bytes);
  expect(server.memoryBytes).toBeLessThan(limits.watch_buffer_bytes + 2 * value.length);
  expect(backend.streams.size).toBe(0);
  const sent = Math.round(server.memoryBytes / value.length);
  const create = jest.fn();
  const openStream = backend.watch.open.bind(backend.watch);
  jest
    .spyOn(backend.watch, 'open')
    .mockImplementation((output) => Object.assign(openStream(output), { create }));
  read(1);
  await until(() => create.mock.calls.length > 0);
  // The first value has revision 2.
  expect(create.mock.calls).toMatchObject([[{ startRevision: 2 + sent + 1 }]]);
});

const allKeys = pb.RangeRequest.encode(
  pb.RangeRequest.fromPartial({ key: Buffer.from([0]), range_end: Buffer.from([0]) }),
).finish();

test('the keys that a RangeStream has yet to send count until it ends', async () => {
  const { port, backend, server } = (h = await Harness.start());
  for (let i = 0; i < 30; i++) await backend.kv.put(putRequest(`k${i}`, value, 0n));
  open(port, '/etcdserverpb.KV/RangeStream', allKeys, 1);
  // The request itself counts first, with far less.
  await until(() => server.memoryBytes > 3_000_000);
  socket.write(frameBytes(FrameType.RST_STREAM, 0, 1, uint32(8)));
  await until(() => server.memoryBytes === 0);
});

test('a client that reads nothing for a minute is disconnected, but not a slow one', async () => {
  const time = new ManualClock();
  const clock = { ...nodeClock, monotonicMs: () => time.monotonicMs(), after: time.after.bind(time) };
  const { port, backend, server } = (h = await Harness.start({ clock }));
  await backend.kv.put(putRequest('k', value, 0n));
  open(port, '/etcdserverpb.KV/Range', allKeys, 1);
  await until(() => server.memoryBytes > value.length);
  socket.resume();
  for (let step = 1; step <= 3; step++) {
    time.advance(limits.unread_ms - 1);
    socket.write(frameBytes(FrameType.WINDOW_UPDATE, 0, 1, uint32(1_000)));
    await until(() => socket.bytesRead > step * 1_000);
  }
  time.advance(limits.unread_ms);
  await until(() => socket.destroyed && server.memoryBytes === 0);
});

const httpGet = (path: string): string => `GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`;

test('an unread HTTP/1.1 response counts until it is sent', async () => {
  // More than the operating system takes.
  const text = 'x'.repeat(32 * 1_048_576);
  const metrics = jest.fn<HttpHandler>((_request, response) => sendText(response, 200, 'text/plain', text));
  const { port, server } = (h = await Harness.start({ metrics }));
  socket = net.connect(port, '127.0.0.1').on('error', () => {});
  socket.write(httpGet('/metrics'));
  await until(() => metrics.mock.calls.length === 1);
  expect(server.memoryBytes).toBeGreaterThanOrEqual(text.length);
  socket.resume();
  await until(() => server.memoryBytes === 0);
});

test('HTTP/1.1 requests that wait behind another count until their connection is closed', async () => {
  const metrics = jest.fn<HttpHandler>();
  const { port, server } = (h = await Harness.start({ metrics }));
  socket = net.connect(port, '127.0.0.1').on('error', () => {});
  socket.write(httpGet('/metrics').repeat(101));
  await until(() => metrics.mock.calls.length === 101);
  expect(server.memoryBytes).toBeGreaterThan(100 * CALL_BYTES);
  socket.resetAndDestroy();
  await until(() => server.memoryBytes === 0);
  // A response that is ready too late counts for nobody.
  for (const [, response] of metrics.mock.calls) sendText(response, 200, 'text/plain', 'late');
  expect(server.memoryBytes).toBe(0);
});
