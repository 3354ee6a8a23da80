/**
 * The applied part of a transaction that is divided among several records (large-commit.ts), on its way to
 * this replica's log and to the journal.
 */
import type { Storage } from '../../disk/tables/storage.ts';
import type { LogDoc } from '../log/log-doc.ts';
import type { LogUpdate } from '../log/log-update.ts';
import type { LogRecord, Write } from '../types.ts';
import { encodeEntry, type EncodedEntry } from './journal-entry.ts';

export interface AppliedRecord {
  readonly record: LogRecord;
  /** 0 if the record needed none. */
  readonly revision: number;
}

export class LargeTransaction {
  readonly #storage: Storage;
  /** Those that are not in the log yet. Not their views, which have two objects for each write. */
  readonly #records: { readonly id: number; readonly revision: number }[] = [];
  readonly #entries: EncodedEntry[] = [];
  readonly #localEntries: EncodedEntry[] = [];
  readonly #rewriteEntries: EncodedEntry[] = [];
  /** Size of the updates that the peers must fetch. */
  bytes = 0;
  /** Number of writes that are no deletions. */
  puts = 0;

  constructor(storage: Storage) {
    this.#storage = storage;
  }

  addRecord({ record, revision }: AppliedRecord): void {
    this.#records.push({ id: record.id, revision });
    for (const { valueLength } of record.writes) if (valueLength >= 0) this.puts++;
  }

  addLocalWrites(revision: number, writes: readonly Write[]): void {
    this.#localEntries.push(encodeEntry({ kind: 'local', revision, writes }));
  }

  /** Garbage that was collected after all writes. It becomes durable, and reaches the peers, with them. */
  addRewrite(update: LogUpdate): void {
    this.#rewriteEntries.push(encodeEntry({ kind: 'commit', updates: [update], revisions: [] }));
    this.bytes += update.update.length;
  }

  /** Number of records that are not in this replica's log yet. */
  get unwritten(): number {
    return this.#records.length;
  }

  /** Writes the next record to this replica's log, and encodes its journal entry. */
  writeNext(own: LogDoc): void {
    const { id, revision } = this.#records.shift()!;
    const record = this.#storage.record(id);
    const update = own.write([record], [], record.lamport);
    this.#entries.push(encodeEntry({ kind: 'commit', updates: [update], revisions: [revision] }));
    this.bytes += update.update.length;
  }

  /** The journal entries, once all records have been written. They must be appended together. */
  get entries(): readonly EncodedEntry[] {
    return [...this.#entries, ...this.#localEntries, ...this.#rewriteEntries];
  }
}
