/**
 * Checks the permissions for every request before its service gets it. While authentication is disabled, that
 * only reads a field.
 */
import { Code, EtcdError } from '../../base/errors.ts';
import type { ServiceContext } from '../context.ts';
import type { GrpcResponse } from '../codec/grpc-frame.ts';
import { WaitingMessages } from '../memory-budget.ts';
import { holdRequest } from '../open-calls.ts';
import type { Method, Receiver, RpcCall, StreamCall } from '../grpc/types.ts';
import { Caller, identityOf, longRunningIdentity } from './caller.ts';
import type { Identify } from './caller.ts';
import { recheckAfterChanges } from './recheck.ts';
import { ruleOf } from './rules.ts';

/** These calls can run for a long time. They end when the user loses the permission for them. */
const longRunningCalls = new Set(['Lock', 'Campaign', 'Leader', 'Observe']);

/** Throws or rejects if the client may not send the request. @returns null: it may */
type Check = (request: Buffer, call: RpcCall, identify?: Identify) => Promise<void> | null;

/** @returns the methods with their checks @throws Error if a method has no rule */
export const guardMethods = (methods: readonly Method[], context: ServiceContext): Method[] =>
  methods.map((method) => guard(method, checkOf(method, context), context));

/**
 * Checks whether the client of a call may do something. Services that wait for other replicas check again
 * afterwards: permissions may have been revoked, and keys attached to leases.
 * @returns null: it may @throws EtcdError
 */
export function checkCaller(
  { auth, slices, longChecks }: ServiceContext,
  call: RpcCall,
  rule: (caller: Caller) => void,
  identify: Identify = () => identityOf(auth, call),
): Promise<void> | null {
  if (!auth.enabled) return null;
  const begin = (): Generator<undefined, void> | null => {
    const caller = new Caller(auth, identify);
    rule(caller);
    return caller.rest();
  };
  if (begin() === null) return null;
  // It begins anew in its turn, because permissions may have changed by then.
  function* steps(): Generator<undefined, void> {
    if (auth.enabled) yield* begin() ?? [];
  }
  const queue = call.method.name === 'LeaseKeepAlive' ? longChecks.ofRenewals : longChecks.ofOthers;
  return queue.run(call, () => slices.run(steps()));
}

/** `checkCaller` by the rule of the method. */
export const checkRequest = (context: ServiceContext, call: RpcCall, request: Buffer): Promise<void> | null =>
  checkCaller(context, call, (caller) => ruleOf(call.method)(caller, request, context.txnOps));

function checkOf(method: Method, context: ServiceContext): Check {
  const rule = ruleOf(method);
  const isRelayed = method.service === 'v3lockpb.Lock' || method.service === 'v3electionpb.Election';
  // See `relayErrors` in services/lease-queue.ts.
  const relay = (error: unknown): unknown =>
    isRelayed && error instanceof EtcdError ? new EtcdError(Code.UNKNOWN, error.message) : error;
  return (request, call, identify) => {
    if (!context.auth.enabled) return null;
    try {
      const rest = checkCaller(context, call, (caller) => rule(caller, request, context.txnOps), identify);
      return rest?.catch((error: unknown) => Promise.reject(relay(error))) ?? null;
    } catch (error) {
      throw relay(error);
    }
  };
}

function guard(method: Method, check: Check, { auth, slices }: ServiceContext): Method {
  const isLongRunning = longRunningCalls.has(method.name);
  /** Calls `end` if the user loses the permission for a call that is running. */
  const follow = (request: Buffer, call: RpcCall, end: (error: unknown) => void): void => {
    const identify = longRunningIdentity(auth, call);
    recheckAfterChanges(auth, call, () =>
      slices.later(() => check(request, call, identify)).then(() => {}, end),
    );
  };
  if (method.type === 'unary')
    return {
      ...method,
      handle(bytes: Buffer, call: RpcCall): GrpcResponse | Promise<GrpcResponse> {
        const request = isLongRunning ? holdRequest(bytes, call) : bytes;
        const checked = check(request, call);
        if (checked === null && !isLongRunning) return method.handle(request, call);
        const handled = Promise.resolve(checked).then(() => method.handle(request, call));
        if (!isLongRunning) return handled;
        const revoked = Promise.withResolvers<never>();
        follow(request, call, revoked.reject);
        return Promise.race([handled, revoked.promise]);
      },
    };
  if (method.type === 'server_stream')
    return {
      ...method,
      handle(bytes: Buffer, call: StreamCall): void {
        const request = holdRequest(bytes, call);
        const checked = check(request, call);
        if (isLongRunning) follow(request, call, (error) => call.end(error));
        if (checked === null) return method.handle(request, call);
        checked.then(() => method.handle(request, call)).catch((error: unknown) => call.end(error));
      },
    };
  return {
    ...method,
    handle: (call: StreamCall): Receiver =>
      inOrder(method.handle(call), check, call, new WaitingMessages(call.memory)),
  };
}

/** Passes messages on in order, even if the check of one takes longer. */
function inOrder(receiver: Receiver, check: Check, call: StreamCall, waiting: WaitingMessages): Receiver {
  let last: Promise<void> | null = null;
  const after = (previous: Promise<unknown>, step: () => void): void => {
    last = previous
      .then(step)
      .catch((error: unknown) => call.end(error))
      .finally(() => waiting.remove());
    waiting.add();
  };
  return {
    message(request) {
      const checked = check(request, call);
      if (checked === null && last === null) return receiver.message(request);
      after(Promise.all([last, checked]), () => receiver.message(request));
    },
    end() {
      if (last === null) return receiver.end();
      after(last, () => receiver.end());
    },
  };
}
