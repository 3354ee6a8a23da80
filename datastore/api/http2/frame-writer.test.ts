import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { PassThrough } from 'node:stream';
import { Flag, FrameType } from './constants.ts';
import { FrameReader } from './frame-reader.ts';
import { FrameWriter } from './frame-writer.ts';

let socket: PassThrough;
/** Types of the frames in each write to the socket. */
let writes: number[][];
/** Callbacks of pending timers. */
let timers: Set<() => void>;
let scheduled: FrameWriter[];
let output: FrameWriter;

beforeEach(() => {
  socket = new PassThrough();
  writes = [];
  timers = new Set();
  scheduled = [];
  socket.on('data', (chunk: Buffer) => {
    const types: number[] = [];
    new FrameReader((type) => void types.push(type)).push(chunk);
    writes.push(types);
  });
  output = new FrameWriter(
    socket,
    (dirty) => void scheduled.push(dirty),
    (_delayMs, fn) => {
      timers.add(fn);
      return { cancel: () => void timers.delete(fn) };
    },
  );
});
afterEach(() => void socket.destroy());

const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const flushScheduled = (): void => {
  for (const dirty of scheduled.splice(0)) dirty.flush();
};
const pong = (): void => output.lazyFrame(FrameType.PING, Flag.ACK, 0, Buffer.alloc(8));

test('a lazy frame is written together with the next frame', async () => {
  pong();
  expect(scheduled).toEqual([]);
  output.frame(FrameType.DATA, 0, 1, Buffer.from('x'));
  flushScheduled();
  await settle();
  expect(writes).toEqual([[FrameType.PING, FrameType.DATA]]);
  expect(timers.size).toBe(0);
});

test('lazy frames are written by themselves after a while', async () => {
  pong();
  pong();
  expect(timers.size).toBe(1);
  await settle();
  expect(writes).toEqual([]);
  for (const fn of timers) fn();
  await settle();
  expect(writes).toEqual([[FrameType.PING, FrameType.PING]]);
  expect(timers.size).toBe(0);
  pong();
  expect(timers.size).toBe(1);
});

test('a lazy frame after another one needs no timer', async () => {
  output.frame(FrameType.DATA, 0, 1, Buffer.from('x'));
  pong();
  expect(timers.size).toBe(0);
  flushScheduled();
  await settle();
  expect(writes).toEqual([[FrameType.DATA, FrameType.PING]]);
});

test.each([
  { messages: 1, bytes: 1_000_000, kept: 1 },
  { messages: 1, bytes: 3_000_000, kept: 0 },
  { messages: 10, bytes: 1_000_000, kept: 2 },
])('a socket does not keep large messages in memory for small parts: %j', ({ messages, bytes, kept }) => {
  const write = jest.spyOn(socket, 'write').mockReturnValue(false);
  for (let i = 0; i < messages; i++)
    output.frame(FrameType.DATA, 0, 1, Buffer.alloc(bytes, i).subarray(0, 16_384));
  flushScheduled();
  const chunks = write.mock.calls.map(([chunk]) => chunk as Buffer);
  expect(chunks.filter(({ buffer }) => buffer.byteLength === bytes).length).toBe(kept);
  const payloads: number[] = [];
  new FrameReader((_type, _flags, _id, payload) => void payloads.push(payload.at(-1)!)).push(
    Buffer.concat(chunks),
  );
  expect(payloads).toEqual(Array.from({ length: messages }, (_, i) => i));
});
