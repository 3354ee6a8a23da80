/**
 * Stands between the clients' calls and the services, and carries out the plan of each request
 * (plans.ts).
 */
import { PassThrough } from 'node:stream';
import type { GrpcFrame, GrpcResponse } from '../api/codec/grpc-frame.ts';
import type { ServiceContext } from '../api/context.ts';
import type { Method, Receiver, RpcCall, StreamCall } from '../api/grpc/types.ts';
import { ClientMemory, type Overload } from '../api/overload.ts';
import { errNoLeader, errStopped, errTimeout } from '../base/errors.ts';
import { groupLimits } from '../base/group-limits.ts';
import { Evaluation, waitsInQueue } from './evaluation.ts';
import type { Follower } from './follower.ts';
import type { Message } from './messages.ts';
import type { GroupParts } from './parts.ts';
import { PassedCalls } from './passed-calls.ts';
import { isRepeatable, plannerOf, type Plan, type Planner } from './plans.ts';
import type { Primary } from './primary.ts';
import { PrimaryChanged } from './rounds.ts';
import { ServedCalls } from './served-calls.ts';
import { gated } from './watch-gate.ts';

export interface Roles {
  readonly primary: Primary | null;
  readonly follower: Follower | null;
  /** null if the group serves this replica, or has done so until a moment ago. */
  readonly readProblem: string | null;
}

/** clientv3.WithRequireLeader, which kube-apiserver uses for its watches. */
const requiresLeader = ({ metadata }: RpcCall): boolean => metadata['hasleader'] === 'true';

export class Router {
  readonly #parts: GroupParts;
  readonly #roles: Roles;
  readonly #firstId: number;
  #passed: PassedCalls | null = null;
  #served: ServedCalls | null = null;
  #txnOps: number | undefined;
  #change: PromiseWithResolvers<void> | null = null;
  /** The calls that depend on the group, with the tick at which they came, the oldest first. */
  readonly #pending = new Map<RpcCall, number>();
  /** Streams whose clients would rather go elsewhere than stay with a member that has no primary. */
  readonly #requiringLeader = new Set<RpcCall>();
  #ticks = 0;
  #unreadyTicks = 0;
  #isStopped = false;

  constructor(parts: GroupParts, roles: Roles, firstId: number) {
    this.#parts = parts;
    this.#roles = roles;
    this.#firstId = firstId;
  }

  /** @returns the methods as clients are to call them */
  route(methods: readonly Method[], context: ServiceContext, overload: Overload): Method[] {
    const { mesh, store } = this.#parts;
    const passable = methods.filter(
      (method) =>
        method.name === 'LeaseKeepAlive' ||
        (method.type === 'unary' && plannerOf(method, store.history) !== null),
    );
    this.#txnOps = context.txnOps;
    this.#passed = new PassedCalls(mesh, context, this.#firstId);
    // The calls of all followers count like those of one connection, which is never closed.
    const memory = new ClientMemory(overload, new PassThrough());
    this.#served = new ServedCalls(this.#parts, passable, memory, context.txnOps);
    return methods.map((method) => {
      const planner = plannerOf(method, store.history);
      return planner === null ? method : this.#routed(method, planner);
    });
  }

  receive(from: number, message: Message): void {
    if (message.type === 'call') this.#served?.serve(this.#roles.primary, from, message);
    else if (message.type === 'cancel') this.#served?.cancel(from, message.id);
    else if (message.type === 'answer') this.#passed?.answered(from, message);
    else if (message.type === 'returned') this.#passed?.returned(from, message);
  }

  /** Messages of a member have been lost, or will be. */
  interrupted(slot: number): void {
    this.#passed?.abandon(slot);
    this.#served?.abandon(slot);
  }

  /** Lets the calls that wait look again. */
  wake(): void {
    this.#served?.wake(this.#roles.primary);
    this.#change?.resolve();
    this.#change = null;
  }

