/** Writes the messages of a stream to an HTTP response, one line of JSON each, in order. */
import type { DescMessage } from '@bufbuild/protobuf';
import type { TimeSlices } from '../../host/time-slices.ts';
import { type GrpcFrame, framePrefixBytes } from '../codec/grpc-frame.ts';
import type { HttpResponse } from '../http/types.ts';
import type { ClientMemory } from '../memory-budget.ts';
import { MessageText, responseText } from './json-response.ts';

/** A larger message is converted in slices. */
const bytesAtOnce = 131_072;
/**
 * A message up to this size is written as one chunk, because some clients parse each chunk by itself. The
 * largest value and its previous one fit.
 */
const bytesInOneChunk = 4 * 1_048_576;
/** A larger one is written in chunks of about this length. */
const chunkLength = 4 * 1_048_576;

export interface JsonLinesOptions {
  readonly response: HttpResponse;
  /** Of the messages. */
  readonly schema: DescMessage;
  readonly slices: TimeSlices;
  /** Of this call alone. */
  readonly memory: ClientMemory;
  /** Runs `fn` in a later turn of the event loop. */
  readonly soon: (fn: () => void) => void;
}

export class JsonLines {
  readonly #options: JsonLinesOptions;
  /** The steps of a large message, and of what waits behind it. */
  readonly #waiting: Iterator<undefined, void>[] = [];
  /** Size of the messages in `#waiting`. */
  #waitingBytes = 0;
  /** Characters written since the response's buffer was full, until it drains. */
  #unreadBytes = 0;
  #onDrain: (() => void)[] = [];

  constructor(options: JsonLinesOptions) {
    this.#options = options;
  }

  /** Less than the unread memory of the call, to which services add what they have yet to send. */
  get bufferedBytes(): number {
    return this.#waitingBytes + this.#unreadBytes;
  }

  send(frame: GrpcFrame): void {
    const { schema, memory } = this.#options;
    if (this.#waiting.length === 0 && frame.length <= bytesAtOnce)
      return this.#write(`{"result":${responseText(schema, frame.subarray(framePrefixBytes))}}\n`);
    this.#waitingBytes += frame.length;
    memory.addUnread(frame.length);
    this.#enqueue(this.#convert(frame));
  }

  /** Ends the response after all messages. @param lastLine JSON that follows them */
  end(lastLine?: string): void {
    const steps = {
      next: () => {
        if (lastLine !== undefined) this.#write(`${lastLine}\n`);
        this.#options.response.end();
        return { done: true, value: undefined } as const;
      },
    };
    if (this.#waiting.length === 0) steps.next();
    else this.#enqueue(steps);
  }

  /** Calls `fn` later, when the client has taken everything. */
  onDrain(fn: () => void): void {
    if (this.bufferedBytes === 0) this.#options.soon(fn);
    else this.#onDrain.push(fn);
  }

  /** The client is gone. */
  close(): void {
    this.#waiting.length = this.#waitingBytes = this.#unreadBytes = 0;
  }

  #enqueue(steps: Iterator<undefined, void>): void {
    if (this.#waiting.push(steps) === 1) this.#options.slices.add(this.#step);
  }

  readonly #step = (): boolean => {
    // `#drained` continues.
    if (this.#unreadBytes > 0) return false;
    if (this.#waiting[0]?.next().done === true) this.#waiting.shift();
    if (this.#waiting.length > 0) return true;
    this.#tellIfDrained();
    return false;
  };

  *#convert(frame: GrpcFrame): Generator<undefined, void> {
    const message = new MessageText(this.#options.schema);
    // Not a string: Node would convert all its small parts in one step when it is written.
    let parts = [Buffer.from('{"result":')];
    let bytes = 0;
    for (const piece of message.pieces(frame, framePrefixBytes, frame.length)) {
      parts.push(Buffer.from(piece));
      bytes += piece.length;
      if (bytes >= chunkLength && frame.length > bytesInOneChunk) {
        this.#write(Buffer.concat(parts));
        parts = [];
        bytes = 0;
      }
      yield;
    }
    this.#waitingBytes -= frame.length;
    this.#options.memory.addUnread(-frame.length);
    this.#write(Buffer.concat([...parts, Buffer.from(`${message.end()}}\n`)]));
  }

  #write(text: string | Buffer): void {
    const { response, memory } = this.#options;
    if (response.write(text)) return;
    if (this.#unreadBytes === 0) response.once('drain', () => this.#drained());
    this.#unreadBytes += text.length;
    memory.addUnread(text.length);
  }

  #drained(): void {
    this.#options.memory.addUnread(-this.#unreadBytes);
    this.#unreadBytes = 0;
    if (this.#waiting.length > 0) this.#options.slices.add(this.#step);
    else this.#tellIfDrained();
  }

  #tellIfDrained(): void {
    if (this.bufferedBytes === 0) for (const fn of this.#onDrain.splice(0)) fn();
  }
}
