/**
 * Simple tokens (--auth-token=simple). As in etcd, a token is valid for --auth-token-ttl at every replica,
 * and each replica extends that time whenever the token is used there.
 *
 *     <user, base64url>.<time of issue, ms since the epoch, base 36>.<HMAC-SHA256, base64url>
 *
 * The key is a secret that all replicas have while authentication is enabled. The HMAC covers the user's id
 * and password hash, too, so a token ends when the user is deleted or gets another password. Tokens are valid
 * after a restart.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { limits } from '../../base/limits.ts';
import type { Clock } from '../../host/host.ts';
import type { Accounts } from './accounts.ts';
import { textToKeep, type Tokens } from './tokens.ts';
import type { Identity } from './types.ts';

/** A token that was used here. */
interface IssuedToken {
  readonly identity: Identity;
  endMs: number;
  /** The number of changes of users when the token was last checked. */
  checkedAt: number;
}

export class SimpleTokens implements Tokens {
  readonly #clock: Clock;
  readonly #ttlMs: number;
  readonly #accounts: Accounts;
  readonly #sessions = new Map<string, IssuedToken>();
  #sweepMs = 0;
  #changes = 0;

  constructor(clock: Clock, ttlMs: number, accounts: Accounts) {
    this.#clock = clock;
    this.#ttlMs = ttlMs;
    this.#accounts = accounts;
  }

  /** Users have changed. */
  recheck(): void {
    this.#changes++;
  }

  issue(user: string): string {
    const text = `${Buffer.from(user).toString('base64url')}.${this.#clock.wallMs().toString(36)}`;
    return `${text}.${this.#signature(text, user).toString('base64url')}`;
  }

  identify(token: string): Identity | null {
    const nowMs = this.#clock.monotonicMs();
    const session = this.#sessions.get(token);
    if (session === undefined) return this.#begin(token, nowMs);
    if (session.endMs < nowMs || (session.checkedAt !== this.#changes && this.#userOf(token) === null)) {
      this.#sessions.delete(token);
      return null;
    }
    session.checkedAt = this.#changes;
    session.endMs = nowMs + this.#ttlMs;
    return session.identity;
  }

  /** A token that was issued by another replica, or before a restart, or is used for the first time. */
  #begin(token: string, nowMs: number): Identity | null {
    const user = this.#userOf(token);
    const issuedMs = parseInt(token.split('.')[1] ?? '', 36);
    if (user === null || !(Math.abs(this.#clock.wallMs() - issuedMs) <= this.#ttlMs)) return null;
    const identity = { user, revision: null };
    this.#sweep(nowMs);
    const text = textToKeep(token);
    if (text !== null && this.#sessions.size < limits.auth_sessions)
      this.#sessions.set(text, { identity, endMs: nowMs + this.#ttlMs, checkedAt: this.#changes });
    return identity;
  }

  #userOf(token: string): string | null {
    const [name = '', issued = '', signature = '', more] = token.split('.');
    const user = Buffer.from(name, 'base64url').toString();
    if (more !== undefined || this.#accounts.user(user) === undefined) return null;
    const given = Buffer.from(signature, 'base64url');
    const expected = this.#signature(`${name}.${issued}`, user);
    return given.length === expected.length && timingSafeEqual(given, expected) ? user : null;
  }

  #signature(text: string, user: string): Buffer {
    const { id, hash } = this.#accounts.user(user) ?? { id: '', hash: null };
    return createHmac('sha256', Buffer.from(this.#accounts.enabled?.secret ?? '', 'base64'))
      .update(JSON.stringify([text, id, hash]))
      .digest();
  }

  #sweep(nowMs: number): void {
    if (nowMs < this.#sweepMs) return;
    this.#sweepMs = nowMs + this.#ttlMs;
    for (const [token, { endMs }] of this.#sessions) if (endMs < nowMs) this.#sessions.delete(token);
  }
}
