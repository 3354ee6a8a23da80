/** gRPC's framing of a message: a flag (0: not compressed), the length in four bytes, the message. */
import type { ProtobufWriter } from '../../base/protobuf-writer.ts';

/** A message with its prefix, ready to be sent. */
export type GrpcFrame = Buffer;
export const framePrefixBytes = 5;

/** A response whose keys are encoded part by part, as the client takes them. */
export interface LongResponse {
  /** With the prefix. */
  readonly length: number;
  /** The prefix, and all fields but the keys. */
  readonly head: Buffer;
  /** At least two. Each encodes some of the keys. */
  readonly parts: readonly (() => Buffer)[];
  /** What counts towards the memory for clients until it is sent. */
  readonly heldBytes: number;
  /** Prepares a part. Call it at most once for each, before the part. @returns undefined if that took no wait */
  readAhead(index: number): Promise<void> | undefined;
}

export type GrpcResponse = GrpcFrame | LongResponse;

/** Takes what has been written, as a frame. */
export function takeFrame(w: ProtobufWriter): GrpcFrame {
  const { length } = w;
  w.reserve(framePrefixBytes);
  w.byte(length);
  w.byte(length >>> 8);
  w.byte(length >>> 16);
  w.byte(length >>> 24);
  w.byte(0);
  return w.finish();
}

/** A message that another codec wrote, as a frame. */
export function frameOf(message: Uint8Array): GrpcFrame {
  const frame = Buffer.allocUnsafe(framePrefixBytes + message.length);
  frame[0] = 0;
  frame.writeUInt32BE(message.length, 1);
  frame.set(message, framePrefixBytes);
  return frame;
}
