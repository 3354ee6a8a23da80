/** HTTP/2: frames, header compression and flow control, as a client may send them. */
import { EventEmitter } from 'node:events';
import type { Duplex } from 'node:stream';
import { Http2Connection } from '../../../api/http2/connection.ts';
import { Flag, FrameType, headerListBytesMax, preface } from '../../../api/http2/constants.ts';
import { ConnectionError } from '../../../api/http2/errors.ts';
import { HpackDecoder, encodeHeaders } from '../../../api/http2/hpack.ts';
import type { Http2Stream, StreamHandler } from '../../../api/http2/stream.ts';
import { frameBytes, setting } from '../../../api/testing/frames.ts';
import type { SimRandom } from '../../sim-random.ts';
import { chunks, mutate } from '../mutate.ts';
import type { Parser } from '../runner.ts';

/** The client's socket. What is written to it is checked, and dropped. */
export class FuzzSocket extends EventEmitter {
  destroyed = false;
  writableLength = 0;
  /** Whether the socket takes more. */
  ready = true;

  write(): boolean {
    return this.ready;
  }
  cork(): void {}
  uncork(): void {}
  pause(): void {}
  resume(): void {}
  end(): void {}
  destroy(): void {
    this.destroyed = true;
  }

  get asDuplex(): Duplex {
    return this as unknown as Duplex;
  }
}

const zeros = Buffer.alloc(40_000);
/** Mostly short. */
const content = (random: SimRandom): Buffer =>
  zeros.subarray(0, random.chance(0.9) ? random.below(100) : random.below(16_384));

const hex = (text: string): Buffer => Buffer.from(text, 'hex');

/** Header blocks that mean the same on every connection. */
const independentBlocks: readonly Buffer[] = [
  encodeHeaders([
    [':method', 'POST'],
    [':scheme', 'http'],
    [':path', '/etcdserverpb.KV/Range'],
    ['content-type', 'application/grpc'],
    ['te', 'trailers'],
  ]),
  encodeHeaders([
    [':method', 'POST'],
    [':scheme', 'http'],
    [':path', '/'],
    ['content-length', '10'],
    ['cookie', 'a=b'],
    ['cookie', 'c=d'],
  ]),
  hex('828684410f7777772e6578616d706c652e636f6d'),
  hex('828684418cf1e3c2e5f23a6ba0ab90f4ff'),
];

/** The requests of RFC 7541, C.3 and C.4: each needs the dynamic table that those before it have left. */
const sequences: readonly (readonly Buffer[])[] = [
  [
    independentBlocks[2]!,
    hex('828684be58086e6f2d6361636865'),
    hex('828785bf400a637573746f6d2d6b65790c637573746f6d2d76616c7565'),
  ],
  [
    independentBlocks[3]!,
    hex('828684be5886a8eb10649cbf'),
    hex('828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf'),
  ],
  [hex('203f013fe11f82'), ...independentBlocks],
];
const allBlocks = [...new Set([...independentBlocks, ...sequences.flat()])];

export const hpack: Parser = {
  name: 'hpack',
  description: 'compressed headers of HTTP/2',
  open: () => ({
    feed(random) {
      const decoder = new HpackDecoder(headerListBytesMax);
      try {
        for (const block of random.pick(sequences)) {
          const { headers } = decoder.decode(random.chance(0.6) ? block : mutate(random, block, allBlocks));
          let bytes = 0;
          for (const [name, value] of Object.entries(headers)) bytes += name.length + value.length;
          if (bytes > headerListBytesMax + 1_000) throw new Error(`${bytes} bytes of headers were accepted`);
        }
        return 'accepted';
      } catch (error) {
        if (error instanceof ConnectionError) return 'refused';
        throw error;
      }
    },
  }),
};

const number = (value: number): Buffer => {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
};
const settings = [Buffer.alloc(0), setting(4, 0), setting(4, 1_000_000), setting(5, 16_384), setting(2, 0)];

