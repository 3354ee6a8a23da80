/** Clients that do not read: the memory for them is bounded, and others are served nevertheless. */
import { afterEach, expect, jest, test } from '@jest/globals';
import net from 'node:net';
import { limits } from '../base/limits.ts';
import { silent } from '../host/log.ts';
import { nodeClock } from '../host/node-clock.ts';
import { frameOf } from './codec/grpc-frame.ts';
import * as pb from './generated/etcdserverpb/rpc.ts';
import { LeaderRequest } from './generated/v3electionpb/v3election.ts';
import { Flag, FrameType, preface } from './http2/constants.ts';
import { uint32 } from './http2/frame-payloads.ts';
import { encodeHeaders } from './http2/hpack.ts';
import { MemoryBudget } from './memory-budget.ts';
import { putRequest } from './services/internal-requests.ts';
import { frameBytes, setting } from './testing/frames.ts';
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
  const headers = encodeHeaders([
    [':method', 'POST'],
    [':scheme', 'http'],
    [':path', path],
    ['content-type', 'application/grpc'],
  ]);
  for (let stream = 1; stream < 2 * streams; stream += 2) {
    socket.write(frameBytes(FrameType.HEADERS, Flag.END_HEADERS, stream, headers));
    socket.write(frameBytes(FrameType.DATA, Flag.END_STREAM, stream, frameOf(request)));
  }
}

const value = Buffer.alloc(100_000);

test('watchers wait while too much is unread, and continue when it has been read', async () => {
  const { port, backend, server } = (h = await Harness.start({ memoryBytes: 300_000 }));
  const request_union = { $case: 'create_request', value: { key: Buffer.from('k') } } as const;
  const request = pb.WatchRequest.encode(pb.WatchRequest.fromPartial({ request_union })).finish();
  open(port, '/etcdserverpb.Watch/Watch', request, 4);
  await until(() => backend.streams.size === 4 && server.memoryBytes >= 4 * 512);
  const idle = h.client().makeBidiStreamRequest(
    '/etcdserverpb.Watch/Watch',
    (bytes: Buffer) => bytes,
    (bytes) => bytes,
  );
  idle.on('error', () => {});
  await until(() => backend.streams.size === 5);
  const { output } = [...backend.streams][4]!;
  await backend.kv.put(putRequest('k', value, 0n));
  await until(() => server.memoryBytes > 300_000);
  expect(output.bufferedBytes).toBeGreaterThan(limits.watch_buffer_bytes);
  let bufferedAtDrain = -1;
  output.onDrain(() => (bufferedAtDrain = output.bufferedBytes));
  await new Promise<void>((resolve) => nodeClock.soon(resolve));
  socket.destroy();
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
  socket.resume();
  for (const stream of [0, 1]) socket.write(frameBytes(FrameType.WINDOW_UPDATE, 0, stream, uint32(2 ** 30)));
  await until(() => create.mock.calls.length > 0);
  // The first value has revision 2.
  expect(create.mock.calls).toMatchObject([[{ startRevision: 2 + sent + 1 }]]);
});

test('when too much is unread, the clients that have not caught up for a while are disconnected', () => {
  const timers: (() => void)[] = [];
  const after = (_ms: number, fn: () => void) => (timers.push(fn), { cancel() {} });
  const memory = new MemoryBudget(1_000, silent, { after, soon: (fn) => fn() });
  const closed: string[] = [];
  const [stalled, reading, idle] = ['stalled', 'reading', 'idle'].map((name) =>
    memory.openBacklog(() => closed.push(name)),
  );
  stalled!.add(900);
  expect(timers).toHaveLength(0);
  reading!.add(900);
  stalled!.add(-1);
  reading!.add(-900);
  reading!.add(900);
  timers.shift()!();
  expect(closed).toEqual(['stalled']);
  for (const backlog of [stalled, reading, idle]) backlog!.end();
  expect(memory.usedBytes).toBe(0);
});

test('a slow client with few unread responses stays connected if others cause the congestion', () => {
  const timers: (() => void)[] = [];
  const after = (_ms: number, fn: () => void) => (timers.push(fn), { cancel() {} });
  const memory = new MemoryBudget(1_000, silent, { after, soon: (fn) => fn() });
  const closed: number[] = [];
  for (const bytes of [10, 400, 300, 350]) memory.openBacklog(() => closed.push(bytes)).add(bytes);
  timers.shift()!();
  expect(closed).toEqual([400, 350]);
});
