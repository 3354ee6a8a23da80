/** The keys of one space that have a version, or of which a log stores a write. */
import { KeyEntry } from './key-entry.ts';
import type { KeyTable } from './key-table.ts';
import type { RecordWrite } from './records.ts';
import type { Key } from './types.ts';
import type { VersionTable } from './version-table.ts';

export class Keys {
  readonly #table: KeyTable;
  readonly #versions: VersionTable;

  constructor(table: KeyTable, versions: VersionTable) {
    this.#table = table;
    this.#versions = versions;
  }

  get size(): number {
    return this.#table.known;
  }

  get(key: Key): KeyEntry | undefined {
    const entry = this.getEvenIfEmpty(key);
    return entry?.isKnown === true ? entry : undefined;
  }

  /** undefined only if no record has a write of the key. */
  getEvenIfEmpty(key: Key): KeyEntry | undefined {
    const row = this.#table.find(key);
    return row === 0 ? undefined : this.byId(row, key);
  }

  /** The entry of a write's key, even if it has nothing yet. The write must be in this space. */
  of(write: RecordWrite): KeyEntry {
    return this.byId(write.keyId, write.knownKey);
  }

  byId(id: number, key: Key | null = null): KeyEntry {
    return new KeyEntry(this.#table, this.#versions, id, key);
  }

  /**
   * Visits the keys from `start` up to but not including `end` (undefined: to the last), ascending, until
   * `visit` returns true. No key may be added meanwhile. Some entries may be empty, such as those of pinned
   * versions.
   */
  walk(start: Key, end: Key | undefined, visit: (entry: KeyEntry) => boolean | void): void {
    this.#table.order.walk(start, end, (row) => visit(this.byId(row)));
  }

  /** The number of keys that exist in the applied state, in a range as for `walk`. */
  count(start: Key, end: Key | undefined): number {
    return this.#table.order.count(start, end);
  }

  /** All entries, ascending. The keys may change between two of them. */
  *values(): IterableIterator<KeyEntry> {
    for (let entry = this.#from(''); entry !== null;) {
      const next = `${entry.key}\0`;
      yield entry;
      entry = this.#from(next);
      // Or a wrong checkpoint would keep the start in this loop for ever.
      if (entry !== null && entry.key < next) throw new Error('the keys are not in order');
    }
  }

  #from(start: Key): KeyEntry | null {
    let found = 0;
    this.#table.order.walk(start, undefined, (row) => this.#table.isKnown(row) && (found = row) > 0);
    return found === 0 ? null : this.byId(found);
  }
}
