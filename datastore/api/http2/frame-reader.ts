/**
 * Splits received bytes into HTTP/2 frames. Frames may span chunks; a frame within one chunk is not copied.
 */
import { defaultFrameBytes, frameHeaderBytes } from './constants.ts';
import { frameSizeError } from './errors.ts';

/** @param payload a view of the received chunk */
export type OnFrame = (type: number, flags: number, stream: number, payload: Buffer) => void;

const empty = Buffer.alloc(0);

export class FrameReader {
  readonly #onFrame: OnFrame;
  /** The beginning of a frame, from earlier chunks. */
  #rest: Buffer | null = null;
  #chunk: Buffer = empty;
  #pos = 0;

  constructor(onFrame: OnFrame) {
    this.#onFrame = onFrame;
  }

  /** The last chunk has been read to its end. */
  get done(): boolean {
    return this.#chunk.length === 0;
  }

  /** Reads all frames of a chunk. */
  push(chunk: Buffer): void {
    this.begin(chunk);
    while (!this.done) this.next();
  }

  /** Takes a chunk for `next`, in place of the last one. */
  begin(chunk: Buffer): void {
    this.#chunk = chunk;
    this.#pos = 0;
  }

  /** Reads one frame, or as much of it as the chunk has. */
  next(): void {
    if (this.#rest !== null) return this.#complete(this.#rest);
    const chunk = this.#chunk;
    const pos = this.#pos;
    const end = chunk.length - pos < frameHeaderBytes ? Infinity : pos + frameLength(chunk, pos);
    this.#moveTo(end);
    if (end <= chunk.length) this.#frame(chunk, pos, end);
    else this.#rest = chunk.subarray(pos);
  }

  /** Adds to an incomplete frame the rest of its header or, if it has that, the rest of its payload. */
  #complete(rest: Buffer): void {
    const wanted = (bytes: Buffer) =>
      bytes.length < frameHeaderBytes ? frameHeaderBytes : frameLength(bytes, 0);
    const end = this.#pos + wanted(rest) - rest.length;
    const frame = Buffer.concat([rest, this.#chunk.subarray(this.#pos, end)]);
    this.#moveTo(end);
    this.#rest = frame.length < wanted(frame) ? frame : null;
    if (this.#rest === null) this.#frame(frame, 0, frame.length);
  }

  #moveTo(pos: number): void {
    if (pos < this.#chunk.length) this.#pos = pos;
    else this.begin(empty);
  }

  #frame(bytes: Buffer, start: number, end: number): void {
    const stream =
      (bytes[start + 5]! & 0x7f) * 0x1000000 +
      (bytes[start + 6]! << 16) +
      (bytes[start + 7]! << 8) +
      bytes[start + 8]!;
    this.#onFrame(
      bytes[start + 3]!,
      bytes[start + 4]!,
      stream,
      bytes.subarray(start + frameHeaderBytes, end),
    );
  }
}

/** Length of the frame at `pos`, including its header. */
function frameLength(bytes: Buffer, pos: number): number {
  const length = (bytes[pos]! << 16) + (bytes[pos + 1]! << 8) + bytes[pos + 2]!;
  if (length > defaultFrameBytes) throw frameSizeError('frame too large');
  return frameHeaderBytes + length;
}
