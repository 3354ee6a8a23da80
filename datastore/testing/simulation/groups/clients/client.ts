/** A client that knows all endpoints of a site, and sends each call to any of them. */
import * as pb from '../../../../api/generated/etcdserverpb/rpc.ts';
import * as lock from '../../../../api/generated/v3lockpb/v3lock.ts';
import { Code, errNoSpace, errTxnTooLarge, EtcdError } from '../../../../base/errors.ts';
import { CONNECTION_RESET, type CallListener, type OutgoingCall } from '../../api/connection.ts';
import { check, Violation } from '../../checks/violation.ts';
import type { SimNode } from '../../cluster/node.ts';
import type { World } from '../world.ts';

const METHODS = {
  range: ['KV/Range', pb.RangeRequest, pb.RangeResponse],
  put: ['KV/Put', pb.PutRequest, pb.PutResponse],
  delete: ['KV/DeleteRange', pb.DeleteRangeRequest, pb.DeleteRangeResponse],
  txn: ['KV/Txn', pb.TxnRequest, pb.TxnResponse],
  compact: ['KV/Compact', pb.CompactionRequest, pb.CompactionResponse],
  grant: ['Lease/LeaseGrant', pb.LeaseGrantRequest, pb.LeaseGrantResponse],
  revoke: ['Lease/LeaseRevoke', pb.LeaseRevokeRequest, pb.LeaseRevokeResponse],
  renew: ['Lease/LeaseKeepAlive', pb.LeaseKeepAliveRequest, pb.LeaseKeepAliveResponse],
  lock: ['v3lockpb.Lock/Lock', lock.LockRequest, lock.LockResponse],
  hash: ['Maintenance/HashKV', pb.HashKVRequest, pb.HashKVResponse],
  moveLeader: ['Maintenance/MoveLeader', pb.MoveLeaderRequest, pb.MoveLeaderResponse],
  removeMember: ['Cluster/MemberRemove', pb.MemberRemoveRequest, pb.MemberRemoveResponse],
  logIn: ['Auth/Authenticate', pb.AuthenticateRequest, pb.AuthenticateResponse],
  enableAuth: ['Auth/AuthEnable', pb.AuthEnableRequest, pb.AuthEnableResponse],
  addUser: ['Auth/UserAdd', pb.AuthUserAddRequest, pb.AuthUserAddResponse],
  addRole: ['Auth/RoleAdd', pb.AuthRoleAddRequest, pb.AuthRoleAddResponse],
  grantRole: ['Auth/UserGrantRole', pb.AuthUserGrantRoleRequest, pb.AuthUserGrantRoleResponse],
  revokeRole: ['Auth/UserRevokeRole', pb.AuthUserRevokeRoleRequest, pb.AuthUserRevokeRoleResponse],
  permit: ['Auth/RoleGrantPermission', pb.AuthRoleGrantPermissionRequest, pb.AuthRoleGrantPermissionResponse],
} as const;

type MethodName = keyof typeof METHODS;
type RequestOf<M extends MethodName> = Partial<ReturnType<(typeof METHODS)[M][1]['decode']>>;
type ResponseOf<M extends MethodName> = ReturnType<(typeof METHODS)[M][2]['decode']>;

export const PASSWORD = 'secret';
export const EVERYTHING = { key: Buffer.from('\0'), range_end: Buffer.from('\0') };
const DEADLINE_MS = 6_000;
const PATIENCE_MS = 60_000;
/** After these, etcd's client logs in again. */
export const STALE_TOKEN = /invalid auth token|revision of auth store is old|user name is empty/;
const TRANSIENT: readonly Code[] = [Code.UNAVAILABLE, Code.DEADLINE_EXCEEDED, Code.RESOURCE_EXHAUSTED];
/** As in etcd, these errors lose their code if they answer the request for a lock. */
const EXHAUSTED = [errNoSpace().message, errTxnTooLarge().message];

export class Client {
  readonly world: World;
  readonly name: string;
  readonly #site: string;
  readonly #user: string | null;
  #token = '';

  constructor(world: World, site: string, name: string, user = world.plan.users ? 'root' : null) {
    this.world = world;
    this.name = name;
    this.#site = site;
    this.#user = user;
  }

