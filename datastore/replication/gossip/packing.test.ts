import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { deflateRawSync } from 'node:zlib';
import { expect, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import { Packing } from './packing.ts';
import { decodeMessage, encodeMessage } from './wire.ts';

const context = new SimRandom(1).bytes(400);
const frames = (text: string): Uint8Array =>
  encodeMessage({ type: 'frames', ackWanted: false, frames: [Buffer.concat([context, Buffer.from(text)])] });

test('a message that resembles the previous one of its type becomes short', () => {
  const [sender, receiver] = [new Packing(), new Packing()];
  for (const text of ['one', 'two', 'another']) {
    const message = frames(text);
    const packed = sender.pack(message)!;
    expect(packed.bytes.length < 80).toBe(text !== 'one');
    expect(Buffer.compare(receiver.unpack(packed)!, message)).toBe(0);
    const pulse = encodeMessage({ type: 'pulse', bytes: Buffer.from(text.padEnd(200)) });
    expect(decodeMessage(receiver.unpack(sender.pack(pulse)!)!).type).toBe('pulse');
  }
});

test('a message is packed once for all peers that have got the same one before', () => {
  const [first, second, late] = [new Packing(), new Packing(), new Packing()];
  const [one, two] = [frames('one'), frames('two')];
  expect(first.pack(one)).toBe(second.pack(one));
  const packed = first.pack(two);
  expect(second.pack(two)).toBe(packed);
  expect(new Packing().unpack(late.pack(two)!)).toEqual(two);
});

test('only the last messages are kept in memory', async () => {
  const links = [new Packing(), new Packing()];
  const sent: WeakRef<Uint8Array>[] = [];
  for (let i = 0; i < 20; i++) {
    const message = frames(String(i));
    for (const link of links) link.pack(message);
    sent.push(new WeakRef(message));
  }
  // What a WeakRef was made for is kept until the end of the turn.
  await new Promise((resolve) => setImmediate(resolve));
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
  expect(sent.filter((message) => message.deref() !== undefined).length).toBeLessThan(5);
  expect(links[0]!.pack(frames('next'))).not.toBeNull();
});

test('short and long messages, and those that are not repeated, are sent as they are', () => {
  expect(new Packing().pack(encodeMessage({ type: 'pulse', bytes: Buffer.from('short') }))).toBeNull();
  expect(new Packing().pack(frames('x'.repeat(limits.packed_bytes)))).toBeNull();
  expect(new Packing().pack(encodeMessage({ type: 'nudge' }))).toBeNull();
});

test('what a peer has packed wrongly is rejected', () => {
  const packed = new Packing().pack(frames('one'))!;
  expect(new Packing().unpack({ ...packed, of: 16 })).toBeNull();
  expect(new Packing().unpack({ ...packed, bytes: packed.bytes.subarray(9) })).toBeNull();
  // Seeded, because about one in 100,000 random inputs is a valid message.
  const random = new SimRandom(2);
  for (let n = 1; n < 500; n++)
    expect(new Packing().unpack({ ...packed, bytes: random.bytes(n % 100) })).toBeNull();
  const bomb = deflateRawSync(Buffer.alloc(limits.packed_bytes * 1_000, packed.of));
  expect(new Packing().unpack({ ...packed, bytes: bomb })).toBeNull();
});
