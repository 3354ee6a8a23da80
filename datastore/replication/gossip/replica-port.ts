import { crc32 } from 'node:zlib';
import { limits } from '../../base/limits.ts';
import { MalformedError, Reader, Writer } from '../../base/bytes.ts';
import { decodeFrame, FrameKind, type Frame } from '../log/frame.ts';
import type { LogUpdate, UpdateHead } from '../log/log-update.ts';
import { CounterAheadError, StaleDiskError, type Replica } from '../replica.ts';
import type { SyncResponse } from '../sync/sync-response.ts';
import type { LogId } from '../types.ts';
import { readDigests, readVector, writeDigests, writeVector, type Vector } from '../log/vector.ts';
import type { OutboxFrame, WithheldWrites } from '../commit/outbox.ts';
import type { ResponsePiece } from './response-pieces.ts';
import type { SpooledPiece } from './spool.ts';
import type { FrameOutcome, ReplicaPort } from './types.ts';

const NOTHING = new Uint8Array(0);

/** The updates of the frame are not kept in memory: they are read again when they are needed. */
function decodeSpooled(piece: SpooledPiece): Frame {
  const bytes = piece.read();
  const frame = decodeFrame(bytes);
  const updates = frame.updates.map(({ update, ...head }) =>
    readLater(head, piece, update.byteOffset - bytes.byteOffset, update.length, crc32(update)),
  );
  return { ...frame, updates };
}

const readLater = (
  head: UpdateHead,
  piece: SpooledPiece,
  from: number,
  length: number,
  crc: number,
): LogUpdate => ({
  ...head,
  get update() {
    const bytes = piece.read(from, length);
    if (crc32(bytes) !== crc) throw new Error('the disk has changed a part of a response');
    return bytes;
  },
});

/** Gossip's port to a `Replica`: encodes and decodes frames, vectors and digests. */
export class ReplicaAdapter implements ReplicaPort {
  readonly #replica: Replica;
  /** Deferred frames, which are tried again, are decoded only once. */
  readonly #decoded = new WeakMap<Uint8Array, Frame>();
  /** Logs of the peers that have reported, in this run, that they hold no more of this replica's log. */
  readonly #verifiedBy = new Set<LogId>();

  readonly #beforeResponse: (from: LogId) => Promise<void> | undefined;
  readonly #isFromCopy: (held: Vector) => boolean;

  /**
   * @param beforeResponse called before a response of a peer is applied; a promise delays that
   * @param isFromCopy whether a member that holds this much has got it from a copy of this disk
   */
  constructor(
    replica: Replica,
    beforeResponse: (from: LogId) => Promise<void> | undefined = () => undefined,
    isFromCopy: (held: Vector) => boolean = () => false,
  ) {
    this.#isFromCopy = isFromCopy;
    this.#replica = replica;
    this.#beforeResponse = beforeResponse;
  }

  get log(): LogId {
    return this.#replica.log;
  }

  get clock(): number {
    return this.clockOf(this.#replica.log);
  }

  get writable(): boolean {
    return this.#replica.writable;
  }

  clockOf(log: LogId): number {
    return this.#replica.durable.vector.get(log)?.clock ?? 0;
  }

  get configNumber(): number {
    return this.#replica.stability.configNumber;
  }

  onFrame(fn: (frame: OutboxFrame) => void): () => void {
    return this.#replica.outbox.onFrame(fn);
  }

  onWithheld(fn: (writes: WithheldWrites) => void): () => void {
    return this.#replica.outbox.onWithheld(fn);
  }

  receiveFrame(bytes: Uint8Array, from: LogId): FrameOutcome {
    const received = this.#decoded.get(bytes) ?? decodeFrame(bytes);
    if (received.sender !== from) throw new MalformedError('frame names another sender');
    const own = this.#replica.log;
    const frame = this.#withoutUnprovenReports(received);
    const dependsOnUnproven = this.#needsProof(from) && this.#exceedsOwnLog(frame.dependencies);
    if (dependsOnUnproven || frame !== received) this.#replica.sync.waitForProof();
    if (dependsOnUnproven) return { result: 'gap', acks: [], unproven: true };
    const acks = frame.reports.map((report): [LogId, number] => [
      report.log,
      report.held.get(own)?.clock ?? 0,
    ]);
    if (this.#isStale(frame)) return { result: 'stale', acks: [] };
    if (frame.reports.some(({ log }) => log === from)) this.#verifiedBy.add(from);
    try {
      const result = this.#replica.sync.applyFrame(frame);
      if (result === 'waiting') this.#decoded.set(bytes, frame);
      const retryAfter = result === 'waiting' ? this.#replica.writeQueue.changing : null;
      const outcome: FrameOutcome = retryAfter === null ? { result, acks } : { result, acks, retryAfter };
      return frame === received ? outcome : { ...outcome, unproven: true };
    } catch (error) {
      if (error instanceof StaleDiskError) return { result: 'stale', acks: [] };
      if (error instanceof CounterAheadError) return { result: 'ahead', acks: [] };
      throw error;
    }
  }

  /**
   * While the disk is being verified, a peer's word is enough: the replica must not serve old data until a
   * long response has arrived. Afterwards, the peer must send a record that is missing (protocol rule 25).
   */
  #needsProof(sender: LogId): boolean {
    return !this.#replica.mode.isUnverified && this.#verifiedBy.has(sender);
  }

  #exceedsOwnLog(held: Vector): boolean {
    const { log, logs } = this.#replica;
    return (held.get(log)?.clock ?? 0) > (logs.docs.get(log)?.clock ?? 0);
  }

