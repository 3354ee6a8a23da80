/**
 * Stands between an HTTP/1.1 connection and node:http, so that its input is parsed within the turn budget.
 * Node would parse up to 2 MiB of each socket at once, which can be 70,000 requests or 350,000 chunks.
 */
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import type { ConnectionQueue } from '../turn-budget.ts';

/** Lines that are parsed in one step. Each request and each chunk has some; the rest of a body is cheap. */
const pieceLines = 32;

function endOfPiece(chunk: Buffer): number {
  let end = 0;
  for (let line = 0; line < pieceLines; line++) {
    end = chunk.indexOf('\n', end) + 1;
    if (end === 0) return chunk.length;
  }
  return end;
}

type Done = (error?: Error | null) => void;

export class PacedSocket extends Duplex {
  readonly socket: Socket;
  readonly #queue: ConnectionQueue;
  /** What node:http has not been given yet; null: the end. The socket is paused if there is more than one. */
  readonly #input: (Buffer | null)[] = [];
  #queued = false;

  constructor(socket: Socket, queue: ConnectionQueue) {
    super({ decodeStrings: false });
    this.socket = socket;
    this.#queue = queue;
    // Requests that wait are answered even if the client has closed its side. node:http closes the other.
    socket.allowHalfOpen = true;
    socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    socket.on('end', () => this.#receive(null));
    socket.on('close', () => this.destroy());
    // node:http pauses while a body or the responses are not read.
    this.on('resume', () => this.#continue());
  }

  #receive(chunk: Buffer | null): void {
    if (this.#input.push(chunk) > 1) this.socket.pause();
    this.#continue();
  }

  get #canContinue(): boolean {
    return this.#input.length > 0 && this.readableFlowing === true && !this.destroyed;
  }

  #continue(): void {
    if (this.#queued || !this.#canContinue) return;
    this.#queued = true;
    this.#queue.run(this.#nextPiece);
  }

  /** Each piece is a job of its own, so that the jobs which it adds are done before the next is parsed. */
  readonly #nextPiece = (): boolean => {
    if (this.#canContinue) {
      const input = this.#input;
      const chunk = input.shift() ?? null;
      const end = chunk === null ? 0 : endOfPiece(chunk);
      if (chunk !== null && end < chunk.length) input.unshift(chunk.subarray(end));
      if (input.length <= 1) this.socket.resume();
      if (chunk === null) this.#endAfterJobs();
      else this.push(chunk.subarray(0, end));
    }
    this.#queued = false;
    this.#continue();
    return false;
  };

  /**
   * node:http closes the connection when the input ends, so the jobs of its requests must be done before. It
   * passes a body on only in the next tick, and that adds a job.
   */
  readonly #endAfterJobs = (): boolean => {
    process.nextTick(() => {
      if (this.#queue.idle) this.push(null);
      else this.#queue.run(this.#endAfterJobs);
    });
    return false;
  };

  override _read(): void {}

  override _writev(chunks: { chunk: Buffer | string; encoding: BufferEncoding }[], done: Done): void {
    this.socket.cork();
    for (const [i, { chunk, encoding }] of chunks.entries())
      this.socket.write(chunk, encoding, i === chunks.length - 1 ? done : undefined);
    this.socket.uncork();
  }

  override _final(done: Done): void {
    this.socket.end(done);
  }

  override _destroy(error: Error | null, done: Done): void {
    this.socket.destroy();
    done(error);
  }

  /** As of net.Socket. node:http calls it after the last response. */
  destroySoon(): void {
    this.end(() => this.destroy());
  }
}
