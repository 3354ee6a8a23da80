/** What services and transport share: methods, calls, messages as bytes. Nothing here is specific to etcd. */
import type { Identity } from '../../kv/auth/types.ts';
import type { Code } from '../../base/errors.ts';
import type { GrpcFrame, GrpcResponse } from '../codec/grpc-frame.ts';
import type { Headers } from '../http2/hpack.ts';
import type { ClientMemory } from '../overload.ts';

export type MethodType = 'unary' | 'server_stream' | 'bidi_stream';

export interface MethodSignature {
  /** `etcdserverpb.KV`. */
  readonly service: string;
  readonly name: string;
  readonly type: MethodType;
}

/** The client at the other end of a connection. */
export interface ClientInfo {
  readonly address: string;
  /** Common name of the verified client certificate; null without one. */
  readonly commonName: string | null;
}

/** One RPC. */
export interface RpcCall {
  readonly method: MethodSignature;
  /** Request metadata, names in lower case. */
  readonly metadata: Headers;
  readonly client: ClientInfo;
  /** The user, if a follower that has passed the call on has identified it already. */
  readonly identity?: Identity | undefined;
  /** If it is set, a stream waits for it between reading keys and sending them. */
  beforeAnswer?: (() => Promise<void>) | undefined;
  /** Of its connection. */
  readonly memory: ClientMemory;
  /** The call was answered, or it was cancelled, exceeded its deadline or was ended by the server. */
  readonly ended: boolean;
  /** The call has ended only here: its client still waits, and the group sends the request again. */
  readonly isRepeated?: boolean;
  /** Calls `fn` once when the call ends, or at once if it has ended already. */
  onEnded(fn: () => void): void;
  /** Counts memory until the call ends; negative: it is free before. */
  hold(bytes: number): void;
  /** Ends the call with OK, or with the status of the error. Idempotent. */
  end(error?: unknown): void;
}

/** One streaming RPC. */
export interface StreamCall extends RpcCall {
  /** Sends messages in order. Those of one turn of the event loop are written together. */
  send(frame: GrpcFrame): void;
  /** Sent bytes that wait for the client; Infinity while its connection is congested. */
  readonly bufferedBytes: number;
  /** Calls `fn` once in a later turn, when `bufferedBytes` is 0 or the client is gone. */
  onDrain(fn: () => void): void;
}

/** Returns the response. The client receives an `EtcdError` that is thrown or rejected as it is. */
export type UnaryHandler = (request: Buffer, call: RpcCall) => GrpcResponse | Promise<GrpcResponse>;
export type ServerStreamHandler = (request: Buffer, call: StreamCall) => void | Promise<void>;
/** Receives the messages of a client. Both methods may throw, as a unary handler may. */
export interface Receiver<Q = Buffer> {
  /** If it returns a promise, the next message waits for it. */
  message(request: Q): void | Promise<void>;
  /** The client sends no more messages. */
  end(): void;
  /**
   * The server is about to end the call, which the client will resume at another replica of the group.
   * @returns whether it has sent something that the client needs for that
   */
  prepareMove?(): boolean;
}
export type BidiHandler = (call: StreamCall) => Receiver;

export type Method = MethodSignature &
  (
    | { readonly type: 'unary'; readonly handle: UnaryHandler }
    | { readonly type: 'server_stream'; readonly handle: ServerStreamHandler }
    | { readonly type: 'bidi_stream'; readonly handle: BidiHandler }
  );

/** Observes every call, for metrics. Called synchronously on the hot path: keep it short. */
export interface CallObserver {
  started(method: MethodSignature): void;
  handled(method: MethodSignature, code: Code, seconds: number, client?: ClientInfo): void;
  received(method: MethodSignature, bytes: number): void;
  sent(method: MethodSignature, bytes: number): void;
}

export const unobserved: CallObserver = {
  started() {},
  handled() {},
  received() {},
  sent() {},
};