/** The request that opens a stream. */
function opening(random: SimRandom, stream: number): Buffer {
  const end = random.chance(0.3) ? Flag.END_STREAM : 0;
  const block = random.pick(random.chance(0.95) ? independentBlocks : allBlocks);
  if (random.chance(0.8)) return frameBytes(FrameType.HEADERS, Flag.END_HEADERS | end, stream, block);
  const half = random.below(block.length);
  return Buffer.concat([
    frameBytes(FrameType.HEADERS, end, stream, block.subarray(0, half)),
    frameBytes(FrameType.CONTINUATION, Flag.END_HEADERS, stream, block.subarray(half)),
  ]);
}

/** A frame that a client may send once this stream is open. */
function following(random: SimRandom, stream: number): Buffer {
  const end = random.chance(0.3) ? Flag.END_STREAM : 0;
  switch (random.below(9)) {
    case 0:
    case 1:
    case 2:
      return frameBytes(FrameType.DATA, end, stream, content(random));
    case 3:
    case 4:
      return frameBytes(
        FrameType.WINDOW_UPDATE,
        0,
        random.pick([0, stream]),
        number(1 + random.below(100_000)),
      );
    case 5:
      return frameBytes(FrameType.SETTINGS, 0, 0, random.pick(settings));
    case 6:
      return frameBytes(FrameType.PING, random.below(2), 0, Buffer.alloc(8));
    case 7:
      return frameBytes(FrameType.RST_STREAM, 0, stream, number(random.below(15)));
    default:
      return frameBytes(FrameType.PRIORITY, 0, stream, Buffer.concat([number(0), Buffer.of(1)]));
  }
}

/** Everything that one client sends. */
export function conversation(random: SimRandom): Buffer {
  const frames = [preface, frameBytes(FrameType.SETTINGS, 0, 0, random.pick(settings))];
  let stream = -1;
  for (let count = 1 + random.below(12); count > 0; count--) {
    const opens = stream < 0 || random.chance(0.3);
    if (opens) stream += 2;
    const frame = opens ? opening(random, stream) : following(random, stream);
    // Type, flags or stream, and rarely the length.
    if (random.chance(0.05)) frame[random.pick([0, 1, 2, 3, 3, 4, 4, 8, 8, 8])] = random.below(16);
    frames.push(frame);
  }
  const whole = Buffer.concat(frames);
  return random.chance(0.5) ? whole : mutate(random, whole, frames);
}

/** Answers a request in one of the ways of the server. */
function respond(random: SimRandom, stream: Http2Stream): void {
  const way = random.below(5);
  if (way === 0) return;
  if (way === 1) return stream.reset(8);
  stream.headers(independentBlocks[1]!, way === 2);
  for (let parts = random.below(3); parts > 0; parts--)
    stream.data(random.chance(0.1) ? zeros : content(random));
  if (way === 3) stream.finish(independentBlocks[1]!);
}

export const http2: Parser = {
  name: 'http2',
  description: 'frames, streams and flow control of HTTP/2',
  open: () => ({
    feed(random) {
      const socket = new FuzzSocket();
      let queuedBytes = 0;
      const count = (bytes: number) => void (queuedBytes += bytes);
      let open = 0;
      let outcome = 'accepted';
      const connection = new Http2Connection(socket.asDuplex, {
        concurrentStreamsMax: 100,
        pingMinMs: 5_000,
        clock: { monotonicMs: () => 0, after: () => ({ cancel() {} }), soon() {} },
        framesPerTurn: Infinity,
        memory: { addUnsent: count },
        onClose: (error) => {
          if (error !== null) outcome = 'refused';
        },
        onRequest(stream): StreamHandler {
          open++;
          respond(random, stream);
          return {
            data() {},
            halfClosed: () => {
              if (!stream.localEnded) stream.finish();
            },
            closed: () => void open--,
          };
        },
      });
      for (const chunk of chunks(random, conversation(random))) {
        if (random.chance(0.05)) socket.ready = !socket.ready;
        socket.emit('data', chunk);
        if (socket.ready) socket.emit('drain');
      }
      socket.emit('close');
      if (queuedBytes !== 0 || open !== 0 || connection.streams !== 0)
        throw new Error(`after the end, ${queuedBytes} bytes and ${open} streams are left`);
      return outcome;
    },
  }),
};
