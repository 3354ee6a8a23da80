/**
 * Stands between an HTTP/1.1 connection and node:http, so that its input is parsed within the turn budget.
 * Node would parse up to 2 MiB of each socket at once, which can be 70,000 requests or 350,000 chunks.
 */
import { STATUS_CODES, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { limits } from '../../base/limits.ts';
import type { Clock } from '../../host/host.ts';
import { hostOfClient, unnamedClientOf } from '../grpc/client-info.ts';
import type { ClientMemory, MemoryBudget } from '../memory-budget.ts';
import type { ConnectionQueue } from '../turn-budget.ts';
import { WaitingInput } from '../waiting-input.ts';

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

/** As in node:http. Other errors of a client get 400. */
const errorStatus: Readonly<Record<string, number>> = {
  ERR_HTTP_REQUEST_TIMEOUT: 408,
  HPE_CHUNK_EXTENSIONS_OVERFLOW: 413,
  HPE_HEADER_OVERFLOW: 431,
};

type Done = (error?: Error | null) => void;

export class PacedSocket extends Duplex {
  readonly socket: Socket;
  /** Set by node:http: the response that is next on this connection. */
  declare readonly _httpMessage?: ServerResponse | null;
  readonly #queue: ConnectionQueue;
  readonly #budget: MemoryBudget;
  readonly #input: WaitingInput;
  /** The responses that are not sent yet, and the bytes that count for each. */
  readonly #responses = new Map<ServerResponse, number>();
  /** What node:http has not been given yet of the present chunk. */
  #rest: Buffer | undefined;
  /** The client has closed its side, and node:http does not know yet. */
  #endWaits = false;
  /** Only while bytes count: an idle connection must not reduce the shares of its host's other clients. */
  #memory: ClientMemory | null = null;
  #queued = false;
  #writing = false;
  #ignoresInput = false;
  #closesAfterWrite = false;
  /** Like `#endWaits`, but all input has been parsed, and the end waits only for a write. */
  #endAfterWrite = false;

  constructor(socket: Socket, queue: ConnectionQueue, budget: MemoryBudget) {
    super({ decodeStrings: false });
    this.socket = socket;
    this.#queue = queue;
    this.#budget = budget;
    this.#input = new WaitingInput(socket, (bytes) => this.countMemory(bytes));
    // Requests that wait are answered even if the client has closed its side. node:http closes the other.
    socket.allowHalfOpen = true;
    socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    socket.on('end', () => {
      this.#endWaits = !this.#ignoresInput;
      this.#continue();
    });
    socket.on('close', () => this.destroy());
    // node:http pauses while a body or the responses are not read.
    this.on('resume', () => this.#continue());
    // Until its first read, a stream buffers what is pushed. All of that would then be parsed in one go.
    this.read(0);
  }

  /** After a CONNECT request, node:http closes the connection, but not the responses that wait on it. */
  closeWithConnection(response: ServerResponse): void {
    this.#responses.set(response, 0);
    response.once('close', () => this.#forget(response));
  }

  /** Counts memory of the client until the response is sent. */
  hold(response: ServerResponse, bytes: number): void {
    const heldBytes = this.#responses.get(response);
    if (heldBytes === undefined) return;
    this.#responses.set(response, heldBytes + bytes);
    this.countMemory(bytes);
  }

  #forget(response: ServerResponse): void {
    const heldBytes = this.#responses.get(response) ?? 0;
    this.#responses.delete(response);
    if (heldBytes > 0) this.countMemory(-heldBytes);
  }

  /** A request that will be refused must not be completed and take effect in the meantime. */
  ignoreInput(): void {
    this.#ignoresInput = true;
    this.#endWaits = false;
    this.#rest = undefined;
    this.#input.clear();
  }

  /**
   * Does what node:http does after a `clientError` without a listener, but lets the write end: right after a
   * handshake, TLS is still sending records of its own.
   */
  refuse({ code = '' }: NodeJS.ErrnoException, clock: Pick<Clock, 'after'>): void {
    const status = errorStatus[code] ?? 400;
    if (this.writable && this._httpMessage?.headersSent !== true) {
      const close = () => void this.socket.destroy();
      const timer = clock.after(limits.error_response_ms, close);
      this.socket.once('close', () => timer.cancel());
      this.socket.write(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nConnection: close\r\n\r\n`, close);
      this.#closesAfterWrite = true;
    }
    this.destroy();
  }

  #receive(chunk: Buffer): void {
    if (this.destroyed || this.#ignoresInput) return;
    this.#input.add(chunk, () => {
      this.#rest ??= this.#input.take();
      this.#continue();
    });
  }

  /** Counts memory of the client. The caller must give it back. */
  countMemory(addedBytes: number): void {
    this.#memory ??= this.#budget.open(hostOfClient(unnamedClientOf(this.socket)), () => this.destroy());
    this.#memory.add(addedBytes);
    if (this.#memory.bytes > 0) return;
    this.#memory.end();
    this.#memory = null;
  }

  get #canContinue(): boolean {
    return (this.#rest !== undefined || this.#endWaits) && this.readableFlowing === true && !this.destroyed;
  }

  #continue(): void {
    if (this.#queued || !this.#canContinue) return;
    this.#queued = true;
    this.#queue.run(this.#nextPiece);
  }

  /** Each piece is a job of its own, so that the jobs which it adds are done before the next is parsed. */
  readonly #nextPiece = (): boolean => {
    if (this.#canContinue) {
      const chunk = this.#rest;
      if (chunk === undefined) {
        this.#endWaits = false;
        this.#endAfterJobs();
      } else {
        const end = endOfPiece(chunk);
        this.#rest = end < chunk.length ? chunk.subarray(end) : this.#input.take();
        this.push(chunk.subarray(0, end));
      }
    }
    this.#queued = false;
    this.#continue();
    return false;
  };

  /**
   * node:http closes the connection when the input ends, so the jobs of its requests must be done before. It
   * passes a body on only in the next tick, and that adds a job. It also drops the responses that wait behind
   * the one that is being written.
   */
  readonly #endAfterJobs = (): boolean => {
    process.nextTick(() => {
      const response = this._httpMessage;
      if (!this.#queue.idle) this.#queue.run(this.#endAfterJobs);
      else if (this.#writing) this.#endAfterWrite = true;
      // A call that listens for this event completes its response, which may take many turns.
      else if (response?.emit('clientEnded') === true) response.once('close', this.#endAfterJobs);
      else this.push(null);
    });
    return false;
  };

  override _read(): void {}

  override _writev(chunks: { chunk: Buffer | string; encoding: BufferEncoding }[], done: Done): void {
    const written: Done = (error) => {
      this.#writing = false;
      done(error);
      if (!this.#endAfterWrite) return;
      this.#endAfterWrite = false;
      this.#endAfterJobs();
    };
    this.#writing = true;
    this.socket.cork();
    for (const [i, { chunk, encoding }] of chunks.entries())
      this.socket.write(chunk, encoding, i === chunks.length - 1 ? written : undefined);
    this.socket.uncork();
  }

  override _final(done: Done): void {
    this.socket.end(done);
  }

  override _destroy(error: Error | null, done: Done): void {
    this.#input.clear();
    if (!this.#closesAfterWrite) this.socket.destroy();
    for (const response of this.#responses.keys()) {
      this.#forget(response);
      response.destroy();
    }
    done(error);
  }

  /** As of net.Socket. node:http calls it after the last response. */
  destroySoon(): void {
    this.end(() => this.destroy());
  }
}
