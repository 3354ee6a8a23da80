/**
 * Splits received bytes into HTTP/2 frames. Frames may span chunks; a frame within one chunk is not copied.
 */
import { InputBuffer } from '../input-buffer.ts';
import { defaultFrameBytes, frameHeaderBytes } from './constants.ts';
import { frameSizeError } from './errors.ts';

/** @param payload a view of the received chunk */
export type OnFrame = (type: number, flags: number, stream: number, payload: Buffer) => void;

export class FrameReader {
  readonly #onFrame: OnFrame;
  /** The beginning of a frame, from earlier chunks. */
  readonly #rest = new InputBuffer();
  readonly #chunks: Buffer[] = [];
  /** In the first chunk. */
  #pos = 0;

  constructor(onFrame: OnFrame) {
    this.#onFrame = onFrame;
  }

  append(chunk: Buffer): void {
    if (chunk.length > 0) this.#chunks.push(chunk);
  }

  /** Reads all frames of a chunk. */
  push(chunk: Buffer): void {
    this.append(chunk);
    while (this.next());
  }

  /** Reads one frame, or as much of it as the first chunk has. @returns false if there is no chunk */
  next(): boolean {
    const chunk = this.#chunks[0];
    if (chunk === undefined) return false;
    const pos = this.#pos;
    const rest = this.#rest;
    const restBytes = rest.bytes.length;
    const wanted = restBytes > 0 ? wantedBytes(rest.bytes, 0) : wantedBytes(chunk, pos);
    const end = pos + wanted - restBytes;
    this.#pos = end < chunk.length ? end : 0;
    if (end >= chunk.length) this.#chunks.shift();
    if (restBytes === 0 && end <= chunk.length) this.#frame(chunk, pos, end);
    else {
      rest.append(chunk.subarray(pos, end), wanted);
      const { length } = rest.bytes;
      if (length === wantedBytes(rest.bytes, 0)) this.#frame(rest.take(length), 0, length);
    }
    return true;
  }

  #frame(bytes: Buffer, start: number, end: number): void {
    const stream = bytes.readUInt32BE(start + 5) & 0x7fffffff;
    this.#onFrame(
      bytes[start + 3]!,
      bytes[start + 4]!,
      stream,
      bytes.subarray(start + frameHeaderBytes, end),
    );
  }
}

/** Length of the frame at `pos`, including its header; that of the header while it is incomplete. */
function wantedBytes(bytes: Buffer, pos: number): number {
  if (bytes.length - pos < frameHeaderBytes) return frameHeaderBytes;
  const length = (bytes[pos]! << 16) + (bytes[pos + 1]! << 8) + bytes[pos + 2]!;
  if (length > defaultFrameBytes) throw frameSizeError('frame too large');
  return frameHeaderBytes + length;
}
