/**
 * One call, from its admission to its status. gRPC (grpc/call.ts) and the JSON gateway (gateway/call.ts) add
 * only how messages are read and written.
 */
import { stopIfInvariantBroken } from '../base/assert.ts';
import { answerWith, Code, errCompacted, errUnavailable, EtcdError } from '../base/errors.ts';
import { limits } from '../base/limits.ts';
import type { Clock, Timer } from '../host/host.ts';
import type { Logger } from '../host/log.ts';
import { slicesOf } from '../host/time-slices.ts';
import { DamagedError } from '../disk/journal/errors.ts';
import type { GrpcFrame, GrpcResponse, LongResponse } from './codec/grpc-frame.ts';
import { type GrpcStatus, cancelledStatus, deadlineStatus, okStatus, statusOf } from './grpc/status.ts';
import type { CallObserver, ClientInfo, Method, Receiver, StreamCall } from './grpc/types.ts';
import type { Headers } from './http2/hpack.ts';
import { CALL_BYTES, type ClientMemory, type Overload, callBytes, isNeverRefused } from './overload.ts';

/** What the calls of a server share. */
export interface CallEnvironment {
  readonly clock: Clock;
  readonly log: Logger;
  readonly observer: CallObserver;
  readonly overload: Overload;
  readonly methods: readonly Method[];
  /** Larger request messages are refused with RESOURCE_EXHAUSTED. */
  readonly messageBytesMax: number;
  /** Why the replica does not serve this method at the moment; null if it does. */
  readonly refusal: (method: Method) => EtcdError | null;
  /** The calls that could not be answered at once. */
  readonly pending: Set<Call>;
}

/** Who calls what. */
export type CallHead = Pick<Call, 'method' | 'metadata' | 'client' | 'memory'>;

/** Turns the body of a request into protobuf messages. Its methods throw `EtcdError`. */
export interface MessageReader {
  readonly heldBytes: number;
  append(chunk: Buffer): void;
  /** @param isComplete no more will be appended @returns null if there is no whole message */
  next(isComplete: boolean): Buffer | null;
}

/** How often a stream of a congested connection looks whether it may go on. */
const CONGESTION_LOOK_MS = 100;

export abstract class Call implements StreamCall {
  readonly method: Method;
  readonly metadata: Headers;
  readonly client: ClientInfo;
  readonly memory: ClientMemory;
  /** Messages that the client has sent. */
  protected requests = 0;
  readonly #env: CallEnvironment;
  readonly #reader: MessageReader;
  readonly #startMs: number;
  #receiver: Receiver | null = null;
  #isSettled = false;
  #isClosed = false;
  #isHalfClosed = false;
  /** The next message must wait. Meanwhile the client can send only what flow control still allows. */
  #isWaiting = false;
  #messagesInRow = 0;
  /** Memory that counts until the response is sent, until the call ends, and until it is handled. */
  #openBytes = 0;
  #heldBytes = 0;
  #inputBytes = 0;
  #deadline: Timer | null = null;
  #onEnded: (() => void)[] | null = null;

  constructor(env: CallEnvironment, { method, metadata, client, memory }: CallHead, reader: MessageReader) {
    this.#env = env;
    this.method = method;
    this.metadata = metadata;
    this.client = client;
    this.memory = memory;
    this.#reader = reader;
    this.#startMs = env.clock.monotonicMs();
    env.observer.started(method);
  }

  protected abstract readonly unsentBytes: number;
  /** Calls `fn` later, when nothing is unsent or the client is gone. */
  protected abstract onSent(fn: () => void): void;
  protected abstract pauseInput(isPaused: boolean): void;
  /** Writes a message of a stream. */
  protected abstract writeMessage(frame: GrpcFrame): void;
  /** Writes the response of a unary call, and ends it. */
  protected abstract writeResponse(frame: GrpcFrame): void;
  /** Writes the keys with this index; before the first, the head; after the last, the end. */
  protected abstract writePart(response: LongResponse, index: number): void;
  protected abstract writeStatus(status: GrpcStatus): void;

  // ---- what the client does

