/**
 * Drives the adoption and retirement of removed members' logs (protocol rule 12) at the lowest member. The
 * other replicas learn of a retirement by anti-entropy.
 */
import type { DurableState } from '../commit/durable-state.ts';
import type { ReplicaState } from '../commit/replica-state.ts';
import type { LogAdoption } from '../gc/log-adoption.ts';
import type { RemovedLogs } from '../gc/removed-logs.ts';
import type { Stability } from '../gc/stability.ts';
import type { Report } from '../log/frame.ts';
import type { Retirement } from '../log/retirements.ts';
import type { LogId } from '../types.ts';
import type { SyncBatchApplier } from './sync-batch-applier.ts';

export interface LogRetirerParts {
  readonly state: ReplicaState;
  readonly durable: DurableState;
  readonly stability: Stability;
  readonly removed: RemovedLogs;
  readonly adoption: LogAdoption;
  readonly batches: SyncBatchApplier;
  /** Starts a group commit, which copies the next records. */
  readonly requestCommit: () => void;
}

export class LogRetirer {
  readonly #parts: LogRetirerParts;
  #retiring = false;

  constructor(parts: LogRetirerParts) {
    this.#parts = parts;
  }

  /** Called regularly. */
  run(): void {
    const { adoption, batches, requestCommit } = this.#parts;
    const reports = this.#reportsForAdoption();
    if (reports === null) return adoption.reset();
    const ready = this.#retirable(reports);
    if (adoption.hasWork) requestCommit();
    if (ready.length === 0 || this.#retiring) return;
    this.#retiring = true;
    const done = (): void => void (this.#retiring = false);
    batches.retireLogs(() => this.#retirements()).then(done, done);
  }

  /** Evaluated again when the retirement's turn has come, since the reports may have changed. */
  #retirements(): ReadonlyMap<LogId, Retirement> {
    const reports = this.#reportsForAdoption();
    return reports === null ? new Map() : this.#parts.adoption.retirementsOf(this.#retirable(reports));
  }

  #retirable(reports: readonly Report[]): LogId[] {
    const { adoption, removed, durable } = this.#parts;
    return adoption.review(removed.logs, durable.point.configNumber, reports);
  }

  /**
   * The reports of all other members; null if this replica must not adopt logs now. An evicted member may
   * return with more of a removed log than the others hold (protocol rule 16).
   */
  #reportsForAdoption(): readonly Report[] | null {
    return !this.#parts.removed.awaitingReturn && this.#isLowestMember()
      ? this.#parts.stability.agreedReports()
      : null;
  }

  /**
   * An empty replica never adopts a log. It holds nothing of the log, so other empty replicas would seem to
   * hold all of it, and it would be retired without a copy.
   */
  #isLowestMember(): boolean {
    const { state, stability } = this.#parts;
    const own = state.ownLog;
    if (own.clock === 0 && state.logs.holdsOnly(own.log)) return false;
    return (
      stability.members.every(({ log }) => log !== null && log >= own.log) && stability.isMember(own.log)
    );
  }
}
