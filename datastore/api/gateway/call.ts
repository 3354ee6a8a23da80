/** A call that arrives as JSON over HTTP. It reaches the same method and bytes as through gRPC. */
import type { DescMessage, JsonObject } from '@bufbuild/protobuf';
import { Code } from '../../base/errors.ts';
import { Call, type CallEnvironment, type CallHead, type MessageReader } from '../call.ts';
import { type GrpcFrame, type LongResponse, framePrefixBytes } from '../codec/grpc-frame.ts';
import type { GrpcStatus } from '../grpc/status.ts';
import type { HttpRequest, HttpResponse } from '../http/types.ts';
import { responseJson } from './json-response.ts';

/** HTTP statuses by google.rpc.Code, from OK to UNAUTHENTICATED, as in grpc-gateway. */
const httpStatus = [200, 499, 500, 400, 504, 404, 409, 403, 429, 400, 409, 400, 501, 500, 503, 500, 401];

export interface GatewayExchange {
  readonly request: HttpRequest;
  readonly response: HttpResponse;
  readonly reader: MessageReader;
  /** Of the response. */
  readonly schema: DescMessage;
}

export class GatewayCall extends Call {
  /** Characters written since the response's buffer was full, until it drains. */
  protected unsentBytes = 0;
  readonly #exchange: GatewayExchange;
  readonly #onSent: (() => void)[] = [];
  #headersSent = false;

  constructor(env: CallEnvironment, head: CallHead, exchange: GatewayExchange) {
    super(env, head, exchange.reader);
    this.#exchange = exchange;
  }

  get hasRequest(): boolean {
    return this.requests > 0;
  }

  override closed(): void {
    super.closed();
    this.#drained();
  }

  protected onSent(fn: () => void): void {
    if (this.unsentBytes === 0) queueMicrotask(fn);
    else this.#onSent.push(fn);
  }

  protected pauseInput(isPaused: boolean): void {
    if (isPaused) this.#exchange.request.pause();
    else this.#exchange.request.resume();
  }

  /** Each message is one line and one chunk, because some clients parse each chunk by itself. */
  protected writeMessage(frame: GrpcFrame): void {
    try {
      this.#write(`${JSON.stringify({ result: this.#jsonOf(frame) })}\n`);
    } catch (error) {
      // With a raised --max-request-bytes, the events of a revision can exceed the longest string.
      this.end(error);
    }
  }

  protected writeResponse(frame: GrpcFrame): void {
    this.#setHeaders();
    this.#exchange.response.end(JSON.stringify(this.#jsonOf(frame)));
  }

  protected writePart({ head, parts }: LongResponse, index: number): void {
    const [name, keys] = Object.entries(responseJson(this.#exchange.schema, parts[index]!()))[0]!;
    const before = index === 0 ? `${JSON.stringify(this.#jsonOf(head)).slice(0, -1)},"${name}":[` : ',';
    const text = before + JSON.stringify(keys).slice(1, -1);
    if (index < parts.length - 1) this.#write(text);
    else this.#exchange.response.end(`${text}]}`);
  }

  protected writeStatus({ code, message }: GrpcStatus): void {
    const { request, response } = this.#exchange;
    request.resume();
    if (code === Code.OK) return void response.end();
    if (!this.#headersSent) {
      response.statusCode = httpStatus[code]!;
      response.setHeader('content-type', 'application/json');
      if (code === Code.UNAUTHENTICATED)
        response.setHeader('www-authenticate', message.replace(/[^ -~]/g, '?'));
    }
    // As in etcd, a first request that cannot be read is not an error of its stream.
    const isUnreadable =
      !this.hasRequest && (code === Code.INVALID_ARGUMENT || code === Code.RESOURCE_EXHAUSTED);
    if (this.method.type === 'unary' || isUnreadable) response.end(JSON.stringify({ code, message }));
    else response.end(`${JSON.stringify({ error: { code, message } })}\n`);
  }

  #jsonOf(frame: GrpcFrame): JsonObject {
    return responseJson(this.#exchange.schema, frame.subarray(framePrefixBytes));
  }

  #write(text: string): void {
    const { response } = this.#exchange;
    if (!this.#headersSent) this.#setHeaders();
    if (response.write(text)) return;
    if (this.unsentBytes === 0) response.once('drain', () => this.#drained());
    this.unsentBytes += text.length;
  }

  #drained(): void {
    this.unsentBytes = 0;
    for (const fn of this.#onSent.splice(0)) fn();
  }

  #setHeaders(): void {
    this.#headersSent = true;
    this.#exchange.response.setHeader('content-type', 'application/json');
    this.#exchange.response.setHeader('grpc-metadata-content-type', 'application/grpc');
  }
}
