/**
 * A replica that is cut off drops a key that it has created and deleted, as if it had never been written
 * (protocol rule 8). The model does the same, but only with writes that the replica has not sent. So a
 * deletion that is dropped although its put has been sent leaves a key in the model that the replica lacks.
 */
import type { Stamp } from '../../../replication/types.ts';
import type { KnownRecord, KnownVersion, KnownWrite } from './registry.ts';

export class Withdrawals {
  readonly #received = new WeakSet<KnownRecord>();
  /** Records that a process has found on its disk: after a crash, or because the disk is a copy. */
  readonly #loaded = new WeakSet<KnownRecord>();
  /** For each withdrawn write, all writes of its key from the creation to the deletion that was dropped. */
  readonly #lives = new WeakMap<KnownWrite, readonly KnownVersion[]>();
  readonly #all: (readonly KnownVersion[])[] = [];

  /** Whether a copy of a disk has sent a write that was withdrawn. */
  get wasPassedOn(): boolean {
    return this.#all.some(
      (life) => this.#wasLoaded(life) && life.some(({ record }) => this.#received.has(record)),
    );
  }

  received(record: KnownRecord): void {
    this.#received.add(record);
  }

  loaded(record: KnownRecord): void {
    this.#loaded.add(record);
  }

  /** The author of `created` has dropped the last write of the key, which was not stable. */
  add(versions: readonly KnownVersion[], created: Stamp): void {
    const life = versions.filter(
      ({ record }) => record.log === created.log && record.lamport >= created.lamport,
    );
    this.#all.push(life);
    // A copy of the disk may have sent them.
    const wasCopied = this.#wasLoaded(life);
    for (const { record, write } of life)
      if (wasCopied || !this.#received.has(record)) this.#lives.set(write, life);
  }

  has(write: KnownWrite): boolean {
    return this.#lives.has(write);
  }

  /** The sets of writes from which a replica may have computed a key: one, unless a disk still had some. */
  outcomes(versions: readonly KnownVersion[]): (readonly KnownVersion[])[] {
    const without = versions.filter(({ write }) => !this.has(write));
    const withLoaded = versions.filter(
      ({ write }) => !this.has(write) || this.#wasLoaded(this.#lives.get(write)!),
    );
    return withLoaded.length > without.length ? [withLoaded, without] : [without];
  }

  #wasLoaded(life: readonly KnownVersion[]): boolean {
    return life.some(({ record }) => this.#loaded.has(record));
  }
}
