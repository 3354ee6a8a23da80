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
  readonly kvs: readonly KeyValue[];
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
  #isMeasuring = false;

  constructor(slices: TimeSlices, state: KeyspaceState) {
    this.#slices = slices;
    this.#state = state;
  }

  /** @returns a function to call when the result is no longer needed */
  add(kvs: readonly KeyValue[], onHeld: OnHeld): () => void {
    const result = { kvs, onHeld, bytes: 0 };
    this.#results.add(result);
    return () => {
      if (this.#results.delete(result) && result.bytes > 0) onHeld(-result.bytes);
    };
  }

  /** The compacted revision has advanced. */
  compacted(): void {
    if (this.#isMeasuring || this.#results.size === 0) return;
    this.#isMeasuring = true;
    const steps = this.#measureAll();
    this.#slices.add(() => steps.next().done !== true);
  }

  *#measureAll(): Generator<undefined, void> {
    for (let measured = -1; measured < this.#state.compactedRevision;) {
      measured = this.#state.compactedRevision;
      // Otherwise a steady flow of new results would delay the next round for ever.
      let left = this.#results.size;
      for (const result of this.#results) {
        if (left-- === 0) break;
        yield* this.#measure(result);
      }
    }
    this.#isMeasuring = false;
  }

  *#measure(result: HeldResult): Generator<undefined, void> {
    const { kvs } = result;
    // A version keeps its whole record, which it may share with others.
    const records = new Set<LogRecord>();
    let bytes = 0;
    for (let at = 0; at < kvs.length && this.#results.has(result);) {
      for (let stop = Math.min(kvs.length, at + limits.step_keys); at < stop; at++) {
        const kv = kvs[at]!;
        if (isLongKey(kv.key)) stop = at + 1;
        if (!this.#isCompacted(kv)) continue;
        bytes += versionBytes(kv.key.length, 0);
        if (!(kv instanceof KeyVersion) || records.has(kv.record)) continue;
        // The store keeps this record for other keys. Once it no longer does, the next compaction counts it.
        if (kv.record.currentWrites > 0) {
          bytes += kv.valueLength;
          continue;
        }
        if (records.size === RECORDS_MAX) records.clear();
        records.add(kv.record);
        bytes += kv.record.bytes.length;
      }
      if (bytes > result.bytes) {
        const more = bytes - result.bytes;
        result.bytes = bytes;
        result.onHeld(more);
      }
      yield;
    }
  }

  #isCompacted({ key, modRevision }: KeyValue): boolean {
    const { keys, compactedRevision } = this.#state;
    if (modRevision >= compactedRevision) return false;
    return keys.get(key)?.at(compactedRevision)?.modRevision !== modRevision;
  }
}
