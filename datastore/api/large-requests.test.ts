/** Requests that are large in one way or another: others must hardly notice them, and memory is bounded. */
import { afterEach, expect, jest, test } from '@jest/globals';
import { ServerResponse } from 'node:http';
import http from 'node:http';
import net from 'node:net';
import { gzipSync } from 'node:zlib';
import { Code, errCompacted } from '../base/errors.ts';
import { limits } from '../base/limits.ts';
import { nodeClock } from '../host/node-clock.ts';
import { slicesOf } from '../host/time-slices.ts';
import { frameOf } from './codec/grpc-frame.ts';
import { ResponsePart } from './codec/response-part.ts';
import * as pb from './generated/etcdserverpb/rpc.ts';
import { unobserved } from './grpc/types.ts';
import { Flag, FrameType, preface, streamWindowBytes } from './http2/constants.ts';
import { uint32 } from './http2/frame-payloads.ts';
import { encodeHeaders } from './http2/hpack.ts';
import { putRequest } from './services/internal-requests.ts';
import { Harness, call, until } from './testing/harness.ts';
import { frameBytes, setting } from './testing/frames.ts';

let h: Harness;
const sockets: net.Socket[] = [];
afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy();
  await h.close();
});

const range = {
  path: '/etcdserverpb.KV/Range',
  request: pb.RangeRequest,
  response: pb.RangeResponse,
};
const everything = pb.RangeRequest.fromPartial({ key: Buffer.from('k'), range_end: Buffer.from('l') });
const unlimited = { 'grpc.max_receive_message_length': -1 };

/** Keys with small and large values, and some with leases. */
async function fill(count: number): Promise<void> {
  const leases = [0n, 5n, 2n ** 60n, -1n];
  for (const id of leases.slice(1)) await h.backend.leases.grant(id, 600);
  const puts = Array.from({ length: count }, (_, i) => {
    const value = Buffer.alloc(i % 10 === 0 ? 100_000 : i % 300, i % 256);
    return h.backend.kv.put(putRequest(`k${String(i).padStart(6, '0')}`, value, leases[i % 4]!));
  });
  await Promise.all(puts);
}

test('a response whose values a compaction removes ends so that the client may repeat the call', async () => {
  h = await Harness.start();
  await fill(600);
  const take = jest.spyOn(ResponsePart.prototype, 'take').mockImplementation(() => {
    throw errCompacted();
  });
  const failed = call(h.client(unlimited), range, everything).finally(() => take.mockRestore());
  await expect(failed).rejects.toMatchObject({
    code: Code.UNAVAILABLE,
    details: expect.stringContaining('overtaken'),
  });
});

test('a large response arrives whole, also as JSON', async () => {
  h = await Harness.start();
  await fill(600);
  const response = await call(h.client(unlimited), range, everything);
  expect(response.count).toBe(600n);
  expect(response.header!.revision).toBe(601n);
  const expected = [...h.backend.data.values()];
  expect(response.kvs.map(({ key }) => key.toString())).toEqual(expected.map(({ key }) => key));
  expect(response.kvs.every((kv, i) => kv.value.equals(expected[i]!.value))).toBe(true);
  expect(response.kvs.map(({ lease }) => lease)).toEqual(expected.map(({ lease }) => lease));

  const json = await fetch(`http://127.0.0.1:${h.port}/v3/kv/range`, {
    method: 'POST',
    body: JSON.stringify({ key: 'aw==', range_end: 'bA==' }),
  }).then(async (answer) => JSON.parse(await answer.text()) as Record<string, unknown>);
  expect(json).toMatchObject({ count: '600', header: { revision: '601' } });
  const kvs = json['kvs'] as { key: string; value?: string; lease?: string }[];
  expect(kvs).toHaveLength(600);
  expect(kvs.every((kv, i) => Buffer.from(kv.value ?? '', 'base64').equals(expected[i]!.value))).toBe(true);
  expect(kvs[2]!.lease).toBe(String(2n ** 60n));
});

