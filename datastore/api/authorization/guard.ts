/**
 * Checks the permissions for every request before its service gets it. While authentication is disabled, that
 * only reads a field.
 */
import { Code, EtcdError } from '../../base/errors.ts';
import type { Recheck } from '../../kv/txn/types.ts';
import type { ServiceContext } from '../context.ts';
import type { Method, RpcCall, StreamCall } from '../grpc/types.ts';
import { Caller, type Identify, identityOf, longRunningIdentity } from './caller.ts';
import { ruleOf } from './rules.ts';

/** These calls can run for a long time. They end when the user loses the permission for them. */
const longRunningCalls = new Set(['Lock', 'Campaign', 'Leader', 'Observe']);

/** @throws EtcdError if the client of the call may not send this request */
export function checkRequest(
  { auth, txnOps }: ServiceContext,
  call: RpcCall,
  request: Buffer,
  identify?: Identify,
): void {
  if (!auth.enabled) return;
  ruleOf(call.method)(new Caller(auth, identify ?? (() => identityOf(auth, call))), request, txnOps);
}

/** For a request that waits for other replicas: permissions may be revoked, and keys attached to leases. */
export const recheckOf =
  (context: ServiceContext, call: RpcCall, request: Buffer): Recheck =>
  () =>
    checkRequest(context, call, request);

/** @returns the method with its check @throws Error if it has no rule */
export function guarded(method: Method, context: ServiceContext): Method {
  ruleOf(method);
  const isRelayed = method.service === 'v3lockpb.Lock' || method.service === 'v3electionpb.Election';
  const isLongRunning = longRunningCalls.has(method.name);
  const check = (request: Buffer, call: RpcCall, identify?: Identify): void => {
    try {
      checkRequest(context, call, request, identify);
    } catch (error) {
      // See `relayErrors` in services/lease-queue.ts.
      throw isRelayed && error instanceof EtcdError ? new EtcdError(Code.UNKNOWN, error.message) : error;
    }
  };
  /** @returns the request to use */
  const permit = (bytes: Buffer, call: RpcCall): Buffer => {
    check(bytes, call);
    if (!isLongRunning) return bytes;
    // A view would keep a whole read of the socket in memory.
    const request = Buffer.from(bytes);
    const identify = longRunningIdentity(context.auth, call);
    const checkAgain = (): void => {
      try {
        check(request, call, identify);
      } catch (error) {
        call.end(error);
      }
    };
    call.onEnded(context.auth.onChange(checkAgain));
    return request;
  };
  if (method.type === 'unary')
    return { ...method, handle: (bytes: Buffer, call: RpcCall) => method.handle(permit(bytes, call), call) };
  if (method.type === 'server_stream')
    return {
      ...method,
      handle: (bytes: Buffer, call: StreamCall) => method.handle(permit(bytes, call), call),
    };
  return {
    ...method,
    handle(call: StreamCall) {
      const receiver = method.handle(call);
      return { ...receiver, message: (bytes: Buffer) => receiver.message(permit(bytes, call)) };
    },
  };
}
