import { expect, test } from '@jest/globals';
import { constants, zstdCompressSync } from 'node:zlib';
import { corpus } from '../../merge/testing/corpus.ts';
import { hello } from '../../testing/hello.ts';
import { idleLink } from '../../testing/idle-link.ts';
import { SimClock } from '../../testing/sim-clock.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import { closeReasons, type CloseReason } from './close-codes.ts';
import { Compression } from './compression.ts';
import { IncompleteMessages } from './parts.ts';
import { Session } from './session.ts';
import { emptyStats } from './types.ts';
import { WIRE_VERSION } from './versions.ts';
import { encodeMessage } from './wire.ts';

const random = new SimRandom(1);
const frames = (frame: Uint8Array): Uint8Array =>
  encodeMessage({ type: 'frames', ackWanted: false, frames: [frame] });

async function linked({ compresses = true, peerCompresses = true, peers = 1 } = {}) {
  const clock = new SimClock();
  const received: Uint8Array[] = [];
  const closed: (CloseReason | null)[] = [];
  const links = [0, 1].map((i) =>
    idleLink({ send: (bytes): void => clock.soon(() => links[1 - i]!.onMessage(bytes)) }),
  );
  const [sender, receiver] = links.map((link, i) => {
    const mine = hello({ versionMax: WIRE_VERSION, compresses: i === 0 ? compresses : peerCompresses });
    const session = new Session(link, false, mine, clock, new IncompleteMessages(), {
      hello: (own) => own.accept(emptyStats('peer'), () => peers),
      message: (_own, message) => void (message.type === 'frames' && received.push(...message.frames)),
      closed: (_own, reason) => void closed.push(reason),
      config() {},
      join() {},
      failed() {},
    });
    session.start();
    return session;
  }) as [Session, Session];
  await clock.run(10);
  receiver.send({ type: 'nudge' });
  await clock.run(10);
  /** Checks that the values arrive. @returns the bytes that they took */
  const send = async (...values: Uint8Array[]): Promise<number> => {
    const before = sender.stats!.bytesSent;
    for (const value of values) sender.sendEncoded(frames(value));
    await clock.run(200);
    expect(received.splice(0).map((value, i) => Buffer.compare(value, values[i]!))).toEqual(
      values.map(() => 0),
    );
    return sender.stats!.bytesSent - before;
  };
  return { sender, send, closed, received, receive: (bytes: Uint8Array) => links[1]!.onMessage(bytes) };
}

test.each(['ordinary', 'metered'])('%s link: an update costs little more than its change', async (kind) => {
  const { sender, send } = await linked();
  if (kind === 'metered') sender.meter(1e8);
  const value = random.bytes(4_000);
  expect(await send(value, random.bytes(130_000), random.bytes(600_000), random.bytes(300))).toBeGreaterThan(
    734_300,
  );
  expect(await send(value.with(2_000, value[2_000]! ^ 1))).toBeLessThan(400);
});

test('a link can become metered while a long message waits', async () => {
  const { sender, send, closed } = await linked();
  const value = random.bytes(600_000);
  const sent = send(value);
  sender.meter(1e8);
  sender.send({ type: 'group', bytes: value.subarray(0, 4_000) });
  await sent;
  expect(closed).toEqual([]);
});

test.each(['protobuf v1 Secret', 'json v1 Secret'])(
  'a right guess of a %s is no shorter for it',
  async (kind) => {
    const { send } = await linked();
    const password = random.bytes(1_000);
    await send(Buffer.concat([corpus().get(kind)!, password]));
    expect(await send(password)).toBeGreaterThan(1_000);
  },
);

test.each([
  ['a Secret', corpus().get('protobuf v1 Secret')!, true],
  ['any value without --peer-compression', new Uint8Array(0), false],
])('in a large cluster, %s is not packed with the message before', async (_what, start, compresses) => {
  const { send } = await linked({ compresses, peers: 9 });
  const value = Buffer.concat([start, random.bytes(600)]);
  await send(value);
  expect(await send(value)).toBeGreaterThan(value.length);
});

test('a peer that does not offer compression gets plain messages', async () => {
  const { send } = await linked({ peerCompresses: false });
  expect(await send(new Uint8Array(4_000))).toBeGreaterThan(4_000);
});

const compressed = (bytes: Uint8Array): Uint8Array => encodeMessage({ type: 'compressed', bytes });
const largeWindow = { params: { [constants.ZSTD_c_windowLog]: 27 }, finishFlush: constants.ZSTD_e_flush };

test.each([
  ['is no zstd', compressed(random.bytes(100))],
  ['is empty', compressed(new Uint8Array(0))],
  ['inflates to more than a part', compressed(zstdCompressSync(frames(new Uint8Array(1_000_000))))],
  ['asks for a large window', compressed(zstdCompressSync(frames(new Uint8Array(100)), largeWindow))],
  ['is compressed twice', new Compression().compress(new Compression().compress(frames(new Uint8Array(9))))],
])('a message that %s closes the link', async (_what, message) => {
  const { receive, closed, received } = await linked();
  receive(message);
  expect([closed, received]).toEqual([[closeReasons.malformed], []]);
});
