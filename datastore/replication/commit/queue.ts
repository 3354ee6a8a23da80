/** Everything that has been applied and waits for the next group commit, in order. */
import { limits } from '../../base/limits.ts';
import type { Collector, Rewrite } from '../gc/collector.ts';
import { encodeEntry, type EncodedEntry } from './journal-entry.ts';
import { LargeTransaction, type AppliedRecord } from './large-transaction.ts';
import type { LogAdoption } from '../gc/log-adoption.ts';
import type { LogDoc } from '../log/log-doc.ts';
import type { LogUpdate } from '../log/log-update.ts';
import type { Move } from '../log/logs.ts';
import type { OwnUpdates, WithheldWrites } from './outbox.ts';
import { reportRelocations } from '../log/relocations.ts';
import { compareStamps, type LogRecord, type RecordSink } from '../types.ts';

/** A larger update is split, because an update must fit into a frame. */
const UPDATE_BYTES = limits.frame_bytes / 4;

/** The content of one group commit. */
export interface PreparedEntries {
  /** The journal entries. */
  readonly entries: readonly EncodedEntry[];
  readonly ownUpdates: OwnUpdates;
  /** True if garbage was collected. */
  readonly collected: boolean;
}

/** The next group commit, as far as it is in this replica's log. */
interface Group {
  readonly entries: EncodedEntry[];
  readonly ownUpdates: OwnUpdates;
  readonly large: LargeTransaction[];
  /** The size of all its other transactions. */
  readonly added: { writes: number; bytes: number };
}

const emptyGroup = (): Group => ({
  entries: [],
  ownUpdates: { updates: [], records: [], withheld: null },
  large: [],
  added: { writes: 0, bytes: 0 },
});

function addUpdate({ entries, ownUpdates }: Group, update: LogUpdate, run: readonly AppliedRecord[]): void {
  ownUpdates.updates.push(update);
  ownUpdates.records.push(run.length);
  entries.push(encodeEntry({ kind: 'commit', updates: [update], revisions: run.map((w) => w.revision) }));
}

export class CommitQueue {
  readonly #sink: RecordSink;
  readonly #collector: Collector;
  readonly #adoption: LogAdoption;
  /** Records of this replica, and other journal entries in encoded form. */
  readonly #items: (AppliedRecord | LargeTransaction | EncodedEntry)[] = [];
  #group = emptyGroup();
  #records = 0;
  /**
   * What has been written since garbage could last be collected. Unlike `Group.added` it can span any number
   * of group commits, so only `collectWith`, which works in steps, may collect in proportion to it.
   */
  #uncollected = { writes: 0, bytes: 0 };

  constructor(sink: RecordSink, collector: Collector, adoption: LogAdoption) {
    this.#sink = sink;
    this.#collector = collector;
    this.#adoption = adoption;
  }

  /** Number of records in the queue, without those of large transactions. */
  get records(): number {
    return this.#records;
  }

  addRecord(record: AppliedRecord): void {
    this.#items.push(record);
    this.#records++;
    const { writeCount, length } = record.record;
    this.#group.added.writes += writeCount;
    this.#group.added.bytes += length;
    this.#uncollected.writes += writeCount;
    this.#uncollected.bytes += length;
  }

  /** All its records must be in this replica's log. */
  addLargeTransaction(transaction: LargeTransaction): void {
    this.#items.push(transaction);
  }

  addEntry(entry: EncodedEntry): void {
    this.#items.push(entry);
  }

  /** Writes the records that wait to this replica's log, so that a large transaction can follow them. */
  writeWaiting(own: LogDoc): void {
    this.#writeRun(own, this.#writeUpToLastRun(own));
  }

