import { limits } from '../base/limits.ts';
import type { Key } from '../replica/types.ts';
import { detachIfSmall } from './detached-versions.ts';
import type { KeyEntry } from './key-entry.ts';
import { KeyIndex } from './key-index.ts';
import type { Indexed } from './key-index.ts';
import type { KeyspaceState } from './state.ts';
import type { KeyVersion } from './version.ts';

interface KeptVersion extends Indexed {
  readonly version: KeyVersion;
}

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
  /** Versions at the revision that are no longer in the keyspace. */
  readonly #kept = new KeyIndex<KeptVersion>();

  /** Use `Compactor.openView`. */
  constructor(state: KeyspaceState) {
    this.#state = state;
    this.revision = state.visibleRevision;
    this.keysMax = state.keys.size;
  }

  /** Called before the entry is compacted at `target`. */
  keepBeforeCompaction(entry: KeyEntry, target: number): void {
    const version = target > this.revision ? entry.at(this.revision) : null;
    if (version === null || entry.at(target) === version) return;
    detachIfSmall(this.#state, version);
    this.#kept.add({ key: entry.key, counted: true, leaf: null, version });
  }

  /** Visits the version of each key, ascending, in steps. */
  *scan(visit: (version: KeyVersion) => void): Generator<undefined, void> {
    for (let start: Key | undefined = ''; start !== undefined;) {
      start = this.#step(start, visit);
      yield;
    }
  }

  /** Merges the next keys of the keyspace with those that were kept. @returns where the next step starts */
  #step(start: Key, visit: (version: KeyVersion) => void): Key | undefined {
    const kept: KeptVersion[] = [];
    this.#kept.walk(start, undefined, (item) => kept.push(item) > limits.step_keys);
    let end = kept[limits.step_keys]?.key;
    let next = 0;
    const visitKept = (before: Key | undefined): void => {
      for (; next < kept.length && (before === undefined || kept[next]!.key < before); next++)
        visit(kept[next]!.version);
    };
    let left = limits.step_keys;
    this.#state.index.walk(start, end, (entry) => {
      if (left-- === 0) {
        end = entry.key;
        return true;
      }
      visitKept(entry.key);
      const version = entry.at(this.revision);
      if (version !== null) visit(version);
      return false;
    });
    visitKept(end);
    return end;
  }
}
