/**
 * Decides which stamps are stable (protocol rule 9): every member durably holds them, so no write can appear
 * any more whose author did not know them. Only stable deletions may be forgotten.
 */
import type { Report } from '../log/frame.ts';
import type { Retirements } from '../log/retirements.ts';
import type { LogId, Stamp } from '../types.ts';
import type { Vector } from '../log/vector.ts';

/**
 * A member of the cluster. `log` is null until the log that it writes now is known; nothing is stable then.
 */
export interface MemberLog {
  readonly slot: number;
  readonly log: LogId | null;
}

/** What a replica has on stable storage. */
export interface Holdings {
  readonly vector: Vector;
  /** Number of the newest membership configuration. */
  readonly configNumber: number;
  /** `at` of the newest retirement. */
  readonly newestRetirement: number;
}

export interface StabilityPorts {
  /** The log that this replica writes. */
  own(): LogId;
  durable(): Holdings;
  /** True if everything in `held` is durable here, or belongs to a retired log. */
  covers(held: Vector): boolean;
  readonly retired: Retirements;
}

export class Stability {
  readonly #ports: StabilityPorts;
  #members: readonly MemberLog[] = [];
  #configNumber = 0;
  readonly #reports = new Map<LogId, Report>();
  /** The highest stable Lamport counter of each log; null if it must be computed again. */
  #stableLamports: Map<LogId, number> | null = null;
  /** Every member knows the retirements up to this one. */
  #retirementKnownToAll = 0;

  constructor(ports: StabilityPorts) {
    this.#ports = ports;
  }

  get members(): readonly MemberLog[] {
    return this.#members;
  }

  /** Number of the newest membership configuration that this replica knows. */
  get configNumber(): number {
    return this.#configNumber;
  }

  isMember(log: LogId): boolean {
    return this.#members.some((m) => m.log === log);
  }

  setMembers(members: readonly MemberLog[], configNumber: number): void {
    this.#members = members;
    this.#configNumber = configNumber;
    this.#stableLamports = null;
  }

  /** Ignores a report that says nothing new. */
  learnReport(report: Report): void {
    const known = this.#reports.get(report.log);
    if (
      known !== undefined &&
      known.sequence >= report.sequence &&
      known.configNumber >= report.configNumber &&
      known.newestRetirement >= report.newestRetirement
    )
      return;
    this.#reports.set(report.log, report);
    this.#stableLamports = null;
  }

  /** The newest report of every other replica heard of since the start. */
  get reports(): Iterable<Report> {
    return this.#reports.values();
  }

  /** The newest report of the replica that writes `log`, if one has arrived since the start. */
  reportOf(log: LogId): Report | undefined {
    return this.#reports.get(log);
  }

  forgetReport(log: LogId): void {
    this.#reports.delete(log);
    this.#stableLamports = null;
  }

  /** Whether this replica durably holds everything that a member held when it reported. */
  holdsAllOf({ held }: Report): boolean {
    return this.#ports.covers(held);
  }

  /** The durable state of this replica has changed. */
  invalidate(): void {
    this.#stableLamports = null;
  }

  /**
   * The reports of all other members if they allow conclusions about the whole cluster, otherwise null. They
   * do if
   *
   * - all members know the same configuration as this replica, so that none has accepted a frame from a
   *   member whose removal is known here, and
   * - this replica holds everything that the members held when they reported, not only what they wrote.
   *
   * It would not be enough if each report knew the removal of every log that is not retired: a member that
   * knows the first of two removals but not the second still accepts, from the second removed member, what
   * the first one wrote.
   */
  agreedReports(): readonly Report[] | null {
    const own = this.#ports.own();
    const { configNumber, newestRetirement } = this.#ports.durable();
    if (configNumber !== this.#configNumber || !this.isMember(own)) return null;
    const reports: Report[] = [];
    for (const member of this.#members) {
      if (member.log === own) continue;
      const report = member.log === null ? undefined : this.#reports.get(member.log);
      if (
        report === undefined ||
        report.configNumber !== configNumber ||
        report.newestRetirement > newestRetirement ||
        !this.holdsAllOf(report)
      )
        return null;
      reports.push(report);
    }
    return reports;
  }

  isStable(stamp: Stamp): boolean {
    if (this.#stableLamports === null) this.#compute();
    // A member that knows of a retirement held everything that had been written to the retired log.
    const retired = this.#ports.retired.get(stamp.log);
    if (retired !== undefined) return retired.at <= this.#retirementKnownToAll;
    return (this.#stableLamports!.get(stamp.log) ?? 0) >= stamp.lamport;
  }

  /** True if every member has reported that it knows the retirement of `log`. */
  isRetiredEverywhere(log: LogId): boolean {
    const retired = this.#ports.retired.get(log);
    if (retired === undefined) return false;
    return this.agreedReports()?.every(({ newestRetirement }) => newestRetirement >= retired.at) ?? false;
  }

  #compute(): void {
    const reports = this.agreedReports();
    const lamports = new Map<LogId, number>();
    this.#stableLamports = lamports;
    this.#retirementKnownToAll = 0;
    if (reports === null) return;
    const { vector, newestRetirement } = this.#ports.durable();
    this.#retirementKnownToAll = reports.reduce(
      (least, report) => Math.min(least, report.newestRetirement),
      newestRetirement,
    );
    for (const [log, { lamport }] of vector) {
      lamports.set(
        log,
        reports.reduce((least, { held }) => Math.min(least, held.get(log)?.lamport ?? 0), lamport),
      );
    }
  }
}
