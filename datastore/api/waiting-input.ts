/** What a connection has received and not handled yet, because it waits for its turn (turn-budget.ts). */
import type { Duplex } from 'node:stream';
import { bufferedChunksOf } from '../host/inspection/node-internals.ts';

/** Memory that a chunk takes besides its bytes. */
const CHUNK_OVERHEAD_BYTES = 256;
/** From this size on, further input stays with the operating system, */
const PAUSE_BYTES = 65_536;
/** … except for what a paused socket still reads. */
const READ_AHEAD_BYTES = 131_072;

const sizeOf = (chunk: Buffer | undefined): number =>
  chunk === undefined ? 0 : chunk.length + CHUNK_OVERHEAD_BYTES;

/** The memory of the input that a socket has buffered. A full socket no longer tells what it still reads. */
export function unreadBytesOf(socket: Duplex): number {
  const bytes = socket.readableLength + bufferedChunksOf(socket) * CHUNK_OVERHEAD_BYTES;
  return bytes < PAUSE_BYTES ? bytes : bytes + READ_AHEAD_BYTES;
}

export class WaitingInput {
  readonly #socket: Pick<Duplex, 'pause' | 'resume'>;
  readonly #onMemory: (addedBytes: number) => void;
  readonly #chunks: Buffer[] = [];
  /** The chunk that was taken last. It is in use until the next is taken. */
  #current: Buffer | undefined;
  #bytes = 0;
  #countedBytes = 0;
  #paused = false;

  /** @param onMemory gets a negative number when memory is free again */
  constructor(socket: Pick<Duplex, 'pause' | 'resume'>, onMemory: (addedBytes: number) => void) {
    this.#socket = socket;
    this.#onMemory = onMemory;
  }

  /** @param handle may take the chunk at once. Only what is left after it counts as memory */
  add(chunk: Buffer, handle: () => void): void {
    this.#chunks.push(chunk);
    this.#bytes += sizeOf(chunk);
    handle();
    this.#count();
  }

  /** The caller is done with the previous chunk. @returns undefined if no other waits */
  take(): Buffer | undefined {
    this.#bytes -= sizeOf(this.#current);
    this.#current = this.#chunks.shift();
    if (this.#countedBytes > 0) this.#count();
    return this.#current;
  }

  clear(): void {
    this.#chunks.length = this.#bytes = 0;
    this.#current = undefined;
    this.#count();
  }

  #count(): void {
    const pause = this.#bytes >= PAUSE_BYTES;
    if (pause && !this.#paused) this.#socket.pause();
    else if (!pause && this.#paused) this.#socket.resume();
    this.#paused = pause;
    const addedBytes = this.#bytes + (pause ? READ_AHEAD_BYTES : 0) - this.#countedBytes;
    this.#countedBytes += addedBytes;
    if (addedBytes !== 0) this.#onMemory(addedBytes);
  }
}
