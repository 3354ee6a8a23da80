/** A gRPC call on an HTTP/2 stream. */
import { Code } from '../../base/errors.ts';
import { Call, type CallEnvironment, type CallHead } from '../call.ts';
import type { GrpcFrame, LongResponse } from '../codec/grpc-frame.ts';
import { encodeHeaders } from '../http2/hpack.ts';
import type { Http2Stream, StreamHandler } from '../http2/stream.ts';
import { Deframer } from './deframer.ts';
import { type GrpcStatus, encodeMessage } from './status.ts';

const contentType = ['content-type', 'application/grpc'] as const;
const responseHeaders = encodeHeaders([[':status', '200'], contentType]);
const okTrailers = encodeHeaders([['grpc-status', '0']]);

export class GrpcCall extends Call implements StreamHandler {
  readonly #stream: Http2Stream;

  constructor(env: CallEnvironment, head: CallHead, stream: Http2Stream) {
    super(env, head, new Deframer(env.messageBytesMax, head.metadata['grpc-encoding'] === 'gzip'));
    this.#stream = stream;
  }

  protected get unsentBytes(): number {
    return this.#stream.bufferedBytes;
  }

  protected onSent(fn: () => void): void {
    this.#stream.onDrain(fn);
  }

  protected pauseInput(isPaused: boolean): void {
    if (isPaused) this.#stream.paused = true;
    else this.#stream.resume();
  }

  protected writeMessage(frame: GrpcFrame): void {
    if (!this.#stream.headersSent) this.#stream.headers(responseHeaders, false);
    this.#stream.data(frame);
  }

  protected writeResponse(frame: GrpcFrame): void {
    this.writeMessage(frame);
    this.#stream.finish(okTrailers);
  }

  protected writePart({ head, parts }: LongResponse, index: number): void {
    const part = parts[index]!();
    if (index === 0) this.writeMessage(head);
    this.#stream.data(part);
    if (index === parts.length - 1) this.#stream.finish(okTrailers);
  }

  protected writeStatus(status: GrpcStatus): void {
    if (status.code === Code.OK) this.writeResponse(Buffer.alloc(0));
    else if (this.#stream.headersSent) this.#stream.finish(encodeHeaders(statusHeaders(status)));
    else this.#stream.headers(trailersOnly(200, status), true);
  }
}

const statusHeaders = ({ code, message }: GrpcStatus) =>
  [
    ['grpc-status', String(code)],
    ['grpc-message', encodeMessage(message)],
  ] as const;

/** A response that consists of a status only. */
export function trailersOnly(httpStatus: number, status: GrpcStatus): Buffer {
  return encodeHeaders([[':status', String(httpStatus)], contentType, ...statusHeaders(status)]);
}
