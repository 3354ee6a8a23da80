/** gRPC's framing of a message: a flag (0: not compressed), the length in four bytes, the message. */
import type { ProtobufWriter } from '../../base/protobuf-writer.ts';

/** A message with its prefix, ready to be sent. */
export type GrpcFrame = Buffer;
export const framePrefixBytes = 5;
/** The length in the prefix has four bytes. */
export const messageBytesMax = 0xffffffff;

/** A large message with its prefix, which is encoded part by part as the client takes it. */
export interface LargeFrame {
  /** With the prefix. */
  readonly length: number;
  /** Memory that the response takes until it is sent, apart from the data of the store. */
  readonly heldBytes: number;
  /**
   * Reports data of the store that is compacted before the response is sent; absent: it refers to none.
   * @returns a function to call at the end
   */
  readonly holdData?: (onHeld: (bytes: number) => void) => () => void;
  /**
   * The message without its prefix. Each item is one or more whole fields, which may be in several buffers.
   */
  fields(): Generator<readonly Buffer[]>;
}

export type GrpcResponse = GrpcFrame | LargeFrame;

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

/** @param length of the frame, with the prefix */
export function prefixOf(length: number): Buffer {
  const prefix = Buffer.alloc(framePrefixBytes);
  prefix.writeUInt32BE(length - framePrefixBytes, 1);
  return prefix;
}
