/** The history: all changes that are not compacted, deletions included, by their positions. */
import { KeyVersion } from './key-version.ts';
import type { RecordWrite } from './records.ts';
import type { VersionNumbers, VersionTable } from './version-table.ts';

export class Changes {
  readonly #versions: VersionTable;

  constructor(versions: VersionTable) {
    this.#versions = versions;
  }

  get start(): number {
    return this.#versions.history.start;
  }

  get end(): number {
    return this.#versions.history.end;
  }

  at(position: number): KeyVersion {
    return new KeyVersion(this.#versions, this.#versions.history.rowAt(position));
  }

  revisionAt(position: number): number {
    return this.#versions.history.revisionAt(position);
  }

  /** The position of the first change at or after a revision. */
  position(revision: number): number {
    return this.#versions.history.position(revision);
  }

  /**
   * Frees what a compaction at this change makes unreachable: the version before it, and the change itself if
   * it is a deletion. All earlier changes must have been compacted.
   */
  compact(position: number): void {
    const versions = this.#versions;
    const row = versions.history.rowAt(position);
    for (let before; (before = versions.rows.previous.get(row)) !== 0;) versions.unlink(before);
    if (versions.isDeletion(row)) versions.unlink(row);
  }

  /** Takes back the newest change. */
  dropLast(): void {
    const row = this.#versions.history.rowAt(this.end - 1);
    this.#versions.unlink(row);
    this.#versions.replaceInHistory(row, 0);
  }

  /** Removes the changes before a position. */
  trim(position: number): void {
    this.#versions.trimHistory(position);
  }

  /** Appends a deletion that has been compacted, from an old snapshot. A watch may still begin with it. */
  restoreCompacted(write: RecordWrite, numbers: VersionNumbers): void {
    this.#versions.addToHistory(this.#versions.add(write.id, numbers));
  }
}
