/** Everything that has been applied and waits for the next group commit, in order. */
import { limits } from '../../base/limits.ts';
import type { Collector, Rewrite } from '../gc/collector.ts';
import { encodeEntry } from './journal-entry.ts';
import { LargeTransaction } from './large-transaction.ts';
import type { AppliedRecord } from './large-transaction.ts';
import type { LogAdoption } from '../gc/log-adoption.ts';
import type { LogDoc } from '../log/log-doc.ts';
import type { LogUpdate } from '../log/log-update.ts';
import type { Move } from '../log/logs.ts';
import type { OwnUpdates, WithheldWrites } from './outbox.ts';
import type { StoredRecord } from '../log/record.ts';
import { reportRelocations } from '../log/relocations.ts';
import { compareStamps } from '../types.ts';
import type { RecordSink } from '../types.ts';

/** A larger update is split, because an update must fit into a frame. */
const UPDATE_BYTES = limits.frame_bytes / 4;
/** The collector looks at four writes for each new one, and a request has at most about 8,000 puts. */
const COLLECTED_FOR_PUTS = 2_048;

/** The content of one group commit. */
export interface PreparedEntries {
  /** The journal entries. */
  readonly entries: readonly Uint8Array[];
  readonly ownUpdates: OwnUpdates;
  /** True if garbage was collected. */
  readonly collected: boolean;
  /**
   * Completes this replica's log, which may lack an update that is already among `entries`. Must be called
   * once, before anything else is done with the document.
   */
  readonly completeDoc: () => void;
}

const doNothing = (): void => {};

export class CommitQueue {
  readonly #sink: RecordSink;
  readonly #collector: Collector;
  readonly #adoption: LogAdoption;
  /** Records of this replica, and other journal entries in encoded form. */
  #items: (AppliedRecord | LargeTransaction | Uint8Array)[] = [];
  #records = 0;

  constructor(sink: RecordSink, collector: Collector, adoption: LogAdoption) {
    this.#sink = sink;
    this.#collector = collector;
    this.#adoption = adoption;
  }

  /** Number of records in the queue that are not in this replica's log yet. */
  get records(): number {
    return this.#records;
  }

  addRecord(record: AppliedRecord): void {
    this.#items.push(record);
    this.#records++;
  }

  addLargeTransaction(transaction: LargeTransaction): void {
    this.#items.push(transaction);
    this.#records += transaction.unwritten;
  }

  addEntry(bytes: Uint8Array): void {
    this.#items.push(bytes);
  }

  /**
   * Empties the queue. Consecutive records become one transaction of the log's document and one journal
   * entry. Garbage collection and log adoption go into the last transaction, after all records that supersede
   * the garbage.
   * @param collect whether garbage may be collected and logs adopted now
   * @returns null if there is nothing to write
   */
  drain(own: LogDoc | null, collect = true): PreparedEntries | null {
    const items = this.#items;
    this.#items = [];
    this.#records = 0;
    const entries: Uint8Array[] = [];
    const ownUpdates: OwnUpdates = { updates: [], records: [], withheld: null };
    const large: LargeTransaction[] = [];
    let run: AppliedRecord[] = [];
    let runBytes = 0;
    const addUpdate = (update: LogUpdate): void => {
      ownUpdates.updates.push(update);
      ownUpdates.records.push(run.length);
      entries.push(encodeEntry({ kind: 'commit', updates: [update], revisions: run.map((w) => w.revision) }));
      run = [];
      runBytes = 0;
    };
    for (const item of items) {
      if (item instanceof Uint8Array) {
        if (run.length > 0) addUpdate(this.#writeToDoc(own!, run, null, []));
        entries.push(item);
        continue;
      }
      if (item instanceof LargeTransaction) {
        if (run.length > 0) addUpdate(this.#writeToDoc(own!, run, null, []));
        while (item.unwritten > 0) item.writeNext(own!);
        entries.push(...item.entries);
        if (item.records > 0) large.push(item);
        continue;
      }
      run.push(item);
      runBytes += item.record.bytes.length;
      if (runBytes > UPDATE_BYTES) addUpdate(this.#writeToDoc(own!, run, null, []));
    }
    // Otherwise large transactions that follow each other without a pause would outrun the collection.
    const writes = large.reduce((sum, { puts }) => sum + Math.min(puts, COLLECTED_FOR_PUTS), writesIn(run));
    const bytes = large.reduce((sum, transaction) => sum + transaction.bytes, runBytes);
    const rewrite = own === null || !collect ? null : this.#collector.nextRewrite(own, { writes, bytes });
    const adopted = own === null || !collect ? [] : this.#adoption.nextCopies(own);
    const hasMaintenance = rewrite !== null || adopted.length > 0;
    const prepared = hasMaintenance
      ? null
      : own?.prepareAppend(
          run.map((w) => w.record),
          run.at(-1)?.record.lamport ?? 0,
        );
    if (prepared != null) addUpdate(prepared.update);
    else if (run.length > 0 || hasMaintenance) addUpdate(this.#writeToDoc(own!, run, rewrite, adopted));
    if (entries.length === 0) return null;
    // Frames of the same group commit would not fit to what the peers hold.
    if (large.length > 0)
      ownUpdates.withheld = withhold(ownUpdates, large, prepared?.update.toClock ?? own!.clock);
    return {
      entries,
      ownUpdates,
      collected: rewrite !== null,
      completeDoc: prepared?.applyToDoc ?? doNothing,
    };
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
    const removed: StoredRecord[] = [];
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

function writesIn(records: readonly AppliedRecord[]): number {
  let count = 0;
  for (const { record } of records) count += record.writes.length;
  return count;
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
