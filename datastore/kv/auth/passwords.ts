/** Hashes and checks passwords. The hashes are etcd's: bcrypt. */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { Code, EtcdError } from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';
import type { PasswordHasher } from '../../host/bcrypt.ts';
import type { Random } from '../../host/host.ts';

/** bcrypt ignores the rest. The text is that of Go's library, which etcd passes on. */
const PASSWORD_BYTES = 72;
const errPasswordTooLong = (): EtcdError =>
  new EtcdError(Code.UNKNOWN, `bcrypt: password length exceeds ${PASSWORD_BYTES} bytes`);

const errCostTooHigh = (limit: number): EtcdError =>
  new EtcdError(
    Code.INVALID_ARGUMENT,
    `bcrypt cost of the hashed password is too high: at most ${limit} is allowed (see --bcrypt-cost)`,
  );

/** Two digits. bcryptjs does not insist on a `$` after them. */
const costOf = (hash: string): string | undefined => /^\$2\w?\$(\d\d)/.exec(hash)?.[1];

export const isTooLong = (password: string): boolean => Buffer.byteLength(password) > PASSWORD_BYTES;

export class Passwords {
  readonly #hasher: PasswordHasher;
  readonly #cost: number;
  readonly #costMax: number;
  readonly #key: Uint8Array;
  /**
   * Digests of correct passwords, by hash. Clients authenticate again and again with the same password, and
   * bcrypt takes a tenth of a second each time.
   */
  readonly #verified = new Map<string, Buffer>();

  /** @param cost --bcrypt-cost */
  constructor(hasher: PasswordHasher, cost: number, random: Random) {
    this.#hasher = hasher;
    this.#cost = cost;
    this.#costMax = Math.max(cost, limits.password_hash_cost);
    this.#key = random.bytes(32);
  }

  /** @throws EtcdError if the password is too long */
  async hash(password: string): Promise<string> {
    if (isTooLong(password)) throw errPasswordTooLong();
    const hash = await this.#hasher.hash(password, this.#cost);
    this.#remember(hash, password);
    return hash;
  }

  /** Such a hash is never checked, because all logins would wait for it: days with cost 31. */
  isTooCostly(hash: string | null): boolean {
    return Number(costOf(hash ?? '') ?? 0) > this.#costMax;
  }

  /** Returns a hash that a client has computed. @throws EtcdError if its cost is too high */
  accept(hash: string): string {
    if (this.isTooCostly(hash)) throw errCostTooHigh(this.#costMax);
    return hash;
  }

  /**
   * @param hash null: the user does not exist or has no password. The check takes as long as any other, so
   *   that clients cannot find out which users exist
   * @param usual the hash of another user. Those in a snapshot may have another cost than --bcrypt-cost
   */
  async verify(password: string, hash: string | null, usual: string | null): Promise<boolean> {
    if (isTooLong(password)) return false;
    if (hash === null || this.isTooCostly(hash)) {
      await this.#hasher.verify(password, this.#unknownHash(this.isTooCostly(usual) ? null : usual));
      return false;
    }
    const known = this.#verified.get(hash);
    if (known !== undefined && timingSafeEqual(known, this.#digest(password))) return true;
    if (!(await this.#hasher.verify(password, hash))) return false;
    this.#remember(hash, password);
    return true;
  }

  #remember(hash: string, password: string): void {
    if (this.#verified.size >= limits.verified_passwords) this.#verified.clear();
    this.#verified.set(hash, this.#digest(password));
  }

  #digest(password: string): Buffer {
    return createHmac('sha256', this.#key).update(password).digest();
  }

  /** A valid hash of no known password. */
  #unknownHash(usual: string | null): string {
    const cost = costOf(usual ?? '') ?? String(this.#cost).padStart(2, '0');
    return `$2b$${cost}$${'.'.repeat(53)}`;
  }
}
