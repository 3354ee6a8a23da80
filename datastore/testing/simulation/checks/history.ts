/**
 * The history of one replica as its clients have seen it: the revisions, what each changed, and the value of
 * each key at each of them. It outlives restarts. Every read, watch and restart is compared with it.
 */
import type { KeyChange, KeyRange, KeyValue } from '../../../kv/keyspace/types.ts';
import type { KeyVersion as StoredVersion } from '../../../disk/tables/key-version.ts';
import { check } from './violation.ts';

export interface SeenVersion {
  readonly revision: number;
  readonly createRevision: number;
  readonly version: number;
  /** null for a deletion. */
  readonly value: Buffer | null;
  readonly lease: bigint;
  /** The revision that the author's replica gave the write; 0 for a write of a local key. */
  readonly originRevision: number;
}

export interface SeenChange {
  readonly key: string;
  readonly after: SeenVersion;
  /** null if the key did not exist. */
  readonly before: SeenVersion | null;
}

export const inRange = (key: string, { start, end }: KeyRange): boolean =>
  end === undefined ? key === start : key >= start && (end === '\0' || key < end);

export class History {
  /** All changes, in the order of their revisions. */
  readonly changes: SeenChange[] = [];
  readonly #keys = new Map<string, SeenVersion[]>();
  readonly #name: string;
  /** The highest revision that a client can have read. */
  visible = 0;

  constructor(name: string) {
    this.#name = name;
  }

  /** Adds the changes that are about to become visible with `revision`. */
  show(changes: readonly KeyChange[], revision: number): void {
    check(
      revision > this.visible,
      () => `${this.#name}: revision ${revision} became visible after ${this.visible}`,
    );
    for (const change of changes) {
      check(
        change.revision > this.visible && change.revision <= revision,
        () =>
          `${this.#name}: the visible revision went from ${this.visible} to ${revision}, ` +
          `but a change has revision ${change.revision}`,
      );
      this.#append(change);
    }
    this.visible = revision;
  }

  /**
   * Compares the history after a restart. Everything that was visible must be unchanged. Writes that were in
   * progress may have been added.
   */
  checkRestart(changes: Iterable<KeyChange>, from: number, revision: number): void {
    check(
      revision >= this.visible,
      () => `${this.#name}: a restart set the revision back from ${this.visible} to ${revision}`,
    );
    let at = this.position(from);
    for (const change of changes) {
      const seen = this.changes[at];
      if (change.revision > this.visible) {
        check(
          seen === undefined,
          () => `${this.#name}: revision ${seen!.after.revision} is missing after a restart`,
        );
        this.#append(change);
      } else
        check(
          seen !== undefined && sameChange(seen, change),
          () =>
            `${this.#name}: a restart changed the history: expected ` +
            `${seen === undefined ? 'no further change' : describe(seen)}, found ${describeChange(change)}`,
        );
      at++;
    }
    check(
      at === this.changes.length,
      () => `${this.#name}: ${describe(this.changes[at]!)} is missing after a restart`,
    );
    this.visible = revision;
  }

  /** Empties the history, for a disk from which no client has read yet. */
  clear(): void {
    this.visible = 0;
    this.changes.length = 0;
    this.#keys.clear();
  }

  /** Starts the history of a disk with an unknown past from its state at the compacted revision. */
  begin(versions: Iterable<KeyValue>): void {
    this.clear();
    for (const kv of versions) this.#keys.set(kv.key, [seenOf(kv, kv.modRevision, false)]);
  }

  /** The version of a key at a revision; null if the key did not exist. */
  at(key: string, revision: number): SeenVersion | null {
    const versions = this.#keys.get(key);
    if (versions === undefined) return null;
    let found: SeenVersion | null = null;
    for (let i = versions.length - 1; i >= 0; i--) {
      if (versions[i]!.revision <= revision) {
        found = versions[i]!;
        break;
      }
    }
    return found === null || found.value === null ? null : found;
  }

  keysIn(range: KeyRange, revision: number): string[] {
    const keys: string[] = [];
    for (const key of this.#keys.keys())
      if (inRange(key, range) && this.at(key, revision) !== null) keys.push(key);
    return keys.sort();
  }

  /** The index of the first change at or after a revision. */
  position(revision: number): number {
    let low = 0;
    let high = this.changes.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.changes[middle]!.after.revision < revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** The changes of one revision. */
  changesOf(revision: number): SeenChange[] {
    const found: SeenChange[] = [];
    for (let i = this.position(revision); this.changes[i]?.after.revision === revision; i++)
      found.push(this.changes[i]!);
    return found;
  }

  #append(change: KeyChange): void {
    const { kv } = change;
    const versions = this.#keys.get(kv.key) ?? [];
    this.#keys.set(kv.key, versions);
    const last = versions.at(-1);
    const before = last === undefined || last.value === null ? null : last;
    const after = seenOf(kv, change.revision, change.type === 'delete');
    const at = (): string => `${this.#name}: revision ${change.revision}`;
    check(last === undefined || last.revision < change.revision, () => `${at()} changes ${kv.key} twice`);
    if (after.value === null) check(before !== null, () => `${at()} deletes ${kv.key}, which does not exist`);
    else if (before !== null) {
      check(
        kv.createRevision === before.createRevision && kv.version === before.version + 1,
        () =>
          `${at()} updates ${kv.key}: expected create revision ${before.createRevision} and version ` +
          `${before.version + 1}, found ${kv.createRevision} and ${kv.version}`,
      );
    } else
      check(
        kv.createRevision === change.revision,
        () => `${at()} creates ${kv.key}, but its create revision is ${kv.createRevision}`,
      );
    versions.push(after);
    this.changes.push({ key: kv.key, after, before });
  }
}

function seenOf(kv: KeyValue, revision: number, deleted: boolean): SeenVersion {
  return {
    revision,
    createRevision: kv.createRevision,
    version: kv.version,
    value: deleted ? null : Buffer.from(kv.value),
    lease: kv.lease,
    originRevision: (kv as StoredVersion).record?.originRevision ?? 0,
  };
}

export function sameChange(seen: SeenChange, change: KeyChange): boolean {
  const { after } = seen;
  const { kv } = change;
  return (
    seen.key === kv.key &&
    after.revision === change.revision &&
    (after.value === null) === (change.type === 'delete') &&
    (after.value === null ||
      (after.value.equals(kv.value) &&
        after.version === kv.version &&
        after.createRevision === kv.createRevision &&
        after.lease === kv.lease))
  );
}

/** Whether a version that a client has read is the one in the history. */
export function sameVersion(kv: KeyValue | null, seen: SeenVersion | null): boolean {
  if (kv === null || seen === null) return kv === null && seen === null;
  return (
    seen.value!.equals(kv.value) &&
    kv.modRevision === seen.revision &&
    kv.version === seen.version &&
    kv.createRevision === seen.createRevision &&
    kv.lease === seen.lease
  );
}

export const describe = ({ key, after }: SeenChange): string =>
  `${key}@${after.revision}=${textOf(after.value)}`;
export const describeChange = ({ kv, type, revision }: KeyChange): string =>
  `${kv.key}@${revision}=${textOf(type === 'delete' ? null : kv.value)}`;

/** A value for messages. */
export const textOf = (value: Uint8Array | null): string =>
  value === null ? '(deleted)' : Buffer.from(value).toString('latin1');
