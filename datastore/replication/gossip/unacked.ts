import { limits } from '../../base/limits.ts';

interface UnackedSpan {
  clock: number;
  /** When the first frame of the span was written; monotonic. */
  atMs: number;
  /** Sums over everything up to the end of this span. */
  records: number;
  bytes: number;
}

/**
 * The frames of this replica that not every peer has acknowledged, with their age. Replication lag and
 * unacknowledged bytes are computed from them. The number of spans is bounded: when there are too many,
 * neighbours are merged. The older age is kept, so that the lag is never understated.
 */
export class Unacked {
  #spans: UnackedSpan[] = [];
  #records = 0;
  #bytes = 0;
  /** The last span that was removed. */
  #forgotten: UnackedSpan = { clock: 0, atMs: 0, records: 0, bytes: 0 };

  /** A new log begins. Frames of the previous log no longer count: anti-entropy sends them. */
  begin(): void {
    this.#spans = [];
    this.#forgotten = { clock: 0, atMs: 0, records: this.#records, bytes: this.#bytes };
  }

  /** A frame was written; the clock of this replica's log is now `clock`. */
  add(clock: number, records: number, bytes: number, nowMs: number): void {
    this.#records += records;
    this.#bytes += bytes;
    this.#spans.push({ clock, atMs: nowMs, records: this.#records, bytes: this.#bytes });
    if (this.#spans.length > limits.unacked_entries) this.#thin();
  }

  /** What a peer lacks that holds this replica's log up to `clock`. */
  beyond(clock: number, nowMs: number): { records: number; bytes: number; ageMs: number } {
    const index = this.#firstAfter(clock);
    const first = this.#spans[index];
    if (first === undefined) return { records: 0, bytes: 0, ageMs: 0 };
    const before = this.#spans[index - 1] ?? this.#forgotten;
    return {
      records: this.#records - before.records,
      bytes: this.#bytes - before.bytes,
      ageMs: nowMs - first.atMs,
    };
  }

  /** The oldest span that is not complete at a peer that holds this replica's log up to `clock`. */
  oldest(clock: number): { readonly clock: number; readonly atMs: number } | null {
    return this.#spans[this.#firstAfter(clock)] ?? null;
  }

  /** Whether frames after `clock` have been forgotten. */
  hasForgotten(clock: number): boolean {
    return clock < this.#forgotten.clock;
  }

  /** Every peer holds this replica's log up to `clock`. */
  forget(clock: number): void {
    const index = this.#firstAfter(clock);
    if (index === 0) return;
    this.#forgotten = this.#spans[index - 1] as UnackedSpan;
    this.#spans.splice(0, index);
  }

  #firstAfter(clock: number): number {
    let low = 0;
    let high = this.#spans.length;
    while (low < high) {
      const mid = (low + high) >> 1;
      if ((this.#spans[mid] as UnackedSpan).clock > clock) high = mid;
      else low = mid + 1;
    }
    return low;
  }

  #thin(): void {
    const thinned: UnackedSpan[] = [];
    for (let i = 0; i < this.#spans.length; i += 2) {
      const a = this.#spans[i] as UnackedSpan;
      const b = this.#spans[i + 1];
      thinned.push(b === undefined ? a : { ...b, atMs: a.atMs });
    }
    this.#spans = thinned;
  }
}