test('long responses share one time slice, however many there are', async () => {
  let spentMs = 0;
  h = await Harness.start({ clock: { ...nodeClock, monotonicMs: () => nodeClock.monotonicMs() + spentMs } });
  await fill(300);
  const partsInTurns = [0];
  const countTurns = (): NodeJS.Immediate =>
    setImmediate(() => {
      if (partsInTurns.at(-1) !== 0) partsInTurns.push(0);
      nextTurn = countTurns();
    });
  let nextTurn = countTurns();
  const readAhead = jest.spyOn(ResponsePart.prototype, 'readAhead').mockImplementation(() => {
    spentMs += limits.slice_ms;
    partsInTurns[partsInTurns.length - 1]!++;
    return undefined;
  });
  try {
    const client = h.client(unlimited);
    await Promise.all(Array.from({ length: 8 }, () => call(client, range, everything)));
  } finally {
    clearImmediate(nextTurn);
    readAhead.mockRestore();
  }
  // The count may come after the slice of one turn, and before that of the next.
  expect([1, 2]).toContain(Math.max(...partsInTurns));
});

test('a large JSON response is written in parts', async () => {
  h = await Harness.start();
  await fill(600);
  const write = jest.spyOn(ServerResponse.prototype, 'write');
  try {
    const body = JSON.stringify({ key: 'aw==', range_end: 'bA==' });
    const text = await (
      await fetch(`http://127.0.0.1:${h.port}/v3/kv/range`, { method: 'POST', body })
    ).text();
    const sizes = write.mock.calls.map(([chunk]) => (chunk as string).length);
    expect(sizes.length).toBeGreaterThan(3);
    expect(Math.max(...sizes)).toBeLessThan(text.length / 4);
  } finally {
    write.mockRestore();
  }
});

const headers = (path: string, more: readonly [string, string][] = []): Buffer =>
  encodeHeaders([
    [':method', 'POST'],
    [':scheme', 'http'],
    [':path', path],
    ['content-type', 'application/grpc'],
    ...more,
  ]);

function connect(): net.Socket {
  const socket = net.connect(h.port, '127.0.0.1');
  socket.on('error', () => {});
  sockets.push(socket);
  return socket;
}

test('long responses count in full, and only one may exceed the limit', async () => {
  h = await Harness.start({ memoryBytes: 10_000_000 });
  await fill(200);
  const socket = connect();
  socket.write(Buffer.concat([preface, frameBytes(FrameType.SETTINGS, 0, 0, setting(4, 0))]));
  for (let stream = 1; stream < 200; stream += 2) {
    socket.write(frameBytes(FrameType.HEADERS, Flag.END_HEADERS, stream, headers(range.path)));
    const request = frameOf(pb.RangeRequest.encode(everything).finish());
    socket.write(frameBytes(FrameType.DATA, Flag.END_STREAM, stream, request));
  }
  await allHandled(socket);
  // Each of the 100 responses has 2 MB. They may be made in later turns than their frames are handled.
  await until(() => h.server.memoryBytes > 10_000_000);
  // The peak comes when their first parts are encoded, which wait in this queue.
  await slicesOf(nodeClock).later(() => {});
  // Such a part adds 1 MB. So four responses fit if they come before any part, else three. One more may exceed.
  expect(h.server.memoryBytes).toBeLessThan(5 * 3_100_000);
  const other = h.client(unlimited);
  await expect(call(other, range, everything)).rejects.toMatchObject({ code: Code.RESOURCE_EXHAUSTED });
  expect((await call(other, range, { ...everything, limit: 20n })).kvs).toHaveLength(20);
  socket.destroy();
  await until(() => h.server.memoryBytes === 0);
});

test('a range or deletion that is larger than twice the limit is answered', async () => {
  h = await Harness.start({ memoryBytes: 1_200_000 });
  await fill(300);
  const client = h.client(unlimited);
  expect((await call(client, range, everything)).kvs).toHaveLength(300);
  const remove = {
    path: '/etcdserverpb.KV/DeleteRange',
    request: pb.DeleteRangeRequest,
    response: pb.DeleteRangeResponse,
  };
  const { deleted, prev_kvs } = await call(client, remove, { ...everything, prev_kv: true });
  expect([deleted, prev_kvs.length]).toEqual([300n, 300]);
});

