/**
 * Writes frames to the socket. Small frames are copied into one buffer and written together, once in each
 * turn of the event loop; large payloads are usually not copied.
 */
import type { Duplex } from 'node:stream';
import type { Timer } from '../../host/host.ts';
import { frameHeaderBytes } from './constants.ts';
import { excessError } from './errors.ts';

const slabBytes = 65_536;
/** Payloads of this size and above are not copied, */
const referenceBytes = 16_384;
/**
 * … unless the buffers that they are parts of exceed this in one write. A socket that is not read keeps these
 * in memory, even after their streams have been reset and no longer count them.
 */
const keptBytesMax = 2 * 1_048_576;
/** Above this, frames are written without waiting for the end of the turn. */
const flushBytes = 262_144;
/** How long a lazy frame waits for another frame: about as long as a write to the disk takes. */
const lingerMs = 1;
/**
 * Acknowledgements and headers that may wait for a client that does not read. (Bodies wait in the queues of
 * their streams.)
 */
const unsentBytesMax = 16 * 1_048_576;

/** Writers with frames to write in this turn. */
const unflushed: FrameWriter[] = [];

/** Flushes the writer at the end of this turn of the event loop. */
export function flushSoon(writer: FrameWriter): void {
  if (unflushed.push(writer) === 1) process.nextTick(flushAll);
}
function flushAll(): void {
  for (const writer of unflushed.splice(0)) writer.flush();
}

export class FrameWriter {
  readonly #socket: Duplex;
  readonly #schedule: (writer: FrameWriter) => void;
  readonly #after: (delayMs: number, fn: () => void) => Timer;
  #slab: Buffer = Buffer.alloc(0);
  #start = 0;
  #end = 0;
  #chunks: Buffer[] = [];
  #bytes = 0;
  /** The buffer of the last payload that was not copied, and the size of all such buffers. */
  #kept: ArrayBufferLike | null = null;
  #keptBytes = 0;
  #scheduled = false;
  /** Flushes lazy frames if no other frame does. */
  #lingering: Timer | null = null;
  /** The socket's buffer is full until it emits 'drain'. Control frames are written nevertheless. */
  full = false;

  /**
   * @param schedule calls `flush` at the end of this turn
   * @param after calls `fn` once, after `delayMs`
   */
  constructor(
    socket: Duplex,
    schedule: (writer: FrameWriter) => void,
    after: (delayMs: number, fn: () => void) => Timer,
  ) {
    this.#socket = socket;
    this.#schedule = schedule;
    this.#after = after;
  }

  /** Bytes that the operating system has not taken yet. */
  get unsentBytes(): number {
    return this.#bytes + this.#socket.writableLength;
  }

  /** Throws if too much waits for a client that does not read. */
  checkUnsent(): void {
    if (this.unsentBytes > unsentBytesMax) throw excessError('responses are not read');
  }

  /**
   * Writes a frame that is not urgent together with the next frame, or by itself after `lingerMs`. grpc-go
   * sends a PING with nearly every request. Each immediate answer would cost a system call, and would wake
   * the client while its request is still being written to the disk.
   */
  lazyFrame(type: number, flags: number, stream: number, payload: Buffer): void {
    const scheduled = this.#scheduled;
    this.#scheduled = true;
    this.frame(type, flags, stream, payload);
    this.#scheduled = scheduled;
    if (scheduled || this.#lingering !== null) return;
    this.#lingering = this.#after(lingerMs, () => this.flush());
  }

  frame(type: number, flags: number, stream: number, payload: Buffer): void {
    const { length } = payload;
    const isReferenced = length >= referenceBytes && this.#keep(payload.buffer);
    this.#header(length, type, flags, stream, isReferenced ? 0 : length);
    if (isReferenced) {
      this.#seal();
      this.#chunks.push(payload);
    } else {
      payload.copy(this.#slab, this.#end);
      this.#end += length;
    }
    this.#bytes += length;
    if (this.#bytes >= flushBytes) this.flush();
  }

  /** @returns whether the next write may refer to this buffer */
  #keep(buffer: ArrayBufferLike): boolean {
    if (buffer === this.#kept) return true;
    if (this.#keptBytes + buffer.byteLength > keptBytesMax) return false;
    this.#kept = buffer;
    this.#keptBytes += buffer.byteLength;
    return true;
  }

  /** Writes a frame's header and reserves room for `more` bytes of payload after it. */
  #header(length: number, type: number, flags: number, stream: number, more: number): void {
    const slab = this.#room(frameHeaderBytes + more);
    let pos = this.#end;
    slab[pos++] = length >>> 16;
    slab[pos++] = length >>> 8;
    slab[pos++] = length;
    slab[pos++] = type;
    slab[pos++] = flags;
    slab[pos++] = stream >>> 24;
    slab[pos++] = stream >>> 16;
    slab[pos++] = stream >>> 8;
    slab[pos++] = stream;
    this.#end = pos;
    this.#bytes += frameHeaderBytes;
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#schedule(this);
  }

  /** Passes all frames to the socket. */
  flush(): void {
    this.#scheduled = false;
    this.#lingering?.cancel();
    this.#lingering = null;
    this.#seal();
    const chunks = this.#chunks;
    if (chunks.length === 0 || this.#socket.destroyed) return;
    this.#chunks = [];
    this.#bytes = this.#keptBytes = 0;
    this.#kept = null;
    if (chunks.length === 1) {
      this.full = !this.#socket.write(chunks[0]);
      return;
    }
    this.#socket.cork();
    for (const chunk of chunks) this.full = !this.#socket.write(chunk);
    this.#socket.uncork();
  }

  #seal(): void {
    if (this.#end === this.#start) return;
    this.#chunks.push(this.#slab.subarray(this.#start, this.#end));
    this.#start = this.#end;
  }

  #room(count: number): Buffer {
    if (this.#slab.length - this.#end >= count) return this.#slab;
    this.#seal();
    this.#slab = Buffer.allocUnsafeSlow(Math.max(slabBytes, count));
    this.#start = 0;
    this.#end = 0;
    return this.#slab;
  }
}
