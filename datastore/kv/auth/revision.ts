import { AUTH_PREFIX } from '../keyspace/system.ts';
import { Space, type Write } from '../../replication/types.ts';
import type { FactSpace } from './types.ts';
import type { Freezable } from './whole-batches.ts';

const PREFIX = `${AUTH_PREFIX}revision/`;

/**
 * The auth revision: 1 plus the number of changes of users and roles. Each replica counts its own changes in
 * the system key `auth/revision/<slot>`. With a single replica it is the same number as in etcd.
 */
export class AuthRevision implements Freezable {
  readonly #counts = new Map<string, number>();
  #value = 1;
  #frozen: number | null = null;

  constructor(space: FactSpace) {
    for (const [key, value] of space.entries()) this.#learn(key, value);
    space.onChange((key, value) => this.#learn(key, value));
  }

  get value(): number {
    return this.#frozen ?? this.#value;
  }

  freeze(): void {
    this.#frozen = this.#value;
  }

  thaw(): void {
    this.#frozen = null;
  }

  /** The write that counts a change made by the replica in this slot. */
  next(slot: number): Write {
    const key = `${PREFIX}${slot}`;
    const value = Buffer.from(String((this.#counts.get(key) ?? 0) + 1));
    return { space: Space.system, key, value: new Uint8Array(value), lease: 0n };
  }

  #learn(key: string, value: Uint8Array | null): void {
    if (!key.startsWith(PREFIX)) return;
    const count = Number(Buffer.from(value ?? []).toString());
    if (!Number.isSafeInteger(count) || count < 0) return;
    this.#value += count - (this.#counts.get(key) ?? 0);
    this.#counts.set(key, count);
  }
}