test('a connection lets others go first after some of its requests', async () => {
  let started = 0;
  const startedByTurn: number[] = [];
  const count = (): void => void (started++ === 0 && nodeClock.soon(() => startedByTurn.push(started)));
  h = await Harness.start({ observer: { ...unobserved, started: count } });
  const frames = Array.from({ length: 1_000 }, (_, i) =>
    frameBytes(FrameType.HEADERS, Flag.END_HEADERS, 2 * i + 1, headers(range.path)),
  );
  connect().write(Buffer.concat([preface, frameBytes(FrameType.SETTINGS, 0, 0, Buffer.alloc(0)), ...frames]));
  await until(() => started === 1_000 && startedByTurn.length > 0);
  expect(startedByTurn[0]).toBeLessThanOrEqual(limits.frames_per_turn);
});

test('compressed requests of one stream are handled in several turns', async () => {
  h = await Harness.start();
  const socket = connect();
  socket.write(Buffer.concat([preface, frameBytes(FrameType.SETTINGS, 0, 0, Buffer.alloc(0))]));
  const watch = headers('/etcdserverpb.Watch/Watch', [['grpc-encoding', 'gzip']]);
  const message = pb.WatchRequest.encode(
    pb.WatchRequest.fromPartial({
      request_union: { $case: 'create_request', value: { key: Buffer.alloc(100_000, 'k') } },
    }),
  ).finish();
  const frame = frameOf(gzipSync(message));
  frame[0] = 1;
  const perTurn: number[] = [];
  const backend = h.backend.watch;
  const open = backend.open.bind(backend);
  Object.assign(backend, {
    open: (output: Parameters<typeof open>[0]) => {
      const stream = open(output);
      const create = stream.create.bind(stream);
      let thisTurn = 0;
      return Object.assign(stream, {
        create: (request: Parameters<typeof create>[0]) => {
          if (thisTurn++ === 0)
            setImmediate(() => {
              perTurn.push(thisTurn);
              thisTurn = 0;
            });
          create({ ...request, range: { start: 'k' } });
        },
      });
    },
  });
  const body = Buffer.concat(Array.from({ length: 60 }, () => frame));
  socket.write(frameBytes(FrameType.HEADERS, Flag.END_HEADERS, 1, watch));
  for (let at = 0; at < body.length; at += 16_000)
    socket.write(frameBytes(FrameType.DATA, 0, 1, body.subarray(at, at + 16_000)));
  await until(() => perTurn.reduce((sum, count) => sum + count, 0) === 60);
  expect(Math.max(...perTurn)).toBeLessThanOrEqual(2 * limits.messages_per_turn);
});

test('the next requests of a stream wait while the client does not read its responses', async () => {
  let responses = 0;
  let sentBytes = 0;
  const observer = {
    ...unobserved,
    sent: (_method: unknown, bytes: number) => {
      responses++;
      sentBytes += bytes;
    },
  };
  h = await Harness.start({ observer });
  const socket = connect();
  socket.resume();
  socket.write(Buffer.concat([preface, frameBytes(FrameType.SETTINGS, 0, 0, setting(4, 0))]));
  // Refused, with a response that is longer than the request.
  const create = { $case: 'create_request', value: { start_revision: -1n } } as const;
  const request = frameOf(
    pb.WatchRequest.encode(pb.WatchRequest.fromPartial({ request_union: create })).finish(),
  );
  const count = 40_000;
  const body = Buffer.concat(Array.from({ length: count }, () => request));
  expect(body.length).toBeLessThan(streamWindowBytes);
  socket.write(frameBytes(FrameType.HEADERS, Flag.END_HEADERS, 1, headers('/etcdserverpb.Watch/Watch')));
  for (let at = 0; at < body.length; at += 16_000)
    socket.write(frameBytes(FrameType.DATA, 0, 1, body.subarray(at, at + 16_000)));
  await until(() => sentBytes > limits.watch_buffer_bytes);
  for (let before = 0; before !== responses;) {
    before = responses;
    await new Promise<void>((resolve) => nodeClock.after(50, resolve));
  }
  expect(sentBytes).toBeLessThan(1.1 * limits.watch_buffer_bytes);
  // The client reads again.
  socket.write(frameBytes(FrameType.WINDOW_UPDATE, 0, 0, uint32(100_000_000)));
  socket.write(frameBytes(FrameType.WINDOW_UPDATE, 0, 1, uint32(100_000_000)));
  await until(() => responses === count);
});

test('a client that holds twice the limit with incomplete messages is disconnected', async () => {
  h = await Harness.start({ memoryBytes: 300_000 });
  const socket = await holdIncompleteRequests(20);
  const other = h.client();
  await call(other, range, everything);
  await until(() => socket.destroyed);
  await until(() => h.server.memoryBytes === 0);
});

