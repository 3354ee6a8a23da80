/** The calls that this replica has passed on to a primary (group rules 4, 5 and 13). */
import { identityOf, tokenOf } from '../api/authorization/caller.ts';
import type { GrpcFrame } from '../api/codec/grpc-frame.ts';
import type { ServiceContext } from '../api/context.ts';
import type { Method, RpcCall } from '../api/grpc/types.ts';
import type { Identity } from '../kv/auth/types.ts';
import { Code, EtcdError, errTimeout } from '../base/errors.ts';
import { waitsInQueue } from './evaluation.ts';
import type { Follower } from './follower.ts';
import type { Mesh } from './mesh.ts';
import type { Body } from './messages.ts';
import { PrimaryChanged } from './rounds.ts';

interface Passed {
  readonly follower: Follower;
  readonly resolve: (frame: GrpcFrame) => void;
  readonly reject: (error: unknown) => void;
}

export class PassedCalls {
  readonly #mesh: Mesh;
  readonly #context: ServiceContext;
  /** They outlast their session: a primary that has handed over returns those that it has not begun. */
  readonly #calls = new Map<number, Passed>();
  #lastId: number;

  constructor(mesh: Mesh, context: ServiceContext, firstId: number) {
    this.#mesh = mesh;
    this.#context = context;
    this.#lastId = firstId;
  }

  /** Settles with the primary's answer, once this replica holds what that shows. @throws PrimaryChanged */
  pass(follower: Follower, method: Method, request: Buffer, call: RpcCall): Promise<GrpcFrame> {
    const id = ++this.#lastId;
    this.#mesh.send(follower.primary, {
      type: 'call',
      id,
      method: method.name,
      identity: this.#identityOf(call),
      token: tokenOf(call) ?? null,
      commonName: call.client.commonName,
      request,
    });
    return new Promise((resolve, reject) => {
      this.#calls.set(id, { follower, resolve, reject });
      if (!waitsInQueue(method)) return;
      call.onEnded(() => {
        if (!this.#calls.delete(id)) return;
        this.#mesh.send(follower.primary, { type: 'cancel', id });
        reject(errTimeout());
      });
    });
  }

  answered(from: number, { id, round, code, body }: Body<'answer'>): void {
    const passed = this.#take(from, id);
    passed?.follower.rounds.wait(round).then(() => {
      if (code === Code.OK) passed.resolve(this.#context.header.asOwn(body));
      else passed.reject(new EtcdError(code as Code, Buffer.from(body).toString()));
    }, passed.reject);
  }

  returned(from: number, { id, wasBegun }: Body<'returned'>): void {
    const passed = this.#take(from, id);
    passed?.follower.end();
    passed?.reject(new PrimaryChanged(wasBegun));
  }

  /** No answer will come from this member; without a slot, from any. */
  abandon(slot?: number): void {
    for (const [id, { follower }] of this.#calls)
      this.#take(slot ?? follower.primary, id)?.reject(new PrimaryChanged());
  }

  #take(from: number, id: number): Passed | undefined {
    const passed = this.#calls.get(id);
    return passed?.follower.primary === from && this.#calls.delete(id) ? passed : undefined;
  }

  /** Use extends a simple token only where it is checked. If it is not valid here, the primary judges it. */
  #identityOf(call: RpcCall): Identity | null {
    const { auth } = this.#context;
    try {
      return auth.enabled ? identityOf(auth, call) : null;
    } catch (error) {
      if (error instanceof EtcdError) return null;
      throw error;
    }
  }
}
