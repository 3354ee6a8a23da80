import type { Auth } from '../../kv/auth/auth.ts';
import type { Identity } from '../../kv/auth/types.ts';
import { errEmptyKey, errInvalidAuthToken } from '../../base/errors.ts';
import { IdMap } from '../../base/id-map.ts';
import type { KeyRange } from '../../kv/keyspace/types.ts';
import type { RpcCall } from '../grpc/types.ts';

/** Returns the user that sends a call; null: the call names none. @throws errInvalidAuthToken */
export type Identify = () => Identity | null;

/** The client that sends a request. Each method throws an `EtcdError` if the client may not do it. */
export class Caller {
  readonly #auth: Auth;
  readonly #identify: Identify;
  /** undefined: not determined yet. */
  #known: Identity | null | undefined;
  /** A transaction may put thousands of keys with the same lease. */
  #writtenLeases: IdMap<true> | null = null;

  constructor(auth: Auth, identify: Identify) {
    this.#auth = auth;
    this.#identify = identify;
  }

  /** The call has no token, or a valid one. */
  isValid(): void {
    void this.#identity;
  }

  /** The call names a user. */
  isUser(): void {
    this.#auth.requireUser(this.#identity);
  }

  isRoot(): void {
    this.#auth.requireRoot(this.#identity);
  }

  /** Root may see every user and role, others only themselves and their own roles. */
  mayInspect(kind: 'user' | 'role', name: string): void {
    const user = this.#identity?.user;
    const isOwn =
      user !== undefined &&
      (kind === 'user' ? user === name : this.#auth.accounts.rolesOf(user).includes(name));
    if (!isOwn) this.isRoot();
  }

  reads(range: KeyRange): void {
    this.#access(range, 'read');
  }

  writes(range: KeyRange): void {
    this.#access(range, 'write');
  }

  /** To renew or revoke a lease, or to attach a key to it, affects when its keys are deleted. */
  writesLease(id: bigint): void {
    if (id === 0n || this.#writtenLeases?.has(id) === true) return;
    (this.#writtenLeases ??= new IdMap()).set(id, true);
    this.#accessKeys([id], 'write');
  }

  readsLease(id: bigint): void {
    this.#accessKeys([id], 'read');
  }

  readsAllLeases(): void {
    this.#accessKeys(this.#auth.leases.ids(), 'read');
  }

  get #identity(): Identity | null {
    if (this.#known === undefined) this.#known = this.#identify();
    return this.#known;
  }

  #access(range: KeyRange, mode: 'read' | 'write'): void {
    // As in etcd, this error comes first.
    if (range.start === '') throw errEmptyKey();
    this.#auth.requireAccess(this.#identity, range, mode);
  }

  #accessKeys(leases: Iterable<bigint>, mode: 'read' | 'write'): void {
    if (this.#identity !== null && this.#auth.isRoot(this.#identity)) return;
    for (const id of leases) for (const start of this.#auth.leases.keysOf(id)) this.#access({ start }, mode);
  }
}

/**
 * As in etcd, the token is the first value of the metadata `token` or `authorization`. Several values arrive
 * joined with commas, which no token contains.
 */
export const tokenOf = ({ metadata }: RpcCall): string | undefined =>
  (metadata['token'] ?? metadata['authorization'])?.split(',', 1)[0];

/** The user that sends a call; null: the call names none. @throws errInvalidAuthToken */
export const identityOf = (auth: Auth, call: RpcCall): Identity | null =>
  call.identity ?? auth.identify(tokenOf(call), call.client.commonName);

/**
 * The user of a long-running call, such as a watch. The call continues when its token expires, or when a JWT
 * is outdated by a change of users. It ends when the user gets another password, because somebody else may
 * have known the old one.
 * @throws errInvalidAuthToken
 */
export function longRunningIdentity(auth: Auth, call: RpcCall): Identify {
  const identity = auth.enabled ? identityOf(auth, call) : null;
  if (identity === null || tokenOf(call) === undefined) return () => identityOf(auth, call);
  const before = auth.accounts.user(identity.user);
  return () => {
    const user = auth.accounts.user(identity.user);
    if (user !== undefined && (user.id !== before?.id || user.hash !== before.hash))
      throw errInvalidAuthToken();
    return { ...identity, revision: null };
  };
}
