/**
 * The messages that a link carries. One WebSocket message is
 *
 *     type (1 byte) | body | CRC-32 of type and body (4 bytes, little endian)
 *
 * Numbers in bodies are variable-length (lib0's varUint); byte strings are preceded by their length. Decoding
 * copies nothing: byte strings are views into the message. Nor does it allocate what a length field asks for.
 * Bodies:
 *
 *     1 hello    see hello.ts
 *     2 frames   flags, count, frames…             frames of the sender's log, in order
 *     3 vector   request, flags, vector, digest    "this is what I hold; send what I lack" (as sync step 1 of
 *                                                  y-protocols, but for all logs at once)
 *     4 chunk    request, flags, piece             of the response, one frame; the last piece has the flag
 *     5 report   frame                             a frame without records: what members durably hold
 *     6 ping     nonce, wall clock ms
 *     7 pong     the ping's nonce, wall clock ms
 *     8 nudge    (empty)                           "I have dropped frames for you: send me your vector"
 *     9 status   state                             the sender's state (member-state.ts)
 *     10 part    flags, bytes                      of a long message; the last one has the flag
 *
 * From version 2 on:
 *
 *     11 config  configuration                     the sender's (replication/membership/codec.ts), after the hello
 *     12 agree   message                           about the next configuration (replication/membership/agreement.ts)
 *     13 join    request                           instead of a hello: asks to join (replication/membership/codec.ts)
 *     14 joined  response                          to a join request
 *
 * From version 3 on:
 *
 *     15 made    clock, wall clock ms              when the sender's own log reached that clock; sent before
 *                                                  the frames that bring it (replication-delay.ts)
 *
 * From version 4 on:
 *
 *     16 pulse         pulse                       which members are alive (pulse.ts)
 *     17 reportChange  changes                     from the previous report on the link (report-stream.ts)
 *
 * From version 5 on:
 *
 *     18 clockRequest  (empty)                     "up to where have you acknowledged your own writes?"
 *     19 clock         clock                       the response: the clock of the sender's own log. All
 *                                                  frames up to there are sent before (read-barrier.ts)
 *     20 packed  type, bytes                       a message of a `PACKABLE` type, deflated (packing.ts)
 *     21 drain   draining                          whether the sender is being drained: then its
 *                                                  acknowledgements do not count for --write-acks
 *
 * From version 6 on:
 *
 *     22 bandwidth  bytes per second               the link is metered from now on (metered/sender.ts)
 *     23 bundle     bytes                          messages without their checksums (metered/bundles.ts)
 *
 * Only between replicas whose hellos name the same group:
 *
 *     26 group      bytes                          a beacon or a packet (group/mesh.ts)
 *
 * Only between replicas whose hellos both offer it:
 *
 *     27 compressed  bytes                         a message, in the link's zstd stream (compression.ts)
 *
 * Numbers 24 and 25 are reserved: replicas of version 7 use them among themselves (versions.ts).
 */
import * as encoding from 'lib0/encoding';
import * as decoding from 'lib0/decoding';
import { crc32 } from 'node:zlib';
import { limits } from '../../base/limits.ts';
import { encoderFor, encodedBytes } from '../../base/encoder.ts';
import { decodeHello, encodeHello } from './hello.ts';
import { stateByNumber, stateNumber } from './member-state.ts';
import type { Message } from './message.ts';
import { LONG_MESSAGE_VERSION } from './versions.ts';

/** A message that cannot be decoded. The link is closed: later messages cannot be trusted either. */
export class MalformedMessage extends Error {
  constructor(what: string) {
    super(`malformed message: ${what}`);
    this.name = 'MalformedMessage';
  }
}

const Type = {
  hello: 1,
  frames: 2,
  vector: 3,
  chunk: 4,
  report: 5,
  ping: 6,
  pong: 7,
  nudge: 8,
  status: 9,
  part: 10,
  config: 11,
  agree: 12,
  join: 13,
  joined: 14,
  made: 15,
  pulse: 16,
  reportChange: 17,
  clockRequest: 18,
  clock: 19,
  packed: 20,
  drain: 21,
  bandwidth: 22,
  bundle: 23,
  group: 26,
  compressed: 27,
} as const;
/** The first bytes of the messages that may be packed. */
export const PACKABLE: ReadonlySet<number> = new Set([Type.frames, Type.report, Type.pulse]);
/** The first bytes of a part, a packed message, a compressed one and a bundle. */
export const PART = Type.part;
export const PACKED = Type.packed;
export const COMPRESSED = Type.compressed;
export const BUNDLE = Type.bundle;
/** The first bytes of the messages that do not wait in the queue of a metered link. */
export const PRIORITY: ReadonlySet<number> = new Set([Type.ping, Type.pong, Type.config, Type.agree]);
/** The first bytes of the messages that the peer responds to. Only one of each is under way at a time. */
export const REQUESTS: ReadonlySet<number> = new Set([Type.vector, Type.clockRequest]);
const CRC_BYTES = 4;
/** The most bytes that a length field takes. */
const LENGTH_BYTES = 5;
/** Type, flags, counts, lengths and checksum around what a message carries. */
const OVERHEAD_BYTES = 64;
export const MESSAGE_BYTES_MAX = limits.frame_bytes + OVERHEAD_BYTES;
const LONG_MESSAGE_BYTES_MAX = limits.long_message_bytes + OVERHEAD_BYTES;

