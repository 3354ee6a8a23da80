/**
 * JSON Web Tokens (--auth-token=jwt,…), with etcd's claims: `username`, `revision` and `exp`. Another program
 * may issue them, too.
 */
import { Code, EtcdError } from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';
import type { Clock } from '../../host/host.ts';
import type { JwtKey } from './jwt-key.ts';
import { textToKeep, type Tokens } from './tokens.ts';
import type { Identity } from './types.ts';

const errVerifyOnly = (): EtcdError =>
  new EtcdError(Code.UNKNOWN, 'auth: token signing attempted with verify-only key');

interface Claims {
  readonly username?: unknown;
  readonly revision?: unknown;
  readonly exp?: unknown;
  readonly nbf?: unknown;
}

interface Verified {
  readonly identity: Identity;
  /** Wall clock; Infinity: the token does not expire. */
  readonly endMs: number;
}

export interface JwtOptions {
  readonly key: JwtKey;
  readonly signMethod: string;
  readonly ttlMs: number;
  readonly clock: Pick<Clock, 'wallMs'>;
  /** The current auth revision. */
  readonly revision: () => number;
}

const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');

export class JsonWebTokens implements Tokens {
  readonly #options: JwtOptions;
  /** A signature takes much longer to verify than the rest of a request. */
  readonly #verified = new Map<string, Verified>();

  constructor(options: JwtOptions) {
    this.#options = options;
  }

  issue(user: string): string {
    const { key, signMethod, ttlMs, clock, revision } = this.#options;
    if (key.sign === null) throw errVerifyOnly();
    const exp = Math.floor((clock.wallMs() + ttlMs) / 1_000);
    const claims = { username: user, revision: revision(), exp };
    const text = `${encode({ alg: signMethod, typ: 'JWT' })}.${encode(claims)}`;
    return `${text}.${key.sign(text).toString('base64url')}`;
  }

  identify(token: string): Identity | null {
    const nowMs = this.#options.clock.wallMs();
    let verified = this.#verified.get(token);
    if (verified === undefined) {
      const found = this.#verify(token, nowMs);
      if (found === null) return null;
      if (this.#verified.size >= limits.auth_sessions) this.#verified.clear();
      const text = textToKeep(token);
      if (text !== null) this.#verified.set(text, found);
      verified = found;
    }
    if (nowMs < verified.endMs) return verified.identity;
    this.#verified.delete(token);
    return null;
  }

  #verify(token: string, nowMs: number): Verified | null {
    const [header = '', payload = '', signature = '', more] = token.split('.');
    // Only the configured algorithm: the token must not choose how it is verified.
    if (more !== undefined || parse<{ alg?: unknown }>(header)?.alg !== this.#options.signMethod) return null;
    if (!this.#options.key.verify(`${header}.${payload}`, Buffer.from(signature, 'base64url'))) return null;
    const { username, revision, exp, nbf } = parse<Claims>(payload) ?? {};
    if (typeof username !== 'string' || typeof revision !== 'number') return null;
    if (exp !== undefined && typeof exp !== 'number') return null;
    if (nbf !== undefined && !(typeof nbf === 'number' && nbf * 1_000 <= nowMs)) return null;
    return { identity: { user: username, revision }, endMs: exp === undefined ? Infinity : exp * 1_000 };
  }
}

function parse<T extends object>(part: string): T | null {
  try {
    const value: unknown = JSON.parse(Buffer.from(part, 'base64url').toString());
    return typeof value === 'object' ? (value as T | null) : null;
  } catch {
    return null;
  }
}
