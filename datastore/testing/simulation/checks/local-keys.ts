/** A machine keeps its local keys as long as it keeps its disk, even if its data directory is quarantined. */
import type { Store } from '../../../store/store.ts';
import { textOf } from './history.ts';
import { check } from './violation.ts';

/** The keys that clients write if `--local-keys` is set. */
export const LOCAL_KEYS = ['j0', 'j1'];

export class LocalKeysCheck {
  /** null: the key does not exist. */
  readonly #values = new Map<string, Buffer | null>();

  /** Notes what a process leaves behind, except for writes in progress and keys that may expire. */
  processEnds({ keyspace }: Store): void {
    this.clear();
    for (const key of LOCAL_KEYS) {
      const latest = keyspace.state.keys.get(key)?.latest ?? null;
      if (latest !== null && (latest.modRevision > keyspace.visibleRevision || latest.lease !== 0n)) continue;
      this.#values.set(key, latest === null || latest.deleted ? null : Buffer.from(latest.value));
    }
  }

  /** To be called when a process begins to serve clients. */
  check(name: string, { keyspace }: Store): void {
    for (const [key, expected] of this.#values) {
      const value = keyspace.get(key)?.value ?? null;
      check(
        value === null ? expected === null : expected?.equals(value) === true,
        () => `${name} serves the local key ${key} = ${textOf(value)}, but it was ${textOf(expected)}`,
      );
    }
  }

  /** The disk is gone. */
  clear(): void {
    this.#values.clear();
  }
}