  /** Any machine that accepts connections, be it paused, cut off or not ready. */
  pick(): SimNode {
    const all = this.world.at(this.#site);
    const listening = all.filter(({ process }) => process?.replica != null && !process.stopping);
    // Otherwise all clients would soon wait for a paused one, and nothing would happen at the others.
    const running = listening.filter(({ process }) => !process!.scheduler.isPaused);
    const choice = this.world.random.chance(0.6) ? running : listening;
    return this.world.random.pick(choice.length > 0 ? choice : all);
  }

  /**
   * @returns null if the outcome is unknown
   * @throws EtcdError if the store has refused the request for good
   */
  async call<M extends MethodName>(
    method: M,
    request: RequestOf<M>,
    machine = this.pick(),
  ): Promise<ResponseOf<M> | null> {
    if (method !== 'logIn' && !(await this.logIn(machine))) return null;
    const { clock, counters, trace } = this.world;
    const [path, input, output] = METHODS[method];
    const { promise, resolve } = Promise.withResolvers<Buffer | EtcdError | null>();
    const call = this.open(machine, path, { message: resolve, end: resolve });
    call.send(input.encode(input.fromPartial(request as never) as never).finish(), true);
    const deadline = clock.after(DEADLINE_MS, () =>
      resolve(new EtcdError(Code.DEADLINE_EXCEEDED, 'no answer in time')),
    );
    const answer = await promise;
    deadline.cancel();
    call.cancel();
    check(answer !== null, () => `${machine.name} has ended ${path} without an answer or an error`);
    if (answer instanceof EtcdError) {
      trace.add(this.name, `${method} at ${machine.name}: ${answer.message}`);
      counters.add(`refused ${answer.message.slice(0, 60)}`);
      if (STALE_TOKEN.test(answer.message)) this.logOut();
      else if (!TRANSIENT.includes(answer.code) && !EXHAUSTED.includes(answer.message)) throw answer;
      return null;
    }
    const response = output.decode(answer) as ResponseOf<M>;
    trace.add(this.name, `${method} at ${machine.name}: revision ${response.header?.revision}`);
    counters.add(`op ${method}`);
    return response;
  }

  /** Repeats a call until it is answered. */
  async insist<M extends MethodName>(
    method: M,
    request: RequestOf<M>,
    machine?: SimNode,
  ): Promise<ResponseOf<M>> {
    for (
      const endMs = this.world.nowMs + PATIENCE_MS;
      this.world.nowMs < endMs;
      await this.world.sleep(200)
    ) {
      const response = await this.call(method, request, machine);
      if (response !== null) return response;
    }
    throw new Violation(`${this.name} has got no answer to ${method} for ${PATIENCE_MS} ms`);
  }

  /** @returns whether the client has a token now, or needs none */
  async logIn(machine: SimNode): Promise<boolean> {
    if (this.#user === null) return true;
    this.#token ||=
      (await this.call('logIn', { name: this.#user, password: PASSWORD }, machine))?.token ?? '';
    return this.#token !== '';
  }

  logOut(): void {
    this.#token = '';
  }

  /** Opens a call, which breaks if the process ends. */
  open({ process }: SimNode, path: string, listener: CallListener): OutgoingCall {
    const reset = (): void => listener.end(new EtcdError(Code.UNAVAILABLE, CONNECTION_RESET));
    if (process?.replica == null || process.stopping) {
      this.world.clock.soon(reset);
      return { send() {}, cancel() {} };
    }
    const deliver = (fn: () => void): void => process.scheduler.run(() => process.dead || fn());
    const token = this.#token;
    let call: OutgoingCall;
    process.calls.add(reset);
    deliver(() => (call = process.connection.open(path, listener, token)));
    return {
      send: (message, last) => deliver(() => call.send(message, last)),
      cancel() {
        process.calls.delete(reset);
        deliver(() => call.cancel());
      },
    };
  }
}

/** Resolves with 'refused' instead of rejecting with an error of the store that has this text. */
export function orRefused<T>(call: Promise<T>, text: string): Promise<T | 'refused'> {
  return call.catch((error: unknown) => {
    if (error instanceof EtcdError && error.message.includes(text)) return 'refused';
    throw error;
  });
}
