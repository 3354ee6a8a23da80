/** The calls that followers have passed on to this replica. Each follower confirms the answers to its own. */
import type { GrpcResponse } from '../api/codec/grpc-frame.ts';
import { statusOf } from '../api/grpc/status.ts';
import type { Method } from '../api/grpc/types.ts';
import { CALL_BYTES, isNeverRefused, type ClientMemory } from '../api/overload.ts';
import { stopIfInvariantBroken } from '../base/assert.ts';
import {
  Code,
  EtcdError,
  errClientMemory,
  errTimeout,
  errTooLong,
  errUnimplemented,
} from '../base/errors.ts';
import { groupLimits } from '../base/group-limits.ts';
import { Evaluation, waitsInQueue } from './evaluation.ts';
import type { Body } from './messages.ts';
import type { GroupParts } from './parts.ts';
import type { Primary } from './primary.ts';
import { PrimaryChanged } from './rounds.ts';

export class ServedCalls {
  readonly #parts: GroupParts;
  readonly #methods: ReadonlyMap<string, Method>;
  readonly #memory: ClientMemory;
  readonly #txnOps: number | undefined;
  /** Not begun yet, because the primary is not sure of its role, or is handing it over. */
  #held: { readonly from: number; readonly call: Body<'call'> }[] = [];
  /** Those that wait for a lock or an election, by follower and id. */
  readonly #queued = new Map<string, Evaluation>();

  constructor(
    parts: GroupParts,
    methods: readonly Method[],
    memory: ClientMemory,
    txnOps: number | undefined,
  ) {
    this.#parts = parts;
    this.#methods = new Map(methods.map((method) => [method.name, method]));
    this.#memory = memory;
    this.#txnOps = txnOps;
  }

  serve(primary: Primary | null, from: number, call: Body<'call'>): void {
    if (primary === null) this.#parts.mesh.send(from, { type: 'returned', id: call.id, wasBegun: false });
    else if (primary.isOpen) void this.#answer(primary, from, call);
    else this.#held.push({ from, call });
  }

  wake(primary: Primary | null): void {
    if (primary?.isOpen !== false)
      for (const { from, call } of this.#held.splice(0)) this.serve(primary, from, call);
  }

  cancel(from: number, id: number): void {
    this.#held = this.#held.filter((held) => held.from !== from || held.call.id !== id);
    this.#queued.get(`${from}/${id}`)?.end(errTimeout());
  }

  /**
   * A call that waits for a lock keeps its place: the follower may send it again, and must not lose it
   * then.
   */
  abandon(from: number): void {
    this.#held = this.#held.filter((held) => held.from !== from);
    for (const [name, evaluation] of this.#queued) if (name.startsWith(`${from}/`)) evaluation.end();
  }

  async #answer(primary: Primary, from: number, call: Body<'call'>): Promise<void> {
    const { mesh, log } = this.#parts;
    const { id } = call;
    const since = primary.round;
    try {
      const body = whole(await this.#evaluate(primary, from, call));
      mesh.send(from, { type: 'answer', id, round: primary.position(from, since), code: Code.OK, body });
    } catch (error) {
      if (error instanceof PrimaryChanged) return mesh.send(from, { type: 'returned', id, wasBegun: true });
      stopIfInvariantBroken(error);
      if (!(error instanceof EtcdError))
        log.error('call failed unexpectedly', { method: call.method, error });
      const { code, message } = statusOf(error);
      mesh.send(from, {
        type: 'answer',
        id,
        round: primary.position(from, since),
        code,
        body: Buffer.from(message),
      });
    }
  }

  #evaluate(primary: Primary, from: number, call: Body<'call'>): Promise<GrpcResponse> {
    const { id, token, commonName, identity, request } = call;
    const method = this.#methods.get(call.method);
    if (method === undefined) throw errUnimplemented(`${call.method} at the primary of the group`);
    if (this.#memory.isRefused && !isNeverRefused(method)) throw errClientMemory();
    const evaluation = new Evaluation(method, {
      metadata: token === null ? {} : { token },
      client: { address: 'follower', commonName },
      memory: this.#memory,
      identity: identity ?? undefined,
    });
    evaluation.hold(CALL_BYTES + request.length);
    if (waitsInQueue(method)) {
      this.#queued.set(`${from}/${id}`, evaluation);
      evaluation.onEnded(() => this.#queued.delete(`${from}/${id}`));
    }
    return evaluation.run(
      primary,
      Buffer.from(request.buffer, request.byteOffset, request.length),
      this.#txnOps,
    );
  }
}

function whole(response: GrpcResponse): Buffer {
  if (response.length > groupLimits.answer_bytes)
    throw errTooLong('response through a follower', `${groupLimits.answer_bytes} bytes`);
  return Buffer.isBuffer(response)
    ? response
    : Buffer.concat([response.head, ...response.parts.map((part) => part())]);
}
