/**
 * The replica's side of replication: takes frames, sync batches and reports from peers, and produces reports
 * and responses to anti-entropy. How they travel is the business of `replication/gossip/`.
 */
import { assert } from '../../base/assert.ts';
import type { Clock } from '../../host/host.ts';
import { limits } from '../../base/limits.ts';
import { whenComplete } from '../../base/when-complete.ts';
import { failureOfUpdate } from '../update-errors.ts';
import type { DurableState } from '../commit/durable-state.ts';
import type { JournalEntry } from '../commit/journal-entry.ts';
import type { ReplicaState } from '../commit/replica-state.ts';
import type { Settlement } from '../commit/settlement.ts';
import type { WriteQueue } from '../commit/write-queue.ts';
import type { RemovedLogs } from '../gc/removed-logs.ts';
import type { Stability } from '../gc/stability.ts';
import { encodeFrame, FrameKind, REPORT_IGNORED, type Frame, type Report } from '../log/frame.ts';
import type { LogUpdate } from '../log/log-update.ts';
import type { LogId } from '../types.ts';
import { findDamagedLog, checkReplacement } from './repair.ts';
import { ResponseCoverage } from './response-coverage.ts';
import type { AdmittedBatch, ApplyResult, SyncBatchApplier } from './sync-batch-applier.ts';
import { SyncResponse } from './sync-response.ts';

export interface PeerSyncParts {
  readonly clock: Clock;
  readonly state: ReplicaState;
  readonly durable: DurableState;
  readonly settlement: Settlement;
  readonly stability: Stability;
  readonly removed: RemovedLogs;
  readonly batches: SyncBatchApplier;
  readonly writeQueue: WriteQueue;
  /** True while this replica's reports must not count; see `REPORT_IGNORED`. */
  reportsIgnored(): boolean;
  submit(entry: JournalEntry): Promise<void>;
  flushed(): Promise<void>;
  /** The state is wrong: the replica must stop. */
  failed(error: unknown): void;
}

interface SentRanges {
  readonly sender: LogId;
  readonly updates: readonly Pick<LogUpdate, 'log' | 'toClock'>[];
}

export class PeerSync {
  /**
   * Called when updates of other replicas have been applied. It must not write.
   * @param frame encodes them for a third replica; null for a sync batch, which that must fetch
   */
  onTaken: ((frame: (() => Uint8Array) | null) => void) | null = null;
  readonly #parts: PeerSyncParts;
  readonly #reportListeners = new Set<() => void>();
  readonly #repairedLogs: LogId[] = [];
  /** Repairs that have begun. Frames wait until they are done. */
  #repairs = 0;
  #proofWaitedMs = -Infinity;

  constructor(parts: PeerSyncParts) {
    this.#parts = parts;
  }

  // ---- from peers

