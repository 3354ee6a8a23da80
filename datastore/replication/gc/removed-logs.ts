/**
 * Logs of removed members that are not retired yet, and the last report of each such member.
 *
 * These reports do not count for stability, but they are still passed on. An old copy of a removed member's
 * disk may have started a new log. It learns from them that its original held more, and that the other
 * replicas may therefore have forgotten deletions that the copy does not know.
 */
import type { Report } from '../log/frame.ts';
import type { Retirements } from '../log/retirements.ts';
import { slotOf, type LogId, type Stamp } from '../types.ts';
import type { Stability } from './stability.ts';

export class RemovedLogs {
  readonly #stability: Stability;
  readonly #retired: Retirements;
  #logs: readonly LogId[] = [];
  /** Slots of the evicted members that have not returned. */
  #evicted: readonly number[] = [];
  readonly #lastReports = new Map<LogId, Report>();

  constructor(stability: Stability, retired: Retirements) {
    this.#stability = stability;
    this.#retired = retired;
  }

  get logs(): readonly LogId[] {
    return this.#logs;
  }

  has(log: LogId): boolean {
    return this.#logs.includes(log);
  }

  /** Whether an evicted member may still return with writes that only its disk has (protocol rule 16). */
  get awaitingReturn(): boolean {
    return this.#evicted.length > 0;
  }

  /**
   * Whether the evicted members that have not returned held a write when they last reported. False if no
   * report is known, which is so after a restart until a peer passes the report on. Also false if a member
   * had written something by then that is missing here: that may have been before it received the write.
   */
  heldByEvicted({ log, lamport }: Stamp): boolean {
    if (this.#evicted.length === 0) return true;
    const retiredAt = this.#retired.get(log)?.at;
    const held = (report: Report | undefined): boolean =>
      report !== undefined &&
      this.#stability.holdsAllOf(report) &&
      (retiredAt === undefined
        ? (report.held.get(log)?.lamport ?? 0) >= lamport
        : report.newestRetirement >= retiredAt);
    return this.#evicted.every((slot) => {
      const logs = this.#logs.filter((removed) => slotOf(removed) === slot);
      return logs.length > 0 && logs.every((removed) => held(this.#lastReports.get(removed)));
    });
  }

  /** Last reports of removed members whose log is not retired. */
  get reports(): Report[] {
    return [...this.#lastReports.values()].filter(({ log }) => !this.#retired.has(log));
  }

  /** Replaces the lists, as the newest configuration states them. */
  set(logs: readonly LogId[], evicted: readonly number[]): void {
    this.#logs = logs;
    this.#evicted = evicted;
    for (const log of this.#lastReports.keys()) if (!logs.includes(log)) this.#lastReports.delete(log);
    for (const log of logs) {
      const report = this.#stability.reportOf(log);
      if (report !== undefined && !this.#retired.has(log)) this.#lastReports.set(log, report);
      this.#stability.forgetReport(log);
    }
  }

  learnReport(report: Report): void {
    const known = this.#lastReports.get(report.log);
    if (known === undefined || known.sequence < report.sequence) this.#lastReports.set(report.log, report);
  }
}
