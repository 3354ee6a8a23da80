/**
 * The result of a request refers to versions, and its client may take any length of time to read it. That
 * costs nothing while the keyspace has the same versions. After a compaction has freed them, the result alone
 * keeps them in memory, outside of the quota. So results are measured after each compaction.
 */
import { limits } from '../base/limits.ts';
import type { TimeSlices } from '../host/time-slices.ts';
import type { LogRecord } from '../replica/types.ts';
import { isLongKey } from './key-map.ts';
import type { KeyspaceState } from './state.ts';
import type { KeyValue } from './types.ts';
import { KeyVersion, versionBytes } from './version.ts';

/** Told of memory that a result keeps by itself; negative: it no longer does. */
export type OnHeld = (bytes: number) => void;

interface HeldResult {
  kvs: Iterable<KeyValue>;
  readonly onHeld: OnHeld;
  /** What `onHeld` has been told. */
  bytes: number;
}

/** A larger set would take long to grow. Beyond that, a record may count several times. */
const RECORDS_MAX = 16_384;

export class HeldResults {
  readonly #slices: TimeSlices;
  readonly #state: KeyspaceState;
  readonly #results = new Set<HeldResult>();
  /** Records that were not counted in full because the store still used them. They count once dropped. */
  readonly #shared = new WeakSet<LogRecord>();
  /** Results that must be measured, in this order; */
  readonly #due = new Set<HeldResult>();
  /** … and whether all must be measured after them. */
  #areAllDue = false;
  #isMeasuring = false;

  constructor(slices: TimeSlices, state: KeyspaceState) {
    this.#slices = slices;
    this.#state = state;
  }

  /**
   * @param revision at which the result was read. If compaction has reached it, the result is measured now
   * @returns a function to call when the result is no longer needed
   */
  add(kvs: Iterable<KeyValue>, onHeld: OnHeld, revision: number): () => void {
    const result: HeldResult = { kvs, onHeld, bytes: 0 };
    this.#results.add(result);
    if (this.#state.compactedRevision >= revision) {
      this.#due.add(result);
      this.#start();
    }
    return () => {
      // The caller may keep this function for longer.
      result.kvs = [];
      this.#due.delete(result);
      if (this.#results.delete(result) && result.bytes > 0) onHeld(-result.bytes);
    };
  }

  /** The compacted revision has advanced. */
  compacted(): void {
    if (this.#results.size === 0) return;
    this.#areAllDue = true;
    this.#start();
  }

  /** The log has dropped the record, or has replaced it with a copy of some of its writes. */
  dropped(record: LogRecord): void {
    if (this.#shared.delete(record)) this.compacted();
  }

  #start(): void {
    if (this.#isMeasuring) return;
    this.#isMeasuring = true;
    const steps = this.#measureDue();
    this.#slices.add(() => steps.next().done !== true);
  }

  *#measureDue(): Generator<undefined, void> {
    while (this.#areAllDue || this.#due.size > 0) {
      // In rounds, or a steady flow of new results would delay the others for ever.
      const round = this.#areAllDue ? this.#results : this.#due;
      this.#areAllDue = false;
      let left = round.size;
      for (const result of round) {
        if (left-- === 0) break;
        this.#due.delete(result);
        yield* this.#measure(result);
      }
    }
    this.#isMeasuring = false;
  }

  *#measure(result: HeldResult): Generator<undefined, void> {
    // A version keeps its whole record, which it may share with others.
    const records = new Set<LogRecord>();
    let bytes = 0;
    const report = (): void => {
      const more = bytes - result.bytes;
      if (more <= 0) return;
      result.bytes = bytes;
      result.onHeld(more);
    };
    let keys = 0;
    for (const kv of result.kvs) {
      if (this.#isCompacted(kv)) bytes += versionBytes(kv.key.length, 0) + this.#recordBytes(kv, records);
      if (++keys % limits.step_keys !== 0 && !isLongKey(kv.key)) continue;
      report();
      yield;
      if (!this.#results.has(result)) return;
    }
    report();
    yield;
  }

  /** What a compacted version keeps in memory: its value if the store still uses the record, else all. */
  #recordBytes(kv: KeyValue, counted: Set<LogRecord>): number {
    if (!(kv instanceof KeyVersion) || counted.has(kv.record)) return 0;
    if (kv.record.currentWrites > 0) {
      this.#shared.add(kv.record);
      return kv.valueLength;
    }
    if (counted.size === RECORDS_MAX) counted.clear();
    counted.add(kv.record);
    return kv.record.bytes.length;
  }

  #isCompacted({ key, modRevision }: KeyValue): boolean {
    const { keys, compactedRevision } = this.#state;
    if (modRevision >= compactedRevision) return false;
    return keys.get(key)?.at(compactedRevision)?.modRevision !== modRevision;
  }
}
