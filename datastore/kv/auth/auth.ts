/** Authentication and authorization: identifies the users of clients, and checks what they may access. */
import {
  errAuthFailed,
  errAuthNotEnabled,
  errAuthOldRevision,
  errInvalidAuthToken,
  errPermissionDenied,
  errUserEmpty,
  errUserNotFound,
} from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';
import type { PasswordHasher } from '../../host/bcrypt.ts';
import type { Clock, Random } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';
import type { KeyRange } from '../keyspace/types.ts';
import { Accounts } from './accounts.ts';
import { Administration } from './administration.ts';
import { Facts } from './facts.ts';
import type { JwtKey } from './jwt-key.ts';
import { JsonWebTokens } from './jwt.ts';
import { LoginQueue } from './login-queue.ts';
import { isTooLong, Passwords } from './passwords.ts';
import { AuthRevision } from './revision.ts';
import { SimpleTokens } from './simple-tokens.ts';
import { noTokens, type Tokens } from './tokens.ts';
import { ROOT, type AuthPorts, type Identity, type LeaseKeys } from './types.ts';
import { withWholeBatches, type Freezable } from './whole-batches.ts';

/** A user name in the log: clients can send names of any length. */
const LOGGED_CHARACTERS = 200;

/** May precede the token, as HTTP clients send it. */
const BEARER = 'Bearer ';

export type TokenSettings =
  | { readonly type: 'none' }
  | { readonly type: 'simple'; readonly ttlMs: number }
  | { readonly type: 'jwt'; readonly ttlMs: number; readonly signMethod: string; readonly key: JwtKey };

export interface AuthOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly ports: AuthPorts;
  readonly hasher: PasswordHasher;
  readonly bcryptCost: number;
  readonly tokens: TokenSettings;
  /** The common name of a client certificate is a user name (--client-cert-auth). */
  readonly certificateUsers: boolean;
}

export class Auth {
  readonly accounts: Accounts;
  readonly administration: Administration;
  readonly leases: LeaseKeys;
  readonly #options: AuthOptions;
  readonly #revision: AuthRevision;
  readonly #passwords: Passwords;
  readonly #tokens: Tokens;
  readonly #logins = new LoginQueue();
  readonly #listeners = new Set<() => void>();
  #hasNews = false;
  #isAnnouncing = false;
  #failureLoggedMs = -Infinity;