  #exceedsFormerLogs(held: Vector): boolean {
    const { formerOwn, retired, docs } = this.#replica.logs;
    return [...held].some(
      ([log, { clock }]) => formerOwn.has(log) && !retired.has(log) && clock > (docs.get(log)?.clock ?? 0),
    );
  }

  /** The rest of the frame counts: an honest peer passes on the reports of others. */
  #withoutUnprovenReports(frame: Frame): Frame {
    if (frame.reports.length === 0 || this.#replica.mode.isUnverified) return frame;
    const reports = frame.reports.filter(
      ({ log, held }) => !this.#exceedsOwnLog(held) || (log === frame.sender && !this.#needsProof(log)),
    );
    return reports.length === frame.reports.length ? frame : { ...frame, reports };
  }

  /**
   * Whether the reports show that this data directory is an old copy: a member holds more of the current log
   * or of an earlier one than it does, or this replica itself once held more than it does now. It is treated
   * alike if a copy has sent what this replica took for unsent.
   */
  #isStale({ sender, reports }: Frame): boolean {
    const own = this.#replica.log;
    for (const report of reports) {
      if (this.#exceedsOwnLog(report.held) || this.#isFromCopy(report.held)) return true;
      // Only a peer's first report is believed without the record that proves it (protocol rule 25).
      if (report.log === sender && !this.#verifiedBy.has(sender) && this.#exceedsFormerLogs(report.held))
        return true;
      if (
        (report.log === own || this.#replica.logs.formerOwn.has(report.log)) &&
        !this.#replica.durable.covers(report.held)
      )
        return true;
    }
    return false;
  }

  vector(unfinished: ReadonlyMap<LogId, number> = new Map()): Uint8Array {
    const held = new Map(this.#replica.durable.vector);
    for (const [log, clock] of this.#continued(unfinished)) held.set(log, { clock, lamport: 0 });
    // A peer that does not know of a retirement yet would send the whole log.
    const { logs, stability } = this.#replica;
    const reports = [...stability.reports].filter((report) => report.newestRetirement < logs.retired.newest);
    for (const [log, end] of reports.length > 0 ? logs.retired : [])
      if (reports.some((report) => report.held.has(log))) held.set(log, end);
    const sorted = [...held].filter(([, { clock }]) => clock > 0).sort(([a], [b]) => a - b);
    const w = new Writer();
    writeVector(w, new Map(sorted));
    // Tells the peer which retirements are known here already.
    return w.varuint(this.#replica.durable.point.newestRetirement).take();
  }

  /**
   * The clocks to request in order to continue a response that was cut off. The last clock is requested
   * again: the peer sends nothing of a log with an equal clock, but its deletions are still missing here.
   */
  #continued(unfinished: ReadonlyMap<LogId, number>): [LogId, number][] {
    return [...unfinished]
      .filter(([log, clock]) => clock - 1 > this.clockOf(log) && log !== this.#replica.log)
      .map(([log, clock]) => [log, clock - 1]);
  }

  clocksIn(piece: Uint8Array, from: LogId): ReadonlyMap<LogId, number> {
    const frame = decodeFrame(piece);
    if (frame.sender !== from) throw new MalformedError('response names another sender');
    this.#decoded.set(piece, frame);
    return new Map(frame.updates.map(({ log, toClock }) => [log, toClock]));
  }

  async receiveResponse(pieces: ResponsePiece[], from: LogId, earlier = 0): Promise<FrameOutcome> {
    const delay = this.#beforeResponse(from);
    if (delay !== undefined) await delay;
    const own = this.#replica.log;
    const acks: [LogId, number][] = [];
    const [first = NOTHING] = pieces;
    const repair = (first instanceof Uint8Array ? first : first.read(0, 2))[1] === FrameKind.repair;
    const decoded = function* (this: ReplicaAdapter): Iterable<Frame> {
      for (let i = 0; i < pieces.length; i++) {
        const piece = pieces[i]!;
        pieces[i] = NOTHING;
        const frame = this.#withoutUnprovenReports(
          piece instanceof Uint8Array
            ? (this.#decoded.get(piece) ?? decodeFrame(piece))
            : decodeSpooled(piece),
        );
        if (i >= earlier && frame.sender !== from) throw new MalformedError('response names another sender');
        if (this.#isStale(frame)) throw new StaleDiskError(own);
        for (const { log, held } of frame.reports) acks.push([log, held.get(own)?.clock ?? 0]);
        yield frame;
      }
    };
    try {
      const result = await this.#replica.sync.applyResponse(decoded.call(this), repair, earlier);
      // If the replica has begun a new log in the meantime, the acknowledgements are of the previous one.
      return { result, acks: own === this.#replica.log ? acks : [] };
    } catch (error) {
      if (error instanceof StaleDiskError) return { result: 'stale', acks: [] };
      if (error instanceof CounterAheadError) return { result: 'ahead', acks: [] };
      throw error;
    }
  }

  /** @param isForFollower see `PeerSync.createResponse` */
  respondTo(vector: Uint8Array | null, withReports = true, isForFollower = false): SyncResponse {
    if (vector === null) return this.#replica.sync.createResponse(null);
    const r = new Reader(vector);
    const theirs = readVector(r);
    const newest = r.varuint();
    r.end();
    if (theirs.size > limits.vector_logs) throw new MalformedError('vector has too many logs');
    return this.#replica.sync.createResponse(theirs, undefined, newest, withReports, isForFollower);
  }

  digest(unfinished: ReadonlyMap<LogId, number> = new Map()): Uint8Array {
    const held = this.#replica.durable.vector;
    const continued = new Map(this.#continued(unfinished));
    const digests = [...this.#replica.durable.digests].filter(
      ([log]) => (held.get(log)?.clock ?? 0) > 0 && !continued.has(log),
    );
    return writeDigests(new Writer(), new Map(digests.sort(([a], [b]) => a - b))).take();
  }

  contentsDiffer(vector: Uint8Array, digest: Uint8Array): boolean {
    const [held, digests] = [readVector(new Reader(vector)), readDigests(new Reader(digest))];
    const [mine, ours] = [this.#replica.durable.vector, this.#replica.durable.digests];
    for (const [log, theirs] of digests)
      if (held.get(log)?.clock === mine.get(log)?.clock && ours.get(log) !== theirs) return true;
    return false;
  }

  onReportChange(fn: () => void): () => void {
    return this.#replica.sync.onReportChange(fn);
  }

  onSettled(fn: () => void): () => void {
    return this.#replica.settlement.onAdvance(fn);
  }

  flushed(): Promise<void> {
    return this.#replica.flushed();
  }

  report(others?: ReadonlySet<LogId>): Uint8Array {
    return this.#replica.sync.reportFrame(others);
  }

  reportNumbers(): ReadonlyMap<LogId, number> {
    return this.#replica.sync.reportNumbers();
  }

  lacksReported(by: LogId, except: ReadonlySet<LogId>): boolean {
    const report = this.#replica.stability.reportOf(by);
    return (
      report === undefined ||
      report.newestRetirement > this.#replica.durable.point.newestRetirement ||
      [...report.held].some(([log, { clock }]) => !except.has(log) && clock > this.clockOf(log))
    );
  }
}