/** The length of a message that a replica with this protocol version accepts. */
export const messageBytesMax = (version: number): number =>
  version >= LONG_MESSAGE_VERSION ? LONG_MESSAGE_BYTES_MAX : MESSAGE_BYTES_MAX;

function writeFrames(to: encoding.Encoder, frames: readonly Uint8Array[]): void {
  encoding.writeVarUint(to, frames.length);
  for (const frame of frames) encoding.writeVarUint8Array(to, frame);
}

function writeBody(to: encoding.Encoder, message: Message): void {
  switch (message.type) {
    case 'hello':
      return encodeHello(to, message.hello);
    case 'frames':
      encoding.writeVarUint(to, message.ackWanted ? 1 : 0);
      return writeFrames(to, message.frames);
    case 'vector':
      encoding.writeVarUint(to, message.request);
      encoding.writeVarUint(to, message.full ? 1 : 0);
      encoding.writeVarUint8Array(to, message.vector);
      encoding.writeVarUint8Array(to, message.digest);
      return;
    case 'chunk':
      encoding.writeVarUint(to, message.request);
      encoding.writeVarUint(to, (message.last ? 1 : 0) | (message.mismatch ? 2 : 0));
      encoding.writeVarUint8Array(to, message.piece);
      return;
    case 'report':
      encoding.writeVarUint8Array(to, message.report);
      return;
    case 'ping':
    case 'pong':
      encoding.writeVarUint(to, message.nonce);
      encoding.writeVarUint(to, message.wallMs);
      return;
    case 'made':
      encoding.writeVarUint(to, message.clock);
      encoding.writeVarUint(to, message.wallMs);
      return;
    case 'reportChange':
      encoding.writeVarUint8Array(to, message.changes);
      return;
    case 'nudge':
    case 'clockRequest':
      return;
    case 'clock':
      encoding.writeVarUint(to, message.clock);
      return;
    case 'packed':
      encoding.writeUint8(to, message.of);
      encoding.writeVarUint8Array(to, message.bytes);
      return;
    case 'drain':
      encoding.writeUint8(to, message.draining ? 1 : 0);
      return;
    case 'bandwidth':
      encoding.writeVarUint(to, message.bytesPerS);
      return;
    case 'status':
      encoding.writeVarUint(to, stateNumber(message.state));
      return;
    case 'part':
      encoding.writeVarUint(to, message.last ? 1 : 0);
      encoding.writeVarUint8Array(to, message.bytes);
      return;
    case 'bundle':
    case 'compressed':
    case 'pulse':
    case 'config':
    case 'group':
    case 'agree':
    case 'join':
    case 'joined':
      encoding.writeVarUint8Array(to, message.bytes);
  }
}

/** The approximate size of a message; for long ones at least the actual size. */
function sizeOf(message: Message): number {
  switch (message.type) {
    case 'frames':
      return message.frames.reduce((sum, frame) => sum + frame.length + LENGTH_BYTES, OVERHEAD_BYTES);
    case 'chunk':
      return OVERHEAD_BYTES + message.piece.length;
    case 'vector':
      return OVERHEAD_BYTES + message.vector.length + message.digest.length;
    case 'report':
      return OVERHEAD_BYTES + message.report.length;
    case 'reportChange':
      return OVERHEAD_BYTES + message.changes.length;
    case 'part':
    case 'packed':
    case 'bundle':
    case 'compressed':
    case 'pulse':
    case 'config':
    case 'group':
    case 'agree':
    case 'join':
    case 'joined':
      return OVERHEAD_BYTES + message.bytes.length;
    default:
      return OVERHEAD_BYTES;
  }
}

/** Encodes a message for a link. */
export function encodeMessage(message: Message): Uint8Array {
  const to = encoderFor(sizeOf(message));
  encoding.writeUint8(to, Type[message.type]);
  writeBody(to, message);
  encoding.writeUint32(to, crc32(encodedBytes(to)));
  return encodedBytes(to);
}

function readFrames(from: decoding.Decoder): Uint8Array[] {
  const count = decoding.readVarUint(from);
  // Each frame takes at least one byte, its length. So an impossible count is rejected before anything is
  // allocated.
  if (count > from.arr.length - from.pos) throw new MalformedMessage('more frames than bytes');
  const frames: Uint8Array[] = [];
  for (let i = 0; i < count; i++) frames.push(decoding.readVarUint8Array(from));
  return frames;
}