test('open HTTP/2 streams count as memory, even without a request', async () => {
  h = await Harness.start();
  const socket = connect().resume();
  socket.write(Buffer.concat([preface, frameBytes(FrameType.SETTINGS, 0, 0, Buffer.alloc(0))]));
  for (let i = 0; i < 200; i++)
    socket.write(
      frameBytes(FrameType.HEADERS, Flag.END_HEADERS, 2 * i + 1, headers('/etcdserverpb.Watch/Watch')),
    );
  await until(() => h.backend.streams.size === 200);
  expect(h.server.memoryBytes).toBeGreaterThan(200_000);
  socket.destroy();
  await until(() => h.server.memoryBytes === 0);
});

test('pipelined watches of the JSON gateway count as memory, even without a request', async () => {
  h = await Harness.start();
  const socket = connect().resume();
  socket.write('POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n'.repeat(200));
  await until(() => h.backend.streams.size === 200);
  expect(h.server.memoryBytes).toBeGreaterThan(200_000);
  socket.destroy();
  await until(() => h.server.memoryBytes === 0);
});

test('pipelined watches end with their connection, even if a CONNECT request follows them', async () => {
  h = await Harness.start();
  const socket = connect().resume();
  socket.write('POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n'.repeat(3));
  await until(() => h.backend.streams.size === 3);
  socket.write('CONNECT a:1 HTTP/1.1\r\n\r\n');
  await until(() => h.server.memoryBytes === 0 && h.backend.streams.size === 0);
});

/** Opens all streams first, then sends 64,000 bytes of a larger request on each. */
async function holdIncompleteRequests(count: number): Promise<net.Socket> {
  const socket = connect();
  socket.write(Buffer.concat([preface, frameBytes(FrameType.SETTINGS, 0, 0, Buffer.alloc(0))]));
  const start = Buffer.alloc(16_000);
  start.writeUInt32BE(1_000_000, 1);
  const streams = Array.from({ length: count }, (_, i) => 2 * i + 1);
  for (const stream of streams)
    socket.write(
      frameBytes(FrameType.HEADERS, Flag.END_HEADERS, stream, headers('/etcdserverpb.Watch/Watch')),
    );
  // With the data waiting behind them, the calls themselves could be refused.
  await allHandled(socket);
  for (const stream of streams) {
    socket.write(frameBytes(FrameType.DATA, 0, stream, start));
    for (let i = 0; i < 3; i++) socket.write(frameBytes(FrameType.DATA, 0, stream, Buffer.alloc(16_000)));
  }
  return socket;
}

/** Waits for the answer to a PING, which the server sends after it has handled all earlier frames. */
async function allHandled(socket: net.Socket): Promise<void> {
  const payload = Buffer.from('handled?');
  let received = Buffer.alloc(0);
  socket.on('data', (chunk: Buffer) => (received = Buffer.concat([received, chunk])));
  socket.write(frameBytes(FrameType.PING, 0, 0, payload));
  await until(() => received.includes(payload));
}

test('half a header of HTTP/1.1 is not waited for without end', async () => {
  h = await Harness.start({ startMs: 100 });
  const socket = connect();
  let closed = false;
  socket.on('data', () => {});
  socket.on('close', () => (closed = true));
  socket.write('GET /health HTTP/1.1\r\nHost: x\r\nX-A: b');
  await until(() => closed);
  // An idle connection between two requests stays open.
  const agent = new http.Agent({ keepAlive: true });
  const get = () =>
    new Promise<boolean>((resolve, reject) => {
      const request = http.get({ port: h.port, host: '127.0.0.1', path: '/health', agent }, (response) => {
        response.resume().on('end', () => resolve(request.reusedSocket));
      });
      request.on('error', reject);
    });
  await get();
  await new Promise<void>((resolve) => nodeClock.after(300, resolve));
  expect(await get()).toBe(true);
  agent.destroy();
});

test('a connection that announces HTTP/2 and never begins is closed', async () => {
  h = await Harness.start({ startMs: 100 });
  const socket = connect();
  let closed = false;
  socket.on('data', () => {});
  socket.on('close', () => (closed = true));
  socket.write(preface);
  await until(() => closed);
});
