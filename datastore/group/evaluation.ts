/** Runs a call at the primary, for a client of this replica or of a follower. */
import type { GrpcResponse } from '../api/codec/grpc-frame.ts';
import type { Method, RpcCall, StreamCall } from '../api/grpc/types.ts';
import { stopIfInvariantBroken } from '../base/assert.ts';
import { answerWith } from '../base/errors.ts';
import { isRepeatable } from './plans.ts';
import type { Primary } from './primary.ts';
import { PrimaryChanged } from './rounds.ts';

/** These calls wait for other clients, for any time. */
export const waitsInQueue = ({ name }: Method): boolean => name === 'Lock' || name === 'Campaign';

type CallHead = Pick<RpcCall, 'metadata' | 'client' | 'memory' | 'identity'>;

/** One request as its service sees it. It can end while the client's call goes on with the next primary. */
export class Evaluation implements StreamCall {
  readonly method: Method;
  readonly metadata: RpcCall['metadata'];
  readonly client: RpcCall['client'];
  readonly memory: RpcCall['memory'];
  readonly identity: RpcCall['identity'];
  readonly bufferedBytes = 0;
  ended = false;
  isRepeated = false;
  readonly #outcome = Promise.withResolvers<GrpcResponse>();
  #onEnded: (() => void)[] | null = null;
  #heldBytes = 0;
  #primary: Primary | null = null;

  constructor(method: Method, { metadata, client, memory, identity }: CallHead) {
    this.method = method;
    this.metadata = metadata;
    this.client = client;
    this.memory = memory;
    this.identity = identity;
  }

  get waitsInQueue(): boolean {
    return waitsInQueue(this.method);
  }

  /** Settles with an answer that no follower has confirmed yet. A stream must answer each message once. */
  run(primary: Primary, request: Buffer, txnOps: number | undefined): Promise<GrpcResponse> {
    const { method } = this;
    this.#primary = primary;
    primary.evaluations.add(this);
    const fail = (error: unknown): void => answerWith(error, (answer) => this.end(answer));
    try {
      primary.noteCall((isNew) => showsClient(isNew, method, request, txnOps));
      if (method.type === 'unary')
        Promise.resolve(method.handle(request, this)).then((response) => this.send(response), fail);
      else if (method.type === 'bidi_stream') method.handle(this).message(request)?.catch(fail);
    } catch (error) {
      fail(error);
    }
    const { promise } = this.#outcome;
    // The KV service answers when all that it has read is durable. Other answers and errors may come sooner.
    if (method.service !== 'etcdserverpb.KV') return promise.finally(() => primary.whenCovered());
    return promise.catch(async (error: unknown) => {
      await primary.whenCovered();
      throw error;
    });
  }

  send(response: GrpcResponse): void {
    this.#outcome.resolve(response);
    this.#finish();
  }

  /** Without an error, the request is left to the next attempt. */
  end(error?: unknown): void {
    // The work of a call goes on after the call has ended.
    if (this.ended) return stopIfInvariantBroken(error);
    this.isRepeated = error === undefined;
    this.#outcome.reject(error ?? new PrimaryChanged());
    this.#finish();
  }

  onEnded(fn: () => void): void {
    if (this.ended) fn();
    else (this.#onEnded ??= []).push(fn);
  }

  hold(bytes: number): void {
    if (this.ended) return;
    this.#heldBytes += bytes;
    this.memory.addWaiting(bytes);
  }

  onDrain(fn: () => void): void {
    queueMicrotask(fn);
  }

  #finish(): void {
    if (this.ended) return;
    this.hold(-this.#heldBytes);
    this.ended = true;
    this.#primary?.evaluations.delete(this);
    if (this.#onEnded !== null) for (const fn of this.#onEnded) fn();
  }
}

/**
 * Whether a call counts as a client's write or renewal (group rule 11). Members repeat the calls that were under
 * way at the last primary, and those prove nothing, because their clients may be out of reach by now. So the
 * wait for a lock does not count, and neither does a renewal that a new primary gets at once.
 */
function showsClient(isNew: boolean, method: Method, request: Buffer, txnOps: number | undefined): boolean {
  return method.name === 'LeaseKeepAlive' ? !isNew : !isRepeatable(method, request, txnOps);
}
