/**
 * A call that arrives as JSON over HTTP. It reaches the same method, with the same bytes, as through gRPC.
 */
import { answerWith, Code, EtcdError } from '../../base/errors.ts';
import { type GrpcFrame, type GrpcResponse, type LargeFrame, framePrefixBytes } from '../codec/grpc-frame.ts';
import { type GrpcStatus, cancelledStatus, okStatus, statusOf } from '../grpc/status.ts';
import type { ClientInfo, Method, StreamCall } from '../grpc/types.ts';
import type { ClientMemory } from '../memory-budget.ts';
import type { Headers } from '../http2/hpack.ts';
import { JsonLines, type JsonLinesOptions } from './json-lines.ts';
import { MessageText, responseText } from './json-response.ts';

/** HTTP statuses of google.rpc.Code, as in grpc-gateway. */
const httpStatus: Readonly<Record<Code, number>> = {
  [Code.OK]: 200,
  [Code.CANCELLED]: 499,
  [Code.UNKNOWN]: 500,
  [Code.INVALID_ARGUMENT]: 400,
  [Code.DEADLINE_EXCEEDED]: 504,
  [Code.NOT_FOUND]: 404,
  [Code.ALREADY_EXISTS]: 409,
  [Code.PERMISSION_DENIED]: 403,
  [Code.RESOURCE_EXHAUSTED]: 429,
  [Code.FAILED_PRECONDITION]: 400,
  [Code.ABORTED]: 409,
  [Code.OUT_OF_RANGE]: 400,
  [Code.UNIMPLEMENTED]: 501,
  [Code.INTERNAL]: 500,
  [Code.UNAVAILABLE]: 503,
  [Code.DATA_LOSS]: 500,
  [Code.UNAUTHENTICATED]: 401,
};

/** A part that waits for the client is in memory as protobuf, in base64, as JSON, and for the socket. */
const PART_COPIES = 4;

export interface GatewayCallOptions extends JsonLinesOptions {
  readonly method: Method;
  readonly metadata: Headers;
  readonly client: ClientInfo;
  /** Called exactly once. */
  readonly onEnded: (status: GrpcStatus) => void;
  /** An error that is not an `EtcdError`: a bug. */
  readonly onUnexpected: (error: unknown) => void;
}

export class GatewayCall implements StreamCall {
  readonly method: Method;
  readonly metadata: Headers;
  readonly client: ClientInfo;
  readonly memory: ClientMemory;
  readonly #options: GatewayCallOptions;
  readonly #lines: JsonLines;
  #ended = false;
  /** The client is gone, or has received everything. */
  #closed = false;
  #headersSent = false;
  #isStream: boolean;
  #onEnded: (() => void)[] = [];

  constructor(options: GatewayCallOptions) {
    this.#options = options;
    this.method = options.method;
    this.#isStream = options.method.type !== 'unary';
    this.metadata = options.metadata;
    this.client = options.client;
    this.memory = options.memory;
    this.#lines = new JsonLines(options);
    options.response.once('close', () => {
      this.memory.end();
      this.#lines.close();
      this.#closed = true;
      this.#settle(cancelledStatus);
    });
  }

  get ended(): boolean {
    return this.#ended;
  }

  onEnded(fn: () => void): void {
    if (this.#ended) fn();
    else this.#onEnded.push(fn);
  }

  get bufferedBytes(): number {
    return this.#lines.bufferedBytes;
  }

  /** Sends the response of a unary call. */
  respond(frame: GrpcResponse): void {
    if (this.#ended) return;
    this.#setHeaders();
    this.#settle(okStatus);
    if (Buffer.isBuffer(frame)) {
      const text = responseText(this.#options.schema, frame.subarray(framePrefixBytes));
      this.memory.addUnread(text.length);
      this.#options.response.end(text);
    } else {
      this.memory.add(frame.heldBytes);
      const releaseData = frame.holdData?.((bytes) => this.memory.add(bytes));
      if (releaseData !== undefined) this.#options.response.once('close', releaseData);
      this.#respondInParts(frame);
    }
  }

  /** Converts each part when the client has taken the one before. */
  #respondInParts(frame: LargeFrame): void {
    const { response, schema, slices } = this.#options;
    const texts = textsOf(new MessageText(schema), frame);
    const step = (): boolean => {
      if (this.#closed) return false;
      const next = texts.next();
      if (next.done === true) {
        response.end();
        return false;
      }
      if (response.write(next.value)) return true;
      const bytes = PART_COPIES * next.value.length;
      this.memory.addUnread(bytes);
      response.once('drain', () => {
        this.memory.addUnread(-bytes);
        slices.add(step);
      });
      return false;
    };
    slices.add(step);
  }

  send(frame: GrpcFrame): void {
    if (this.#ended) return;
    if (!this.#headersSent) this.#setHeaders();
    this.#lines.send(frame);
  }

  onDrain(fn: () => void): void {
    this.#lines.onDrain(fn);
  }

  end(error?: unknown): void {
    if (this.#ended) return;
    if (error === undefined) {
      this.#settle(okStatus);
      this.#lines.end();
      return;
    }
    if (!(error instanceof EtcdError)) this.#options.onUnexpected(error);
    answerWith(error, (answer) => this.#fail(statusOf(answer)));
  }

  /** Ends a call whose request cannot be read. As in etcd, that is not an error of its stream. */
  refuse(error: unknown): void {
    this.#isStream = false;
    this.end(error);
  }

  #fail(status: GrpcStatus): void {
    if (this.#ended) return;
    const { response } = this.#options;
    const body = { code: status.code, message: status.message };
    this.#settle(status);
    if (this.#headersSent) this.#lines.end(JSON.stringify({ error: body }));
    else {
      response.statusCode = httpStatus[status.code];
      response.setHeader('content-type', 'application/json');
      if (status.code === Code.UNAUTHENTICATED)
        response.setHeader('www-authenticate', status.message.replace(/[^ -~]/g, '?'));
      response.end(this.#isStream ? `${JSON.stringify({ error: body })}\n` : JSON.stringify(body));
    }
  }

  #setHeaders(): void {
    this.#headersSent = true;
    this.#options.response.setHeader('content-type', 'application/json');
    this.#options.response.setHeader('grpc-metadata-content-type', 'application/grpc');
  }

  #settle(status: GrpcStatus): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#options.onEnded(status);
    const callbacks = this.#onEnded;
    this.#onEnded = [];
    for (const fn of callbacks) fn();
  }
}

function* textsOf(text: MessageText, frame: LargeFrame): Generator<string> {
  for (const buffers of frame.fields()) {
    const part = buffers.length === 1 ? buffers[0]! : Buffer.concat(buffers);
    yield* text.pieces(part, 0, part.length);
  }
  yield text.end();
}
