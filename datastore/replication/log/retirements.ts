/**
 * Retired logs (protocol rules 12 and 14). Their live records have been copied to other logs, and their
 * documents are dropped. Only the final positions are kept.
 *
 * Each retirement has a position in time, `at`: a Lamport counter above everything that any member held when
 * the log was retired. Retirements happen one after the other, each at a replica that knows all earlier ones.
 * So a replica that knows the newest retirement knows them all, and the highest `at` identifies the whole
 * set.
 *
 * This keeps contexts short. A record's context contains no retired logs, only the newest retirement that its
 * author knew. For a log that is not in the context there are two cases: if it was retired at or before that
 * point, the author held all of it; otherwise the author held nothing of it.
 */
import type { Reader, Writer } from '../../base/bytes.ts';
import { limits } from '../../base/limits.ts';
import type { LogId } from '../types.ts';
import { readLog, writeLog, type LogPosition } from './vector.ts';

/** The final position of a retired log. */
export interface Retirement extends LogPosition {
  readonly at: number;
}

export class Retirements {
  readonly #logs = new Map<LogId, Retirement>();
  /** Retirements in the sync batch that is being applied; see `announce`. */
  readonly #announced = new Map<LogId, Retirement>();
  #newest = 0;
  #clocks = 0;

  /** `at` of the newest retirement. */
  get newest(): number {
    return this.#newest;
  }

  /** The sum of the final clocks of all logs ever retired. */
  get clocks(): number {
    return this.#clocks;
  }

  get size(): number {
    return this.#logs.size;
  }

  get(log: LogId): Retirement | undefined {
    return this.#logs.get(log);
  }

  has(log: LogId): boolean {
    return this.#logs.has(log);
  }

  keys(): IterableIterator<LogId> {
    return this.#logs.keys();
  }

  [Symbol.iterator](): IterableIterator<[LogId, Retirement]> {
    return this.#logs[Symbol.iterator]();
  }

  /**
   * The highest Lamport counter that an author held of a retired log that is not in its context.
   * @param newest the newest retirement that the author knew
   */
  heldBy(newest: number, log: LogId): number | undefined {
    const retired = this.#logs.get(log) ?? this.#announced.get(log);
    return retired !== undefined && retired.at <= newest ? retired.lamport : undefined;
  }

  /**
   * Contexts are decoded as if these logs were retired already. The records in a sync batch may refer to
   * retirements that only take effect at the end of the batch.
   */
  announce(retirements: ReadonlyMap<LogId, Retirement>): void {
    for (const [log, retirement] of retirements)
      if (!this.#logs.has(log)) this.#announced.set(log, retirement);
  }

  add(log: LogId, retirement: Retirement): void {
    this.#announced.delete(log);
    if (this.#logs.has(log)) return;
    this.#logs.set(log, retirement);
    this.#newest = Math.max(this.#newest, retirement.at);
    this.#clocks += retirement.clock;
  }

  /**
   * Forgets the oldest retirements above `limits.retired_logs`, unless records of the log are still present.
   */
  trim(hasRecordsOf: (log: LogId) => boolean): void {
    for (const [log] of [...this.#logs].sort(([, a], [, b]) => a.at - b.at)) {
      if (this.#logs.size <= limits.retired_logs) return;
      if (!hasRecordsOf(log)) this.#logs.delete(log);
    }
  }

  /** Restores the totals from a checkpoint, which may include logs that have been forgotten. */
  restore(newest: number, clocks: number): void {
    this.#newest = Math.max(this.#newest, newest);
    this.#clocks = clocks;
  }
}

/** `varuint n × { log, varuint clock, lamport, at }`. */
export function writeRetirements(w: Writer, retired: Iterable<readonly [LogId, Retirement]>): Writer {
  const all = [...retired];
  w.varuint(all.length);
  for (const [log, { clock, lamport, at }] of all)
    writeLog(w, log).varuint(clock).varuint(lamport).varuint(at);
  return w;
}

export function readRetirements(r: Reader): Map<LogId, Retirement> {
  const retired = new Map<LogId, Retirement>();
  for (let n = r.count(8); n > 0; n--) {
    const log = readLog(r);
    const clock = r.varuint();
    const lamport = r.varuint();
    retired.set(log, { clock, lamport, at: r.varuint() });
  }
  return retired;
}