  /**
   * Collects garbage in steps, as a part of a large transaction whose records are all in the log. Group
   * commits cannot keep up with such transactions: they collect nothing while the next one is partly applied.
   */
  *collectWith(transaction: LargeTransaction, own: LogDoc): Generator<void, void> {
    const writes = this.#uncollected.writes + transaction.puts;
    const bytes = this.#uncollected.bytes + transaction.bytes;
    this.#uncollected = { writes: 0, bytes: 0 };
    // Its deletions are not counted: the puts of their keys were, and other writes wait meanwhile.
    const forBytes = Math.min(writes, bytes / limits.segment_bytes);
    const steps = Math.ceil(Math.max(writes / limits.record_writes, forBytes));
    for (let step = 0; step < steps; step++) {
      const rewrite = this.#collector.nextRewrite(own, { writes: writes / steps, bytes: bytes / steps });
      if (rewrite !== null) transaction.addRewrite(this.#writeToDoc(own, [], rewrite, []));
      yield;
    }
  }

  /**
   * Empties the queue. Consecutive records become one transaction of the log's document and one journal
   * entry. Garbage collection and log adoption go into the last transaction, after all records that supersede
   * the garbage.
   * @param collect whether garbage may be collected and logs adopted now
   * @returns null if there is nothing to write
   */
  drain(own: LogDoc | null, collect = true): PreparedEntries | null {
    const run = this.#writeUpToLastRun(own);
    const group = this.#group;
    const { entries, ownUpdates, large, added } = group;
    this.#group = emptyGroup();
    this.#records = 0;
    if (collect) this.#uncollected = { writes: 0, bytes: 0 };
    const rewrite = own === null || !collect ? null : this.#collector.nextRewrite(own, added);
    const adopted = own === null || !collect ? [] : this.#adoption.nextCopies(own);
    if (run.length > 0 || rewrite !== null || adopted.length > 0)
      addUpdate(group, this.#writeToDoc(own!, run, rewrite, adopted), run);
    if (entries.length === 0) return null;
    // Frames of the same group commit would not fit to what the peers hold.
    if (large.length > 0) ownUpdates.withheld = withhold(ownUpdates, large, own!.clock);
    return { entries, ownUpdates, collected: rewrite !== null };
  }

  /** Moves the items to the group. @returns the records at the end, which are not written yet */
  #writeUpToLastRun(own: LogDoc | null): AppliedRecord[] {
    const { entries, large } = this.#group;
    const run: AppliedRecord[] = [];
    let runBytes = 0;
    for (const item of this.#items.splice(0)) {
      if ('record' in item) {
        run.push(item);
        runBytes += item.record.length;
        if (runBytes <= UPDATE_BYTES) continue;
      }
      this.#writeRun(own!, run.splice(0));
      runBytes = 0;
      if (item instanceof LargeTransaction) {
        entries.push(...item.entries);
        if (item.bytes > 0) large.push(item);
      } else if ('updates' in item) entries.push(item);
    }
    return run;
  }

  #writeRun(own: LogDoc, run: readonly AppliedRecord[]): void {
    if (run.length > 0) addUpdate(this.#group, this.#writeToDoc(own, run, null, []), run);
  }

  /**
   * Writes one transaction to this replica's log: new records, records that are moved or dropped by the
   * garbage collection, and copies of records from the logs of removed members.
   */
  #writeToDoc(
    own: LogDoc,
    run: readonly AppliedRecord[],
    rewrite: Rewrite | null,
    adopted: readonly Move[],
  ): LogUpdate {
    const records = run.map((w) => w.record);
    const moved: Move[] = [];
    const removed: LogRecord[] = [];
    for (const { from, to } of rewrite?.records ?? []) {
      if (to === null) removed.push(from);
      else moved.push([from, to]);
    }
    // In the order in which a replay finds them.
    const copied = adopted.map(([, to]) => to).sort(compareStamps);
    const all =
      moved.length + copied.length === 0 ? records : [...moved.map(([, to]) => to), ...copied, ...records];
    const update = own.write(all, rewrite?.prefixes ?? [], records.at(-1)?.lamport ?? 0);
    reportRelocations(this.#sink, { copied, moved, removed });
    return update;
  }
}

/** @param clock the clock of this replica's log after the group commit */
function withhold(
  { updates, records }: OwnUpdates,
  large: readonly LargeTransaction[],
  clock: number,
): WithheldWrites {
  return {
    clock,
    records: records.reduce((sum, count) => sum + count, large.length),
    bytes:
      updates.reduce((sum, { update }) => sum + update.length, 0) +
      large.reduce((sum, { bytes }) => sum + bytes, 0),
  };
}
