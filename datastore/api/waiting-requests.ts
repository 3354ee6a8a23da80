/**
 * Limits the memory of complete requests that wait: for the disk, other replicas, or other requests.
 *
 * Their work cannot be taken back, so they count until it is done, even if the client has left. For the same
 * reason they have a budget of their own: in that of memory-budget.ts a slow disk would get clients
 * disconnected, which would free nothing. When this one is used up, new requests are refused.
 */
import { type EtcdError, errClientMemory } from '../base/errors.ts';
import type { GrpcResponse } from './codec/grpc-frame.ts';
import type { Method, RpcCall, UnaryHandler } from './grpc/types.ts';
import { HOST_SHARE } from './memory-budget.ts';
import { OPEN_CALL_BYTES, SMALL_BYTES, copyOf, headerBytes } from './open-calls.ts';

/** So many small requests may wait without being measured, which keeps the usual case fast. */
const UNMEASURED_MAX = 2_048;
/** In multiples of the budget: how far it may be exceeded by small requests, */
const SMALL_RESERVE = 0.25;
/** … and how much further by hosts that hold less than their share. */
const SHARE_RESERVE = 0.5;

export class WaitingRequests {
  readonly #limitBytes: number;
  readonly #refusal: () => EtcdError;
  readonly #bytesByHost = new Map<string, number>();
  #usedBytes = 0;
  #unmeasured = 0;
  readonly #unmeasuredDone = (): void => void this.#unmeasured--;

  constructor(limitBytes: number, refusal = errClientMemory) {
    this.#limitBytes = limitBytes;
    this.#refusal = refusal;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  get isEmpty(): boolean {
    return this.#usedBytes === 0 && this.#unmeasured === 0;
  }

  /** @returns the method to use. Streams count their requests themselves (open-calls.ts) */
  limit(method: Method): Method {
    if (method.type !== 'unary') return method;
    const handle: UnaryHandler = (request, call) => {
      if (request.length > SMALL_BYTES || this.#unmeasured >= UNMEASURED_MAX)
        return this.#measure(method.handle, request, call);
      const response = method.handle(request, call);
      if (response instanceof Promise) {
        this.#unmeasured++;
        response.then(this.#unmeasuredDone, this.#unmeasuredDone);
      }
      return response;
    };
    return { ...method, handle };
  }

  /** @throws EtcdError before the request has had any effect */
  #measure(handle: UnaryHandler, request: Buffer, call: RpcCall): GrpcResponse | Promise<GrpcResponse> {
    const host = call.memory.host.name;
    const hasShareLeft = (this.#bytesByHost.get(host) ?? 0) < HOST_SHARE * this.#limitBytes;
    const reserve = (request.length > SMALL_BYTES ? 0 : SMALL_RESERVE) + (hasShareLeft ? SHARE_RESERVE : 0);
    if (this.#usedBytes > (1 + reserve) * this.#limitBytes) throw this.#refusal();
    // A view would keep the socket's whole chunk.
    const response = handle(request.buffer.byteLength > 2 * request.length ? copyOf(request) : request, call);
    if (response instanceof Promise) {
      const bytes = OPEN_CALL_BYTES + request.length + headerBytes(call.metadata);
      const done = (): void => this.#count(host, -bytes);
      this.#count(host, bytes);
      response.then(done, done);
    }
    return response;
  }

  #count(host: string, bytes: number): void {
    this.#usedBytes += bytes;
    const hostBytes = (this.#bytesByHost.get(host) ?? 0) + bytes;
    if (hostBytes === 0) this.#bytesByHost.delete(host);
    else this.#bytesByHost.set(host, hostBytes);
  }
}
