import { limits } from '../../base/limits.ts';
import type { Key } from '../../replication/types.ts';
import type { KeyVersion } from '../../disk/tables/key-version.ts';
import type { KeyspaceState } from './state.ts';

/**
 * All keys at one revision, for a reader that may take very long. Unlike `Compactor.hold`, it does not delay
 * compactions, so a slow reader cannot fill the quota: it keeps only the versions that it needs, when the
 * keyspace frees them.
 */
export class KeyspaceView {
  readonly revision: number;
  /** The view has no more keys than this. The keyspace may have far fewer later. */
  readonly keysMax: number;
  readonly #state: KeyspaceState;
  readonly #check: () => void;
  /** Versions at the revision that are no longer in the keyspace, by the id of their key. */
  readonly #kept = new Map<number, { readonly version: KeyVersion; readonly unpin: () => void }>();

  /** Use `Compactor.openView`. */
  constructor(state: KeyspaceState) {
    this.#state = state;
    this.#check = state.guardRead();
    this.revision = state.visibleRevision;
    this.keysMax = state.keys.size;
  }

  /** Called before the version that a change has superseded is freed. */
  keepBeforeCompaction(change: KeyVersion): void {
    const version = change.modRevision > this.revision ? change.before : null;
    if (version !== null && version.modRevision <= this.revision)
      this.#kept.set(version.keyId, { version, unpin: version.pin() });
  }

  /** Visits the version of each key, ascending, in steps. */
  *scan(visit: (version: KeyVersion, keyId: number) => void): Generator<undefined, void> {
    for (let start: Key | undefined = ''; start !== undefined;) {
      start = this.#step(start, visit);
      yield;
    }
  }

  /** The version that a scan has visited, by the id of its key. */
  versionOf(keyId: number): KeyVersion {
    this.#check();
    return this.#kept.get(keyId)?.version ?? this.#state.keys.byId(keyId).at(this.revision)!;
  }

  /** Use `Compactor.closeView`. */
  close(): void {
    for (const { unpin } of this.#kept.values()) unpin();
    this.#kept.clear();
  }

  /** @returns where the next step starts */
  #step(start: Key, visit: (version: KeyVersion, keyId: number) => void): Key | undefined {
    this.#check();
    let next: Key | undefined;
    let left = limits.step_keys;
    this.#state.keys.walk(start, undefined, (entry) => {
      if (left-- === 0) next = entry.key;
      if (next !== undefined) return true;
      const version = this.#kept.get(entry.id)?.version ?? entry.at(this.revision);
      if (version !== null) visit(version, entry.id);
      return false;
    });
    return next;
  }
}