  /** Admits the call, or ends it. @param timeoutMs the client's deadline; null without one */
  start(timeoutMs: number | null): void {
    const { method } = this;
    const { clock, refusal, pending } = this.#env;
    try {
      const refused = refusal(method);
      if (refused !== null) throw refused;
      this.#admit();
      this.memory.add((this.#openBytes = callBytes(this.metadata)));
      if (timeoutMs !== null) this.#deadline = clock.after(timeoutMs, () => this.#finish(deadlineStatus));
      if (method.type !== 'bidi_stream') return;
      pending.add(this);
      this.#receiver = method.handle(this);
    } catch (error) {
      this.end(error);
    }
  }

  data(chunk: Buffer): void {
    if (this.ended) return;
    this.#reader.append(chunk);
    this.#read();
  }

  halfClosed(): void {
    this.#isHalfClosed = true;
    this.#read();
  }

  closed(): void {
    this.#isClosed = true;
    this.memory.add(-this.#openBytes);
    this.#openBytes = 0;
    if (!this.#isSettled) this.#settle(cancelledStatus);
  }

  /** See `Receiver.prepareMove`. */
  prepareMove(): boolean {
    return this.#receiver?.prepareMove?.() ?? false;
  }

  #admit(): void {
    if (!isNeverRefused(this.method)) this.memory.admit();
  }

  /** Handles the messages that are complete, in order. */
  #read(): void {
    try {
      // The call may have been admitted long before its request arrives.
      if (this.requests === 0) this.#admit();
      while (!this.ended && !this.#isWaiting && this.#readMessage());
    } catch (error) {
      this.end(error);
    }
    const inputBytes = this.#reader.heldBytes;
    if (inputBytes !== this.#inputBytes) this.hold(inputBytes - this.#inputBytes);
    this.#inputBytes = inputBytes;
  }

  /** @returns whether there was one */
  #readMessage(): boolean {
    const message = this.#reader.next(this.#isHalfClosed);
    if (message === null) {
      this.#messagesInRow = 0;
      this.pauseInput(false);
      if (!this.#isHalfClosed) return false;
      if (this.#receiver !== null) this.#receiver.end();
      else if (this.requests === 0) throw new EtcdError(Code.INTERNAL, 'EOF');
      return false;
    }
    this.requests++;
    this.#env.observer.received(this.method, message.length);
    if (this.#receiver === null) this.#handleRequest(message);
    else this.#handleMessage(this.#receiver, message);
    return true;
  }

  /** As in etcd, the next message waits while the client does not read: its response may be much larger. */
  #handleMessage(receiver: Receiver, message: Buffer): void {
    const handled = receiver.message(message);
    const mustYield = (): boolean =>
      this.unsentBytes > limits.watch_buffer_bytes || this.#messagesInRow >= limits.messages_per_turn;
    this.#messagesInRow++;
    if (handled === undefined && !mustYield()) return;
    this.#isWaiting = true;
    this.pauseInput(true);
    const goOn = (): void => {
      if (mustYield() && !this.ended) {
        this.#messagesInRow = 0;
        if (this.unsentBytes > limits.watch_buffer_bytes) this.onSent(() => this.#env.clock.soon(goOn));
        else this.#env.clock.soon(goOn);
        return;
      }
      this.#isWaiting = false;
      this.#read();
    };
    Promise.resolve(handled).then(goOn, (error: unknown) => this.end(error));
  }

  /** Handles the only request of a call. */
  #handleRequest(request: Buffer): void {
    const { method, memory } = this;
    if (this.requests > 1) throw new EtcdError(Code.INTERNAL, 'grpc: received more than one request message');
    if (method.type === 'server_stream') {
      this.#env.pending.add(this);
      this.hold(request.length);
      method.handle(request, this)?.catch((error: unknown) => this.end(error));
    } else if (method.type === 'unary') {
      const response = method.handle(request, this);
      if (!(response instanceof Promise)) return this.#respond(response);
      this.#env.pending.add(this);
      const bytes = CALL_BYTES + request.length;
      memory.addWaiting(bytes);
      const fail = (error: unknown): void => {
        memory.addWaiting(-bytes);
        this.end(error);
      };
      response.then((frame) => {
        memory.addWaiting(-bytes);
        try {
          this.#respond(frame);
        } catch (error) {
          this.end(error);
        }
      }, fail);
    }
  }

  #respond(response: GrpcResponse): void {
    if (this.ended) return;
    // A deletion has had its effect, and must be answered.
    const release = Buffer.isBuffer(response)
      ? null
      : this.memory.reserve(response.heldBytes, this.method.name === 'Range');
    this.#env.observer.sent(this.method, response.length);
    this.#settle(okStatus);
    if (Buffer.isBuffer(response)) this.writeResponse(response);
    else this.#sendParts(response, 0, release!);
  }

  /**
   * Encodes each part when the client has taken the one before. All long responses share one time slice, so
   * that many of them delay a write no more than one does.
   */
  #sendParts(response: LongResponse, index: number, done: () => void): void {
    void slicesOf(this.#env.clock).later(() => this.#sendPart(response, index, done));
  }

  #sendPart(response: LongResponse, index: number, done: () => void): void {
    if (this.#isClosed || index === response.parts.length) return done();
    const send = (): void => {
      if (this.#isClosed) return done();
      try {
        this.writePart(response, index);
      } catch (error) {
        // A value is damaged, or has been compacted and removed. The message stays incomplete.
        this.#logIfUnexpected(error);
        // ErrCompacted would refuse the request, but a read can be repeated, and a deletion has taken effect.
        const isCompacted = error instanceof EtcdError && error.message === errCompacted().message;
        this.writeStatus(
          statusOf(isCompacted ? errUnavailable('a compaction has overtaken this response') : error),
        );
        return done();
      }
      this.onSent(() => this.#sendParts(response, index + 1, done));
    };
    const reading = response.readAhead(index);
    if (reading === undefined) send();
    else void reading.then(send);
  }

  // ---- what services do: see `StreamCall`

  get ended(): boolean {
    return this.#isSettled || this.memory.isClosed;
  }

  onEnded(fn: () => void): void {
    if (this.#isSettled) fn();
    else (this.#onEnded ??= []).push(fn);
  }

  hold(bytes: number): void {
    if (this.#isSettled) return;
    this.#heldBytes += bytes;
    this.memory.add(bytes);
  }

  get bufferedBytes(): number {
    return this.memory.isCongested ? Infinity : this.unsentBytes;
  }

  send(frame: GrpcFrame): void {
    if (this.ended) return;
    this.#env.observer.sent(this.method, frame.length);
    this.writeMessage(frame);
  }

  onDrain(fn: () => void): void {
    const { clock } = this.#env;
    this.onSent(() => {
      if (this.ended || !this.memory.isCongested) clock.soon(fn);
      else clock.after(CONGESTION_LOOK_MS, () => this.onDrain(fn));
    });
  }

  end(error?: unknown): void {
    // The work of a call goes on after its client has left.
    if (this.#isSettled) return stopIfInvariantBroken(error);
    if (error === undefined) return this.#finish(okStatus);
    this.#logIfUnexpected(error);
    if (error instanceof EtcdError && error.answerAfter !== null) this.#env.pending.add(this);
    answerWith(error, (answer) => this.#finish(statusOf(answer)));
  }

  /** Damage is logged once, when it is found. */
  #logIfUnexpected(error: unknown): void {
    if (error instanceof EtcdError || error instanceof DamagedError) return;
    const { service, name } = this.method;
    this.#env.log.error('call failed unexpectedly', { service, method: name, error });
    stopIfInvariantBroken(error);
  }

  #finish(status: GrpcStatus): void {
    if (this.#isSettled) return;
    this.#settle(status);
    this.writeStatus(status);
  }

  #settle({ code }: GrpcStatus): void {
    const { clock, observer, pending } = this.#env;
    this.#isSettled = true;
    this.#deadline?.cancel();
    this.memory.add(-this.#heldBytes);
    pending.delete(this);
    observer.handled(this.method, code, (clock.monotonicMs() - this.#startMs) / 1_000, this.client);
    if (this.#onEnded !== null) for (const fn of this.#onEnded.splice(0)) fn();
  }
}
