/** Checks the watches of a stream: when they are created, and after each change of users and roles. */
import type { Auth } from '../../kv/auth/auth.ts';
import { Code, EtcdError } from '../../base/errors.ts';
import type { KeyRange } from '../../kv/keyspace/types.ts';
import type { WatchStream } from '../../kv/watch/types.ts';
import type { RpcCall } from '../grpc/types.ts';
import { identityOf, longRunningIdentity, type Identify } from './caller.ts';

/** Go's names of the codes. etcd's client compares the whole text, and may then create the watch again. */
const codeNames: Readonly<Partial<Record<Code, string>>> = {
  [Code.INVALID_ARGUMENT]: 'InvalidArgument',
  [Code.PERMISSION_DENIED]: 'PermissionDenied',
  [Code.UNAUTHENTICATED]: 'Unauthenticated',
};

export class WatchAccess {
  readonly #auth: Auth;
  readonly #call: RpcCall;
  #identify: Identify;

  /** From now on, cancels the watches of the stream that are no longer permitted. */
  constructor(auth: Auth, call: RpcCall, stream: Pick<WatchStream, 'cancelWhere'>) {
    this.#auth = auth;
    this.#call = call;
    this.#identify = () => identityOf(auth, call);
    call.onEnded(auth.onChange(() => stream.cancelWhere((range) => this.#refusal(range, this.#identify))));
  }

  /** Why the client may not create a watch, as a cancel reason; null: it may. */
  refusal(range: KeyRange): string | null {
    const auth = this.#auth;
    let identify = this.#identify;
    const refusal = this.#refusal(range, () => {
      identify = longRunningIdentity(auth, this.#call);
      return identityOf(auth, this.#call);
    });
    // An outdated JWT still names its user, and must not tie the running watches to a new password.
    if (refusal === null) this.#identify = identify;
    return refusal;
  }

  #refusal(range: KeyRange, identify: Identify): string | null {
    const auth = this.#auth;
    if (!auth.enabled) return null;
    try {
      auth.requireAccess(identify(), range, 'read');
      return null;
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      return `rpc error: code = ${codeNames[error.code]} desc = ${error.message}`;
    }
  }
}
