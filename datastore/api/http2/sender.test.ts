import { expect, jest, test } from '@jest/globals';
import type { FrameWriter } from './frame-writer.ts';
import type { Guard } from './guard.ts';
import { Sender } from './sender.ts';
import { Http2Stream, type StreamOwner } from './stream.ts';

test('many waiting messages are sent in order, without moving all the others for each', () => {
  const sent: Buffer[] = [];
  const frame = (_type: number, _flags: number, _id: number, payload: Buffer): number => sent.push(payload);
  const sender = new Sender({ full: false, frame } as unknown as FrameWriter, {} as Guard);
  const stream = new Http2Stream({} as StreamOwner, sender, 1);
  stream.windowBytes = 0;
  const messages = Array.from({ length: 1_000 }, (_, i) => Buffer.from(`${i},`));
  for (const message of messages) stream.data(message);

  const moves = (['shift', 'splice', 'slice'] as const).map((name) => jest.spyOn(Array.prototype, name));
  while (stream.bufferedBytes > 0) {
    stream.windowBytes += 7;
    sender.sendQueued(stream);
  }
  const count = moves.reduce((sum, move) => sum + move.mock.calls.length, 0);
  jest.restoreAllMocks();
  expect(Buffer.concat(sent).toString()).toBe(messages.join(''));
  expect(count).toBeLessThan(20);
});

test('a message counts in full until its last byte is sent', () => {
  let unread = 0;
  const writer = { full: false, frame: () => {} } as unknown as FrameWriter;
  const sender = new Sender(writer, {} as Guard, { addUnsent: (bytes) => (unread += bytes) });
  const stream = new Http2Stream({} as StreamOwner, sender, 1);
  stream.windowBytes = 999;
  for (const bytes of [1_000, 500]) stream.data(Buffer.alloc(bytes));
  expect([stream.bufferedBytes, unread]).toEqual([501, 1_500]);
  stream.windowBytes = 2;
  sender.sendQueued(stream);
  expect([stream.bufferedBytes, unread]).toEqual([499, 500]);
  stream.close();
  expect(unread).toBe(0);
});