function readBody(type: number, from: decoding.Decoder): Message {
  switch (type) {
    case Type.hello:
      return { type: 'hello', hello: decodeHello(from) };
    case Type.frames:
      return { type: 'frames', ackWanted: (decoding.readVarUint(from) & 1) !== 0, frames: readFrames(from) };
    case Type.vector: {
      const request = decoding.readVarUint(from);
      const flags = decoding.readVarUint(from);
      const vector = decoding.readVarUint8Array(from);
      return {
        type: 'vector',
        request,
        full: (flags & 1) !== 0,
        vector,
        digest: decoding.readVarUint8Array(from),
      };
    }
    case Type.chunk: {
      const request = decoding.readVarUint(from);
      const flags = decoding.readVarUint(from);
      return {
        type: 'chunk',
        request,
        last: (flags & 1) !== 0,
        mismatch: (flags & 2) !== 0,
        piece: decoding.readVarUint8Array(from),
      };
    }
    case Type.report:
      return { type: 'report', report: decoding.readVarUint8Array(from) };
    case Type.ping:
      return { type: 'ping', nonce: decoding.readVarUint(from), wallMs: decoding.readVarUint(from) };
    case Type.pong:
      return { type: 'pong', nonce: decoding.readVarUint(from), wallMs: decoding.readVarUint(from) };
    case Type.made:
      return { type: 'made', clock: decoding.readVarUint(from), wallMs: decoding.readVarUint(from) };
    case Type.pulse:
      return { type: 'pulse', bytes: decoding.readVarUint8Array(from) };
    case Type.reportChange:
      return { type: 'reportChange', changes: decoding.readVarUint8Array(from) };
    case Type.nudge:
      return { type: 'nudge' };
    case Type.clockRequest:
      return { type: 'clockRequest' };
    case Type.clock:
      return { type: 'clock', clock: decoding.readVarUint(from) };
    case Type.packed:
      return { type: 'packed', of: decoding.readUint8(from), bytes: decoding.readVarUint8Array(from) };
    case Type.drain:
      return { type: 'drain', draining: decoding.readUint8(from) !== 0 };
    case Type.bandwidth:
      return { type: 'bandwidth', bytesPerS: decoding.readVarUint(from) };
    case Type.bundle:
      return { type: 'bundle', bytes: decoding.readVarUint8Array(from) };
    case Type.status:
      return { type: 'status', state: stateByNumber(decoding.readVarUint(from)) };
    case Type.part: {
      const flags = decoding.readVarUint(from);
      return { type: 'part', last: (flags & 1) !== 0, bytes: decoding.readVarUint8Array(from) };
    }
    case Type.config:
      return { type: 'config', bytes: decoding.readVarUint8Array(from).slice() };
    case Type.compressed:
      return { type: 'compressed', bytes: decoding.readVarUint8Array(from) };
    case Type.group:
      return { type: 'group', bytes: decoding.readVarUint8Array(from) };
    case Type.agree:
      return { type: 'agree', bytes: decoding.readVarUint8Array(from).slice() };
    case Type.join:
      return { type: 'join', bytes: decoding.readVarUint8Array(from).slice() };
    case Type.joined:
      return { type: 'joined', bytes: decoding.readVarUint8Array(from).slice() };
    default:
      throw new MalformedMessage('unknown type');
  }
}

/** @throws MalformedMessage unless the bytes are exactly one well-formed message */
export function decodeMessage(message: Uint8Array): Message {
  // A plain Uint8Array: Yjs does not accept Buffers.
  const bytes = new Uint8Array(message.buffer, message.byteOffset, message.length);
  if (bytes.length > LONG_MESSAGE_BYTES_MAX) throw new MalformedMessage('too long');
  const length = bytes.length - CRC_BYTES;
  if (length < 1) throw new MalformedMessage('too short');
  const crc = new DataView(bytes.buffer, bytes.byteOffset + length, CRC_BYTES).getUint32(0, true);
  if (crc32(bytes.subarray(0, length)) !== crc) throw new MalformedMessage('wrong checksum');
  return decodeWithoutChecksum(withoutChecksum(bytes));
}

export const withoutChecksum = (message: Uint8Array): Uint8Array => message.subarray(0, -CRC_BYTES);

/** @throws MalformedMessage */
export function decodeWithoutChecksum(bytes: Uint8Array): Message {
  // A view of the body only, so that no length field can reach into the checksum or the memory behind it.
  const from = decoding.createDecoder(bytes.subarray(1));
  let decoded: Message;
  try {
    decoded = readBody(bytes[0] as number, from);
  } catch (error) {
    if (error instanceof MalformedMessage) throw error;
    throw new MalformedMessage(error instanceof Error ? error.message : 'undecodable');
  }
  // A hello may be longer: later versions append fields.
  if (decoded.type !== 'hello' && decoding.hasContent(from)) throw new MalformedMessage('trailing bytes');
  return decoded;
}
