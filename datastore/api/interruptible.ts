/**
 * Lets a drain end the calls of the JSON gateway, as the gRPC server ends its own. A write that was
 * acknowledged after the drain had begun could be lost with the replica.
 */
import type { EtcdError } from '../base/errors.ts';
import type { GrpcResponse } from './codec/grpc-frame.ts';
import type { Method, MethodSignature, RpcCall, StreamCall } from './grpc/types.ts';

/** A replica that is told to remove itself drains, and must still answer that call. */
export const outlastsDrain = ({ name }: MethodSignature): boolean => name === 'MemberRemove';

export class InterruptibleCalls {
  readonly #refusal: () => EtcdError | null;
  readonly #open = new Set<(error: EtcdError) => void>();

  /** @param refusal is asked again when a call starts: its body may arrive long after its headers */
  constructor(refusal: () => EtcdError | null) {
    this.#refusal = refusal;
  }

  /** The same method, with calls that `endAll` ends. */
  wrap(method: Method): Method {
    if (outlastsDrain(method)) return method;
    const follow = (call: StreamCall): StreamCall => {
      this.#check();
      this.#add(call, (error) => call.end(error));
      return call;
    };
    switch (method.type) {
      case 'server_stream':
        return {
          ...method,
          handle: (request: Buffer, call: StreamCall) => method.handle(request, follow(call)),
        };
      case 'bidi_stream':
        return { ...method, handle: (call: StreamCall) => method.handle(follow(call)) };
      case 'unary':
        return {
          ...method,
          handle: (request: Buffer, call: RpcCall) => {
            this.#check();
            const response = method.handle(request, call);
            if (!(response instanceof Promise)) return response;
            return new Promise<GrpcResponse>((resolve, reject) => {
              this.#add(call, reject);
              response.then(resolve, reject);
            });
          },
        };
    }
  }

  endAll(error: EtcdError): void {
    for (const end of [...this.#open]) end(error);
  }

  #check(): void {
    const refusal = this.#refusal();
    if (refusal !== null) throw refusal;
  }

  #add(call: RpcCall, end: (error: EtcdError) => void): void {
    this.#open.add(end);
    call.onEnded(() => this.#open.delete(end));
  }
}
