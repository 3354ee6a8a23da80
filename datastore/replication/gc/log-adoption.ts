/**
 * Adopts the logs of removed members (protocol rule 12). Only the lowest member does this. Once all members
 * agree where a removed log ends, it copies the live records into its own log, with their original stamps.
 * When all members report that they hold the copies, the log can be retired (see `Retirements`).
 *
 * Progress is not stored. After a crash, or when another replica has become the lowest member, the removed
 * log is walked again, and records that already have a copy are skipped.
 */
import { limits } from '../../base/limits.ts';
import type { Collector } from './collector.ts';
import type { Report } from '../log/frame.ts';
import type { LogDoc } from '../log/log-doc.ts';
import type { Logs, Move } from '../log/logs.ts';
import type { Retirement } from '../log/retirements.ts';
import type { Segment } from '../log/segment.ts';
import type { LogId, LogRecord, RecordSink } from '../types.ts';
import type { Vector } from '../log/vector.ts';

/** Progress of one log that is being adopted. */
interface Adoption {
  /** Clock of the log when the walk began. If the log grows, the walk starts again. */
  readonly clock: number;
  readonly records: Iterator<LogRecord>;
  /** All live records have been copied. */
  walked: boolean;
  /** What this replica durably held once the copies were durable; null before that. */
  heldWithCopies: Vector | null;
}

function* liveRecords(segments: Iterable<Segment>): IterableIterator<LogRecord> {
  // By index, because the log may change between two records.
  for (const segment of segments)
    for (let at = 0; at < segment.length && segment.liveCost > 0; at++)
      if (segment.at(at).currentWrites > 0) yield segment.at(at);
}

export class LogAdoption {
  readonly #logs: Logs;
  readonly #sink: Pick<RecordSink, 'moved'>;
  readonly #collector: Pick<Collector, 'copy' | 'mustKeep'>;
  #configNumber = -1;
  readonly #adoptions = new Map<LogId, Adoption>();

  constructor(logs: Logs, sink: Pick<RecordSink, 'moved'>, collector: Pick<Collector, 'copy' | 'mustKeep'>) {
    this.#logs = logs;
    this.#sink = sink;
    this.#collector = collector;
  }

  /**
   * Starts or continues the adoption of removed logs. Called regularly while all members agree, in this
   * configuration, where these logs end.
   * @param reports the reports of all other members
   * @returns the logs that can be retired
   */
  review(removed: readonly LogId[], configNumber: number, reports: readonly Report[]): LogId[] {
    if (configNumber !== this.#configNumber) this.#adoptions.clear();
    this.#configNumber = configNumber;
    const ready: LogId[] = [];
    for (const log of removed) {
      if (this.#logs.retired.has(log)) {
        this.#adoptions.delete(log);
        continue;
      }
      const { heldWithCopies } = this.#adoptionOf(log);
      // Reports no longer list a log that has been retired since the copies were made.
      if (heldWithCopies !== null && reports.every(({ held }) => this.#logs.covers(heldWithCopies, held)))
        ready.push(log);
    }
    return ready.every((log) => this.#isFullyCopied(log)) ? ready : [];
  }

  /** This replica is not the lowest member, or the members do not agree. */
  reset(): void {
    this.#adoptions.clear();
  }

  /** True if records remain to be copied. */
  get hasWork(): boolean {
    return [...this.#adoptions.values()].some((adoption) => !adoption.walked);
  }

  /** The next records to copy into this replica's log, as pairs of original and copy. */
  nextCopies(own: LogDoc): Move[] {
    const copies: Move[] = [];
    let writes = 0;
    let bytes = 0;
    for (const adoption of this.#adoptions.values()) {
      while (!adoption.walked) {
        if (writes >= limits.adoption_writes || bytes >= limits.adoption_bytes) return copies;
        const next = adoption.records.next();
        if (next.done === true) {
          adoption.walked = true;
          break;
        }
        const record = next.value;
        const existing = own.copyOf(record);
        if (existing !== undefined) {
          this.#sink.moved(record, existing);
          continue;
        }
        const to = this.#collector.copy(record);
        if (to === null) continue;
        copies.push([record, to]);
        writes += to.writes.length;
        bytes += to.length;
      }
    }
    return copies;
  }

  /** All copies made so far are durable, together with everything else in `vector`. */
  copiesDurable(vector: Vector): void {
    for (const adoption of this.#adoptions.values()) if (adoption.walked) adoption.heldWithCopies ??= vector;
  }

  /** The final positions of logs that are about to be retired. */
  retirementsOf(logs: readonly LogId[]): Map<LogId, Retirement> {
    const { retired, docs } = this.#logs;
    const at = Math.max(this.#logs.lamport, retired.newest + 1);
    return new Map(
      logs.map((log) => [
        log,
        { clock: docs.get(log)?.clock ?? 0, lamport: docs.get(log)?.lamport ?? 0, at },
      ]),
    );
  }

  #adoptionOf(log: LogId): Adoption {
    const doc = this.#logs.docs.get(log);
    const clock = doc?.clock ?? 0;
    let adoption = this.#adoptions.get(log);
    if (adoption === undefined || adoption.clock !== clock) {
      adoption = {
        clock,
        records: liveRecords(doc?.segments.values() ?? []),
        walked: false,
        heldWithCopies: null,
      };
      this.#adoptions.set(log, adoption);
    }
    return adoption;
  }

  /**
   * False if the log still contains a record that must be kept and whose current copy is the one in this log.
   * Its adoption then starts again.
   */
  #isFullyCopied(log: LogId): boolean {
    for (const record of liveRecords(this.#logs.docs.get(log)?.segments.values() ?? [])) {
      if (!record.writes.some((write) => this.#collector.mustKeep(write))) continue;
      this.#adoptions.delete(log);
      return false;
    }
    return true;
  }
}