  /**
   * Applies a frame completely or not at all. The caller has checked that the sender is a member.
   * @param beforeChange called if the frame is going to change something
   * @throws MalformedError (nothing has been applied), StaleDiskError (this disk is an old copy)
   */
  applyFrame(frame: Frame, beforeChange?: () => void): ApplyResult {
    const { state, removed } = this.#parts;
    const { logs } = state;
    assert(state.recovered, 'frames are applied only after recovery');
    // Frames from a removed member are refused; its log may still arrive through others (protocol rule 12).
    if (removed.has(frame.sender)) return 'known';
    for (const report of frame.reports) this.learnReport(report);
    if (this.isBusy || this.#extendsRemovedLog(frame)) return 'waiting';
    // The sender knows of retired logs that are unknown here. Anti-entropy transfers that knowledge.
    if (frame.newestRetirement > logs.retired.newest) return 'gap';
    const updates = logs.admit(frame, state.ownLog);
    if (!Array.isArray(updates)) return updates;
    if (updates.length === 0) return 'known';
    beforeChange?.();
    let revisions: number[];
    try {
      revisions = state.applyUpdates(updates);
    } catch (error) {
      // Documents cannot be rolled back, and the journal does not contain the frame.
      this.#parts.failed(failureOfUpdate(error, frame.sender));
      return 'known';
    }
    void this.#parts.submit({ kind: 'commit', updates, revisions });
    return 'applied';
  }

  /**
   * Applies the pieces of a response (`createResponse`) as one sync batch, completely or not at all, without
   * blocking the replica for long. While it is being applied nothing of it is visible, and frames are
   * answered with `waiting`. In its last phase, client writes wait in the `WriteQueue`.
   * @param pieces may be decoded lazily
   * @param earlier how many of the pieces belong to responses that were cut off, perhaps of other peers
   * @param repair the pieces contain everything that the peer holds, requested because of a digest mismatch
   * @throws like `applyFrame`
   */
  applyResponse(pieces: Iterable<Frame>, repair = false, earlier = 0): Promise<ApplyResult> {
    assert(this.#parts.state.recovered, 'sync batches are applied only after recovery');
    const coverage = earlier > 0 ? new ResponseCoverage(this.#parts.state.logs) : null;
    const result = this.#parts.batches.enqueue(
      coverage?.observe(pieces, earlier) ?? pieces,
      (frame) => (coverage?.isComplete(frame) === false ? 'waiting' : this.#admitBatch(frame)),
      (frame) => this.#prepareRepair(frame),
    );
    if (!repair) return result;
    this.#repairs++;
    return result.finally(() => this.#repairs--);
  }

  /**
   * Lets writes wait for a moment, because a peer says that it holds more of this replica's log. If that is
   * true, new records would take the places of the missing ones, and nothing could prove it any more.
   */
  waitForProof(): void {
    const { clock, writeQueue } = this.#parts;
    if (clock.monotonicMs() - this.#proofWaitedMs < limits.peer_alarm_ms) return;
    this.#proofWaitedMs = clock.monotonicMs();
    clock.after(limits.proof_wait_ms, writeQueue.hold());
  }

  learnReport(report: Report): void {
    const { state, removed, stability } = this.#parts;
    if (report.configNumber === REPORT_IGNORED) return;
    if (report.log === state.ownLog.log || state.logs.retired.has(report.log)) return;
    if (removed.has(report.log)) removed.learnReport(report);
    else stability.learnReport(report);
  }

  // ---- to peers

  /** @param updates null for a sync batch */
  taken(updates: readonly LogUpdate[] | null): void {
    this.onTaken?.(updates && (() => this.#relayFrame(updates)));
  }

  #relayFrame(updates: readonly LogUpdate[]): Uint8Array {
    const { logs, ownLog } = this.#parts.state;
    // Their authors can have known only the durable part of this replica's log.
    const dependencies = logs
      .vector()
      .set(ownLog.log, this.#parts.durable.vector.get(ownLog.log) ?? { clock: 0, lamport: 0 });
    return encodeFrame({
      kind: FrameKind.antiEntropy,
      sender: ownLog.log,
      dependencies,
      updates,
      newestRetirement: logs.retired.newest,
      retired: new Map(),
      digests: new Map(),
      reports: [],
    });
  }

  /** Whether frames wait for a sync batch or a repair. */
  get isBusy(): boolean {
    return this.#parts.batches.isApplying || this.#repairs > 0;
  }

  /** What this replica durably holds, and will never discard. Without a settled point, the report is ignored. */
  report(): Report {
    const { settlement, durable } = this.#parts;
    const { sequence, configNumber, newestRetirement, vector } = settlement.point ?? durable.point;
    return {
      log: this.#parts.state.ownLog.log,
      sequence,
      configNumber: this.#parts.reportsIgnored() ? REPORT_IGNORED : configNumber,
      newestRetirement,
      held: vector,
    };
  }

  /**
   * A frame without updates that carries this replica's report and those of other members.
   * @param others the logs of these members; by default all that have reported
   */
  reportFrame(others?: ReadonlySet<LogId>): Uint8Array {
    return encodeFrame({
      kind: FrameKind.antiEntropy,
      sender: this.#parts.state.ownLog.log,
      dependencies: new Map(),
      updates: [],
      newestRetirement: this.report().newestRetirement,
      retired: new Map(),
      digests: new Map(),
      reports:
        others === undefined
          ? this.#allReports()
          : others.size === 0
            ? [this.report()]
            : this.#allReports().filter(({ log }) => others.has(log) || log === this.#parts.state.ownLog.log),
    });
  }

  /** The number of the newest known report of each member. It grows whenever a report says something new. */
  reportNumbers(): Map<LogId, number> {
    const numbers = new Map<LogId, number>();
    for (const { log, sequence, configNumber, newestRetirement } of this.#allReports())
      numbers.set(log, sequence + configNumber + newestRetirement);
    return numbers;
  }

  /**
   * Calls `fn` when anything but a clock changes in this replica's report.
   * @returns a function that unsubscribes
   */
  onReportChange(fn: () => void): () => void {
    this.#reportListeners.add(fn);
    return () => void this.#reportListeners.delete(fn);
  }

  reportChanged(): void {
    for (const fn of this.#reportListeners) fn();
  }

  /**
   * Everything that a replica with the vector `theirs` lacks, of all logs, in pieces that are encoded as they
   * are fetched.
   * @param theirs null for everything there is, for a repair
   * @param newestRetirement the newest retirement that the peer knows
   * @param withReports include the reports of all members
   * @param isForFollower the peer can discard the response, so it need not wait until it is settled
   */
  createResponse(
    theirs: ReadonlyMap<LogId, { readonly clock: number }> | null,
    pieceBytes: number = limits.answer_chunk_bytes,
    newestRetirement = 0,
    withReports = true,
    isForFollower = false,
  ): SyncResponse {
    const { clock, state, settlement, writeQueue, batches, flushed } = this.#parts;
    const { logs } = state;
    const kind = theirs === null ? FrameKind.repair : FrameKind.antiEntropy;
    const part = (updates: readonly LogUpdate[]) => ({
      // For the case that another peer continues this response: see response-coverage.ts.
      dependencies: new Map(updates.map(({ log, lamport }) => [log, { clock: logs.clock(log), lamport }])),
      newestRetirement: 0,
      retired: new Map(),
      digests: new Map(),
      reports: [],
    });
    // Only the last piece says what the response as a whole amounts to.
    const summary = (): Omit<Frame, 'kind' | 'sender' | 'updates'> => ({
      dependencies: logs.vector(),
      newestRetirement: this.#parts.durable.point.newestRetirement,
      retired: new Map([...logs.retired].filter(([, { at }]) => at > newestRetirement)),
      digests: theirs === null ? logs.digests() : new Map(),
      reports: withReports ? this.#allReports() : [],
    });
    return new SyncResponse(
      {
        clock,
        docs: logs.docs,
        whenWhole: (read) => whenComplete(() => writeQueue.partlyApplied ?? batches.preparing, read),
        flushed,
        settled: () =>
          isForFollower || !settlement.isUsed ? undefined : flushed().then(() => settlement.whenSettled()),
        ownLog: () => state.ownLog.log,
        encode: (updates, isLast) =>
          encodeFrame({ kind, sender: state.ownLog.log, updates, ...(isLast ? summary() : part(updates)) }),
      },
      theirs,
      pieceBytes,
    );
  }

  // ---- repairs

  /** Logs that were replaced because they differed from what their owners had written, in order. */
  get repairedLogs(): readonly LogId[] {
    return this.#repairedLogs;
  }

  logRepaired(log: LogId): void {
    this.#repairedLogs.push(log);
    this.reportChanged();
  }

  // ---- inside

  #allReports(): Report[] {
    return [...this.#parts.stability.reports, ...this.#parts.removed.reports, this.report()];
  }

  #admitBatch(frame: Frame): AdmittedBatch | ApplyResult {
    const { state, removed } = this.#parts;
    const { logs } = state;
    // Not `known`: an empty replica would conclude that it has caught up.
    if (removed.has(frame.sender)) return 'waiting';
    for (const report of frame.reports) this.learnReport(report);
    if (this.#extendsRemovedLog(frame)) return 'waiting';
    // A peer that holds more of this replica's log would have sent it (protocol rule 25).
    const own = state.ownLog;
    const exceeds = (frame.dependencies.get(own.log)?.clock ?? 0) > own.clock;
    if (exceeds && !frame.updates.some(({ log }) => log === own.log)) return 'waiting';
    const updates = logs.admit(frame, state.ownLog, true);
    if (!Array.isArray(updates)) return updates;
    const { newest } = logs.retired;
    // Without the bytes, which leave memory when they have been staged.
    const ends = { sender: frame.sender, updates: updates.map(({ log, toClock }) => ({ log, toClock })) };
    return {
      updates,
      replaced: new Set(),
      checks: [],
      isStillAdmitted: () => !removed.has(frame.sender) && !this.#extendsRemovedLog(ends),
      retired: new Map([...frame.retired].filter(([, { at }]) => at > newest)),
    };
  }

  #prepareRepair(frame: Frame): AdmittedBatch | null {
    const { logs, ownLog } = this.#parts.state;
    const log = findDamagedLog(logs, frame, ownLog.log);
    if (log === null) return null;
    const updates = frame.updates.filter((update) => update.log === log);
    return {
      updates,
      replaced: new Set([log]),
      retired: new Map(),
      checks: [checkReplacement(logs, log, updates)],
    };
  }

  /**
   * True if a replica that is not a member sends more of a removed member's log than is held here. Such a
   * sender has a disk that is not verified. The members agree on where a removed log ends, so the frame waits
   * until the sender is a member.
   *
   * A replica that holds nothing yet accepts such frames: disks like that may be all that is left of the
   * cluster, and may themselves be waiting for this replica to verify them. This is safe because an empty
   * replica takes part in no agreement. No log is retired before every member's report covers everything that
   * the adopting replica holds, and an empty replica never adopts logs (see `LogRetirer`).
   *
   * What this replica salvages from its own quarantined data directory is accepted, too. It reaches the
   * others only once they list this replica's log.
   */
  #extendsRemovedLog({ sender, updates }: SentRanges): boolean {
    const { state, stability, removed } = this.#parts;
    const { logs } = state;
    const own = state.ownLog.log;
    if (stability.members.length === 0 || stability.isMember(sender) || sender === own || logs.holdsOnly(own))
      return false;
    return updates.some(({ log, toClock }) => removed.has(log) && toClock > logs.clock(log));
  }
}
