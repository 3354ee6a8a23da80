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

/** Streams 1 and 3 wait with long messages for a socket that takes one frame at a time. */
function behindTwoLists() {
  const sent: number[] = [];
  const writer = {
    full: true,
    frame(_type: number, _flags: number, id: number) {
      sent.push(id);
      writer.full = true;
    },
  };
  const sender = new Sender(writer as unknown as FrameWriter, {} as Guard);
  const send = (id: number, bytes: number) =>
    new Http2Stream({} as StreamOwner, sender, id).data(Buffer.alloc(bytes));
  for (const id of [1, 3]) send(id, 1_000_000);
  return { sender, sent, send };
}

test('a short message does not wait behind lists', () => {
  const { sender, sent, send } = behindTwoLists();
  send(5, 100);
  sender.socketDrained();
  expect(sent).toEqual([5]);
});

test('short messages cannot starve lists', () => {
  const { sender, sent, send } = behindTwoLists();
  for (const id of [5, 7, 9, 11]) {
    send(id, 100);
    sender.socketDrained();
  }
  expect(sent).toEqual([5, 1, 7, 3]);
});
