/** Splits the body of a request into gRPC messages (codec/grpc-frame.ts). The errors are grpc-go's. */
import { gunzipSync } from 'node:zlib';
import { Code, EtcdError } from '../../base/errors.ts';
import { framePrefixBytes } from '../codec/grpc-frame.ts';
import { InputBuffer } from '../input-buffer.ts';

export const errMessageTooLarge = (bytes: number, max: number) =>
  new EtcdError(Code.RESOURCE_EXHAUSTED, `grpc: received message larger than max (${bytes} vs. ${max})`);
const errFraming = (message: string) => new EtcdError(Code.INTERNAL, message);

export class Deframer {
  readonly #messageBytesMax: number;
  readonly #gzip: boolean;
  readonly #input = new InputBuffer();
  /** Length of the incomplete message with its prefix; 0: not known. */
  #expectedBytes = 0;

  /** @param gzip the call's `grpc-encoding` is gzip */
  constructor(messageBytesMax: number, gzip: boolean) {
    this.#messageBytesMax = messageBytesMax;
    this.#gzip = gzip;
  }

  get heldBytes(): number {
    return this.#input.heldBytes;
  }

  append(chunk: Buffer): void {
    this.#input.append(chunk, this.#expectedBytes);
  }

  next(isComplete: boolean): Buffer | null {
    const { bytes } = this.#input;
    if (bytes.length >= framePrefixBytes) {
      const length = bytes.readUInt32BE(1);
      if (length > this.#messageBytesMax) throw errMessageTooLarge(length, this.#messageBytesMax);
      this.#expectedBytes = framePrefixBytes + length;
      if (bytes.length >= this.#expectedBytes) return this.#message(this.#input.take(this.#expectedBytes));
    }
    if (isComplete && bytes.length > 0) throw errFraming('unexpected EOF');
    return null;
  }

  #message(frame: Buffer): Buffer {
    const flag = frame[0]!;
    const message = frame.subarray(framePrefixBytes);
    this.#expectedBytes = 0;
    if (flag === 0) return message;
    if (flag !== 1) throw errFraming(`grpc: received unexpected payload format ${flag}`);
    if (!this.#gzip) throw errFraming('grpc: compressed flag set with identity or empty encoding');
    try {
      return gunzipSync(message, { maxOutputLength: this.#messageBytesMax });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE')
        throw errMessageTooLarge(this.#messageBytesMax + 1, this.#messageBytesMax);
      throw errFraming(`grpc: failed to decompress the received message: ${(error as Error).message}`);
    }
  }
}
