/** Bursts on many connections. Time passes only when the server handles a request. */
import { afterEach, describe, expect, test } from '@jest/globals';
import { once } from 'node:events';
import net from 'node:net';
import { limits } from '../base/limits.ts';
import { nodeClock } from '../host/node-clock.ts';
import { ManualClock } from '../testing/manual-clock.ts';
import { frameOf } from './codec/grpc-frame.ts';
import * as pb from './generated/etcdserverpb/rpc.ts';
import { unobserved } from './grpc/types.ts';
import { callBytes, openingBytes } from './testing/frames.ts';
import { Harness, until } from './testing/harness.ts';
import { TurnBudget } from './turn-budget.ts';

const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));

/** Each step takes a millisecond, and is noted. */
function steps() {
  const clock = new ManualClock();
  const done: string[] = [];
  const budget = new TurnBudget({ soon: (fn) => clock.soon(fn), monotonicMs: () => done.length });
  const job = (name: string, count: number) => () => done.push(name) > 0 && --count > 0;
  return { clock, done, budget, job };
}

test('connections take turns, however many jobs each has', () => {
  const { clock, done, budget, job } = steps();
  const [many, one] = [budget.queueOf({}), budget.queueOf({})];
  for (const name of 'abc') many.run(job(name, 2));
  one.run(job('x', 4));
  while (done.length < 10) clock.turn();
  expect(done.join('')).toBe('axaxbxbxcc');
});

test('a new client is served ahead of the connections that wait', () => {
  const { clock, done, budget, job } = steps();
  for (let i = 0; i < 100; i++) budget.queueOf({}).run(job('burst', 100));
  expect(done).toHaveLength(limits.slice_ms);
  clock.turn();
  expect(done).toHaveLength(2 * limits.slice_ms);
  budget.queueOf({}).run(job('new', 1));
  expect(done.at(-1)).toBe('new');
});

test('more connections do not give a host more of the time for those that wait', () => {
  const { clock, done, budget, job } = steps();
  for (let i = 0; i < 1_000; i++) budget.queueOf({ remoteAddress: '10.0.0.1' }).run(job('a', 100));
  budget.queueOf({ remoteAddress: '10.0.0.2' }).run(job('x', 3));
  for (let turn = 0; turn < 2; turn++) clock.turn();
  expect(done.slice(limits.slice_ms).join('')).toBe('axaxaxaaaa');
});

describe('no turn takes more than two slices', () => {
  const CONNECTIONS = 10;
  const REQUESTS = 60;
  const REQUEST_MS = 0.25;
  let h: Harness;
  let sockets: net.Socket[] = [];
  afterEach(async () => {
    for (const socket of sockets) socket.destroy();
    await h.close();
  });

  /** @param event what takes time */
  async function start(event: 'started' | 'received' | 'sent' | 'handled') {
    const seen = { all: 0, inTurn: 0, longestMs: 0 };
    const spend = (): void => {
      seen.all++;
      if (seen.inTurn++ === 0) nodeClock.soon(() => (seen.inTurn = 0));
      seen.longestMs = Math.max(seen.longestMs, seen.inTurn * REQUEST_MS);
    };
    // Receiving takes a little time even if most of the work is done later.
    let received = 0;
    const observer = { ...unobserved, received: () => void received++, [event]: spend };
    const monotonicMs = () => (seen.all + received / 4) * REQUEST_MS;
    h = await Harness.start({ turns: new TurnBudget({ soon: nodeClock.soon, monotonicMs }), observer });
    sockets = times(CONNECTIONS, () => net.connect(h.port, '127.0.0.1').resume());
    await Promise.all(sockets.map((socket) => once(socket, 'connect')));
    return {
      async send(bytes: Buffer | string): Promise<void> {
        // Node accepts one connection in each turn.
        for (let turn = 0; turn < 2 * CONNECTIONS; turn++) await new Promise<void>(nodeClock.soon);
        for (const socket of sockets) socket.write(bytes);
      },
      async check(): Promise<void> {
        await until(() => seen.all === CONNECTIONS * REQUESTS);
        // The last step of each slice goes beyond its end.
        expect(seen.longestMs).toBeLessThanOrEqual(2 * limits.slice_ms + 6);
      },
    };
  }

  const key = Buffer.from('k');
  const calls = (count: number, path: string, body: Buffer, ends = false): Buffer =>
    Buffer.concat([openingBytes(), ...times(count, (i) => callBytes(2 * i + 1, path, body, ends))]);
  const repeated = (message: Uint8Array) => Buffer.concat(times(REQUESTS, () => frameOf(message)));
  const post = (path: string, body: string) =>
    `POST ${path} HTTP/1.1\r\nHost: x\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
  const create = pb.WatchRequest.fromPartial({ request_union: { $case: 'create_request', value: { key } } });
  const watch = pb.WatchRequest.encode(create).finish();
  const range = frameOf(pb.RangeRequest.encode(pb.RangeRequest.fromPartial({ key })).finish());
  const renewal = pb.LeaseKeepAliveRequest.encode({ ID: 1n }).finish();

  test.each([
    ['watchers are created', 'received', calls(1, '/etcdserverpb.Watch/Watch', repeated(watch))],
    ['unary calls arrive', 'received', calls(REQUESTS, '/etcdserverpb.KV/Range', range, true)],
    ['watchers are created in JSON', 'received', post('/v3/watch', '{"create_request":{}}'.repeat(REQUESTS))],
    ['HTTP/1.1 is pipelined', 'started', post('/v3/kv/range', '{"key":"aw=="}').repeat(REQUESTS)],
  ] as const)('when %s', async (_what, event, bytes) => {
    const burst = await start(event);
    await burst.send(bytes);
    await burst.check();
  });

  test('when the work is done in promises', async () => {
    const burst = await start('sent');
    await burst.send(calls(1, '/etcdserverpb.Lease/LeaseKeepAlive', repeated(renewal)));
    await burst.check();
  });

  test('when connections with many streams close', async () => {
    const burst = await start('handled');
    await burst.send(calls(REQUESTS, '/etcdserverpb.Watch/Watch', frameOf(watch)));
    await until(() => h.backend.streams.size === CONNECTIONS * REQUESTS);
    for (const socket of sockets) socket.destroy();
    await burst.check();
    expect(h.backend.streams.size).toBe(0);
  });
});

describe.each([
  ['HTTP/2', openingBytes()],
  ['HTTP/1.1', Buffer.from('POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nContent-Length: 2000000\r\n\r\n')],
])('input of %s that waits', (_protocol, opening) => {
  test('counts as memory, so that many connections cannot take all of it', async () => {
    // Time passes so fast that all input has to wait, and the turn for it never comes.
    let nowMs = 0;
    const turns = new TurnBudget({ soon: () => {}, monotonicMs: () => (nowMs += 1_000) });
    const memoryBytes = 1_048_576;
    const h = await Harness.start({ turns, memoryBytes });
    const sockets = times(40, () => net.connect(h.port, '127.0.0.1').on('error', () => {}));
    try {
      const input = Buffer.concat([opening, Buffer.alloc(300_000)]);
      for (const socket of sockets) socket.resume().write(input);
      const open = () => sockets.filter((socket) => !socket.destroyed).length;
      await until(() => open() * 131_072 <= 2 * memoryBytes);
      expect(h.server.memoryBytes).toBeGreaterThan(0);
    } finally {
      for (const socket of sockets) socket.destroy();
      await h.close();
    }
    await until(() => h.server.memoryBytes === 0);
  });
});