  constructor(options: AuthOptions) {
    const { random, log } = options;
    const ports = withWholeBatches(options.ports, (): Freezable[] => [this.#revision, facts]);
    this.#options = options;
    this.leases = ports.leases;
    this.#revision = new AuthRevision(ports.space);
    const facts = new Facts({
      space: ports.space,
      newId: () => Buffer.from(random.bytes(8)).toString('hex'),
      slot: () => ports.slot(),
      unreachable: () => ports.unreachable(),
      report: (conflict) => ports.report(conflict),
    });
    this.accounts = new Accounts(facts);
    this.#passwords = new Passwords(options.hasher, options.bcryptCost, random);
    this.#tokens = this.#createTokens(facts);
    this.administration = new Administration({
      random,
      log,
      ports,
      facts,
      accounts: this.accounts,
      revision: this.#revision,
      passwords: this.#passwords,
    });
    facts.onChange(() => {
      this.#hasNews = true;
      if (this.#isAnnouncing) return;
      this.#isAnnouncing = true;
      // A change consists of several writes, and between them a user may seem to lack a permission.
      queueMicrotask(() => void this.#announce());
    });
  }

  /** Each stream of a client has a listener, so there may be too many for one turn. */
  async #announce(): Promise<void> {
    let told = 0;
    while (this.#hasNews) {
      this.#hasNews = false;
      for (const listener of this.#listeners) {
        listener();
        if (++told % limits.step_keys === 0)
          await new Promise<void>((resolve) => this.#options.clock.soon(resolve));
      }
    }
    this.#isAnnouncing = false;
  }

  get enabled(): boolean {
    return this.accounts.enabled !== undefined;
  }

  get revision(): number {
    return this.#revision.value;
  }

  /** Calls the listener after each change of users and roles. Returns a function that removes it. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Returns a token. The error does not tell whether the user exists.
   * @param host from which the client connects
   */
  async authenticate(user: string, password: string, host = ''): Promise<string> {
    if (!this.enabled) throw errAuthNotEnabled();
    // These cannot succeed, and would only fill memory while they wait.
    const isHugeName = user.length > limits.login_name_characters && this.accounts.user(user) === undefined;
    if (isHugeName || isTooLong(password)) {
      this.#logFailure(user);
      throw errAuthFailed();
    }
    // Passwords that need no hashing wait, too. If they were answered at once, a client could try any number
    // of passwords without waiting for the answers to the wrong ones.
    return this.#logins.run(host, () => this.#checkPassword(user, password));
  }

  async #checkPassword(user: string, password: string): Promise<string> {
    for (;;) {
      if (!this.enabled) throw errAuthNotEnabled();
      const hash = this.accounts.user(user)?.hash ?? null;
      const isRight = await this.#passwords.verify(password, hash, this.accounts.user(ROOT)?.hash ?? null);
      if (!isRight) {
        this.#logFailure(user, hash);
        throw errAuthFailed();
      }
      // The password may have changed meanwhile.
      if (this.enabled && this.accounts.user(user)?.hash === hash) return this.#tokens.issue(user);
    }
  }

  /**
   * The user that sends a request; null: the request names none.
   * @param token undefined: the request has none
   * @param commonName of the client's certificate
   * @throws errInvalidAuthToken
   */
  identify(token: string | undefined, commonName: string | null): Identity | null {
    if (token !== undefined) {
      const identity = this.#tokens.identify(token.startsWith(BEARER) ? token.slice(BEARER.length) : token);
      if (identity === null) throw errInvalidAuthToken();
      return identity;
    }
    return this.#options.certificateUsers && commonName !== null
      ? { user: commonName, revision: null }
      : null;
  }

  /** @throws errUserEmpty if the request names no user */
  requireUser(identity: Identity | null): asserts identity {
    if (identity === null) throw errUserEmpty();
  }

  /** @throws EtcdError unless the user has the role root */
  requireRoot(identity: Identity | null): void {
    if (identity === null || identity.user === '') throw errUserEmpty();
    const access = this.accounts.accessOf(identity.user);
    if (access === undefined) throw errUserNotFound();
    if (!access.isRoot) throw errPermissionDenied();
  }

  /** Whether the user has the role root. */
  isRoot(identity: Identity): boolean {
    return this.accounts.accessOf(identity.user)?.isRoot === true;
  }

  /** @throws EtcdError unless the user may read or write all keys of the range */
  requireAccess(identity: Identity | null, range: KeyRange, mode: 'read' | 'write'): void {
    if (identity === null) throw errUserEmpty();
    if (identity.revision !== null && identity.revision < this.revision) throw errAuthOldRevision();
    const access = this.accounts.accessOf(identity.user);
    if (access === undefined || !(access.isRoot || access[mode].covers(range))) throw errPermissionDenied();
  }

  #createTokens(facts: Facts): Tokens {
    const { clock, tokens } = this.#options;
    if (tokens.type === 'none') return noTokens;
    if (tokens.type === 'jwt') return new JsonWebTokens({ ...tokens, clock, revision: () => this.revision });
    const simple = new SimpleTokens(clock, tokens.ttlMs, this.accounts);
    facts.onChange(() => simple.recheck());
    return simple;
  }

  #logFailure(user: string, hash: string | null = null): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs - this.#failureLoggedMs < limits.auth_failure_log_ms) return;
    this.#failureLoggedMs = nowMs;
    const { log } = this.#options;
    const fields = { user: user.slice(0, LOGGED_CHARACTERS) };
    if (this.#passwords.isTooCostly(hash))
      log.warn(
        'the password hash of a user is too costly; change the password or raise --bcrypt-cost',
        fields,
      );
    else log.warn('authentication failed', fields);
  }
}