  /** Ends the calls that have waited too long for a group that does not serve. */
  tick(): void {
    this.#ticks++;
    this.#unreadyTicks = this.#roles.readProblem === null ? 0 : this.#unreadyTicks + 1;
    if (this.#unreadyTicks === 0) return;
    if (this.#unreadyTicks > groupLimits.no_leader_ticks)
      for (const call of [...this.#requiringLeader, ...this.#pending.keys()])
        if (requiresLeader(call)) call.end(errNoLeader());
    const ticksMax = (groupLimits.call_ms / this.#parts.timeoutMs + 2) * groupLimits.ticks_per_timeout;
    for (const [call, tick] of this.#pending) if (this.#ticks - tick > ticksMax) call.end(errTimeout());
  }

  stop(): void {
    this.#isStopped = true;
    this.#passed?.abandon();
    this.wake();
  }

  #routed(method: Method, planOf: Planner): Method {
    if (method.type === 'unary') {
      const handle = (request: Buffer, call: RpcCall): GrpcResponse | Promise<GrpcResponse> => {
        const plan = planOf(request);
        if (plan.place === 'primary') return this.#atPrimary(method, request, call);
        return this.#here(plan, call, () => method.handle(request, call));
      };
      return { ...method, handle };
    }
    if (method.type === 'server_stream')
      return {
        ...method,
        handle: (request: Buffer, call: StreamCall) =>
          this.#here(planOf(request), call, () => method.handle(request, call)),
      };
    const handle = (call: StreamCall): Receiver => {
      const receiver =
        method.name === 'Watch' ? gated(this.#parts.watchGate, method.handle, call) : method.handle(call);
      if (requiresLeader(call)) {
        this.#requiringLeader.add(call);
        call.onEnded(() => this.#requiringLeader.delete(call));
      }
      const message = (request: Buffer): void | Promise<void> => {
        const plan = planOf(request);
        if (plan.place !== 'primary') return this.#here(plan, call, () => receiver.message(request));
        return this.#atPrimary(method, request, call).then((frame) => call.send(frame as GrpcFrame));
      };
      return { ...receiver, message };
    };
    return { ...method, handle };
  }

  async #atPrimary(method: Method, request: Buffer, call: RpcCall): Promise<GrpcResponse> {
    if (!waitsInQueue(method)) this.#pending.set(call, this.#ticks);
    try {
      for (; ; await this.#nextChange(call)) {
        const { primary, follower } = this.#roles;
        try {
          // A call that is sent to a crashed primary must fail, while one that waits can go to the next.
          if (follower?.isOpen === true && this.#parts.mesh.hasRoute(follower.primary))
            return await this.#passed!.pass(follower, method, request, call);
          if (primary?.isOpen !== true) continue;
          const evaluation = new Evaluation(method, call);
          if (waitsInQueue(method)) call.onEnded(() => evaluation.end(errTimeout()));
          const since = primary.round;
          try {
            return await evaluation.run(primary, request, this.#txnOps);
          } finally {
            // An error tells something about the state, too.
            await primary.confirmation(since);
          }
        } catch (error) {
          if (
            !(error instanceof PrimaryChanged) ||
            (error.wasBegun && !isRepeatable(method, request, this.#txnOps))
          )
            throw error;
        }
      }
    } finally {
      this.#pending.delete(call);
    }
  }

  #here<T>(plan: Plan, call: RpcCall, serve: () => T | Promise<T>): T | Promise<T> {
    return this.#needsNoPrimary(plan) ? serve() : this.#whenCurrent(plan, call, serve);
  }

  #needsNoPrimary({ place }: Plan): boolean {
    if (place === 'current' || !this.#parts.store.history.isReadable) return false;
    return place === 'here' || this.#roles.follower?.isOpen !== true || this.#roles.readProblem !== null;
  }

  async #whenCurrent<T>(plan: Plan, call: RpcCall, serve: () => T | Promise<T>): Promise<T> {
    this.#pending.set(call, this.#ticks);
    try {
      for (; !this.#needsNoPrimary(plan); await this.#nextChange(call)) {
        const { primary, follower } = this.#roles;
        try {
          if (follower?.isOpen === true) await follower.catchUp(plan.revision);
          else if (primary?.isOpen !== true) continue;
          else if (primary.confirmsFirst) await primary.confirmation();
          else if (call.method.type === 'unary') return await confirmed(primary, call, serve);
          else if (call.method.name === 'RangeStream')
            return await this.#confirmedStream(primary, call, serve);
          else await primary.confirmation();
          break;
        } catch (error) {
          if (!(error instanceof PrimaryChanged)) throw error;
        }
      }
    } finally {
      this.#pending.delete(call);
    }
    if (call.ended) throw errTimeout();
    // Thousands of reads can go on in the same turn.
    if (call.method.type === 'unary') call.memory.admit();
    if (!this.#parts.store.entries.isUsed) return serve();
    try {
      return await serve();
    } catch (error) {
      // A compaction or a change of users takes effect before it is settled, and can still be discarded.
      this.#pending.set(call, this.#ticks);
      call.onEnded(() => this.#pending.delete(call));
      await this.#parts.store.history.whenSettled();
      throw error;
    }
  }

  /** The service reads at once, and sends its first chunk when that is confirmed. */
  async #confirmedStream<T>(primary: Primary, call: RpcCall, serve: () => T | Promise<T>): Promise<T> {
    call.beforeAnswer = () => primary.confirmation();
    try {
      return await serve();
    } finally {
      call.beforeAnswer = undefined;
    }
  }

  async #nextChange(call: RpcCall): Promise<void> {
    if (this.#isStopped) throw errStopped();
    await (this.#change ??= Promise.withResolvers()).promise;
    if (call.ended) throw errTimeout();
  }
}

/** Reads at the primary, and answers when a follower holds what was read. */
async function confirmed<T>(primary: Primary, call: RpcCall, read: () => T | Promise<T>): Promise<T> {
  try {
    const response = await read();
    if (Buffer.isBuffer(response)) call.hold(response.length);
    return response;
  } finally {
    await primary.confirmation();
  }
}
