/**
 * Node's zstd as a stream that is flushed after each message, synchronously. The documented streams work in
 * the thread pool, where messages would wait behind the journal, and the documented synchronous functions
 * forget all earlier messages. So this calls the handle that both are built on.
 */
import {
  constants,
  createZstdCompress,
  createZstdDecompress,
  type ZstdCompress,
  type ZstdDecompress,
} from 'node:zlib';

interface StreamInternals {
  /** null after an error or the end. */
  readonly _handle: {
    writeSync(
      flush: number,
      from: Uint8Array,
      at: number,
      length: number,
      to: Uint8Array,
      toAt: number,
      room: number,
    ): void;
  } | null;
  /** After a write: the room that is left in the output, and the bytes that are left of the input. */
  readonly _writeState: Uint32Array;
}

/** Each end keeps the last 2 MiB, which are about 500 objects. A peer that asks for more is refused. */
const WINDOW_LOG = 21;
/** For Kubernetes objects, this compresses as well as the default level does, in two thirds of the time. */
const COMPRESSION = {
  [constants.ZSTD_c_compressionLevel]: 1,
  [constants.ZSTD_c_hashLog]: 16,
  [constants.ZSTD_c_windowLog]: WINDOW_LOG,
};

export class ZstdStream {
  readonly #stream: ZstdCompress | ZstdDecompress;

  private constructor(stream: ZstdCompress | ZstdDecompress) {
    // `process` reports errors.
    this.#stream = stream.on('error', () => {});
  }

  static compressor(): ZstdStream {
    return new ZstdStream(createZstdCompress({ params: COMPRESSION }));
  }

  static decompressor(): ZstdStream {
    return new ZstdStream(createZstdDecompress({ params: { [constants.ZSTD_d_windowLogMax]: WINDOW_LOG } }));
  }

  /** @returns the used part of `output`; null if it became full or the input is invalid, which is final */
  process(input: Uint8Array, output: Uint8Array): Uint8Array | null {
    const { _handle: handle, _writeState: state } = this.#stream as unknown as StreamInternals;
    handle?.writeSync(constants.ZSTD_e_flush, input, 0, input.length, output, 0, output.length);
    if (state[0] === 0 || state[1] !== 0) this.close();
    return this.#stream.destroyed ? null : output.subarray(0, output.length - state[0]!);
  }

  close(): void {
    this.#stream.destroy();
  }
}

/** Whether two messages arrive at once, the second as a reference to the first, and bad input is refused. */
function passesSelfTest(): boolean {
  const message = Buffer.from(Array.from({ length: 200 }, (_, i) => (i * i * 31 + i * 7) % 251));
  const streams: ZstdStream[] = [];
  try {
    const [sender, receiver] = [ZstdStream.compressor(), ZstdStream.decompressor()];
    const stranger = ZstdStream.decompressor();
    streams.push(sender, receiver, stranger);
    const room = (): Uint8Array => new Uint8Array(2 * message.length);
    const sent = [sender.process(message, room())!, sender.process(message, room())!];
    return (
      sent[1]!.length < message.length / 4 &&
      sent.every((bytes) => message.equals(receiver.process(bytes, room())!)) &&
      stranger.process(message, room()) === null
    );
  } catch {
    return false;
  } finally {
    for (const stream of streams) stream.close();
  }
}

let isUsable: boolean | undefined;

/** Whether the undocumented handle of this Node works as `ZstdStream` needs it. It is tried once. */
export const isZstdStreamUsable = (): boolean => (isUsable ??= passesSelfTest());
