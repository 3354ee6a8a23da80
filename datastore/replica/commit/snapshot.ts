/**
 * The replica's part of a snapshot, as a sequence of chunks: a header, the documents in pieces, and the
 * digests that the loaded documents must have.
 *
 *     0 header     u8 format version (2), u8 initialised
 *                  [log, u8 striding, varuint current revision, last revision counted by 1, floor,
 *                  Lamport counter]
 *                  varuint `at` of the newest retirement, sum of the final clocks of all retired logs,
 *                  the retirements that are remembered (retirements.ts)
 *                  vector of the logs
 *                  varuint n × log: earlier logs of this disk (since version 2)
 *     1 piece      log, bytes: the next part of the document's state, a V1 update
 *     3 batchPart  log, varuint fromClock, toClock, lamport, bytes: an update of a sync batch without an end
 *     2 end        varuint n × { log, varuint digest }
 *
 * Members and their reports are not included. They become known again with the first peer.
 */
import { concatBytes, MalformedError, Reader, Writer } from '../../base/bytes.ts';
import type { LogDoc } from '../log/log-doc.ts';
import type { LogUpdate } from '../log/log-update.ts';
import { readRetirements, writeRetirements } from '../log/retirements.ts';
import type { Retirement, Retirements } from '../log/retirements.ts';
import type { RevisionState } from './revisions.ts';
import { logName, slotOf } from '../types.ts';
import type { LogId } from '../types.ts';
import { readLog, readVector, writeLog, writeVector } from '../log/vector.ts';
import type { LogPosition, Vector } from '../log/vector.ts';

const VERSION = 2;
const VERSION_MIN = 1;
const HEADER = 0;
const PIECE = 1;
const END = 2;
const BATCH_PART = 3;
const PIECE_BYTES = 1_048_576;

export interface SnapshotState {
  /** null if the replica has not been initialised. */
  readonly identity: {
    readonly log: LogId;
    readonly revisions: RevisionState;
    readonly lamport: number;
  } | null;
  readonly formerOwn: ReadonlySet<LogId>;
  readonly retired: Retirements;
  readonly logs: Iterable<LogDoc>;
  readonly batchParts: readonly LogUpdate[];
}

export function* encodeSnapshot(state: SnapshotState): IterableIterator<Uint8Array> {
  const docs = [...state.logs];
  yield encodeHeader(state, new Map(docs.map((doc) => [doc.log, doc])));
  for (const doc of docs) yield* encodePieces(doc.log, doc.updateSince(0).update);
  for (const { log, fromClock, toClock, lamport, update } of state.batchParts) {
    yield writeLog(new Writer().u8(BATCH_PART), log)
      .varuint(fromClock)
      .varuint(toClock)
      .varuint(lamport)
      .bytes(update)
      .take();
  }
  yield encodeEnd(docs);
}

export function encodeHeader(
  { identity, formerOwn, retired }: Pick<SnapshotState, 'identity' | 'formerOwn' | 'retired'>,
  vector: Vector,
): Uint8Array {
  const w = new Writer()
    .u8(HEADER)
    .u8(VERSION)
    .u8(identity === null ? 0 : 1);
  if (identity !== null) {
    const { striding, current, lastSingle, floor } = identity.revisions;
    writeLog(w, identity.log)
      .u8(striding ? 1 : 0)
      .varuint(current)
      .varuint(lastSingle)
      .varuint(floor)
      .varuint(identity.lamport);
  }
  writeRetirements(w.varuint(retired.newest).varuint(retired.clocks), retired);
  writeVector(w, vector);
  w.varuint(formerOwn.size);
  for (const log of formerOwn) writeLog(w, log);
  return w.take();
}

/** @param update the state of a document, or its next bytes */
export function* encodePieces(log: LogId, update: Uint8Array): Generator<Uint8Array, void> {
  const w = new Writer();
  for (let at = 0; at < update.length; at += PIECE_BYTES) {
    yield writeLog(w.reset().u8(PIECE), log)
      .bytes(update.subarray(at, at + PIECE_BYTES))
      .take();
  }
}

export function encodeEnd(docs: readonly Pick<LogDoc, 'log' | 'digest'>[]): Uint8Array {
  const w = new Writer().u8(END).varuint(docs.length);
  for (const doc of docs) writeLog(w, doc.log).varuint(doc.digest);
  return w.take();
}

export interface LoadedRetirements {
  readonly newest: number;
  readonly clocks: number;
  readonly retired: ReadonlyMap<LogId, Retirement>;
}

/** Receives what a loader decodes. */
export interface SnapshotTarget {
  header(
    identity: SnapshotState['identity'],
    retired: LoadedRetirements,
    formerOwn: ReadonlySet<LogId>,
  ): void;
  /** @returns the loaded document */
  log(log: LogId, position: LogPosition, update: Uint8Array): LogDoc;
  batchPart(update: LogUpdate): void;
}

/** Decodes the chunks in order. Throws a `MalformedError` if they are damaged or a digest differs. */
export class SnapshotLoader {
  readonly #target: SnapshotTarget;
  #logs: Map<LogId, LogPosition> = new Map();
  readonly #pieces = new Map<LogId, Uint8Array[]>();
  #ended = false;

  constructor(target: SnapshotTarget) {
    this.#target = target;
  }

  /** True once the last chunk has been loaded. */
  get ended(): boolean {
    return this.#ended;
  }

  chunk(bytes: Uint8Array): void {
    const r = new Reader(bytes);
    const kind = r.u8();
    if (kind === HEADER) this.#header(r);
    else if (kind === PIECE) this.#piece(r);
    else if (kind === END) this.#end(r);
    else if (kind === BATCH_PART) this.#batchPart(r);
    else throw new MalformedError(`snapshot chunk of kind ${kind}`);
    r.end();
  }

  #header(r: Reader): void {
    const version = r.u8();
    if (version < VERSION_MIN || version > VERSION)
      throw new MalformedError(`snapshot of version ${version}`);
    const identity = r.u8() === 0 ? null : readIdentity(r);
    const newest = r.varuint();
    const clocks = r.varuint();
    const retired = readRetirements(r);
    this.#logs = readVector(r);
    const formerOwn = new Set<LogId>();
    if (version >= 2) for (let n = r.count(5); n > 0; n--) formerOwn.add(readLog(r));
    this.#target.header(identity, { newest, clocks, retired }, formerOwn);
  }

  #piece(r: Reader): void {
    const log = readLog(r);
    if (!this.#logs.has(log)) throw new MalformedError('snapshot piece of an unknown log');
    const pieces = this.#pieces.get(log);
    const piece = new Uint8Array(r.bytes());
    if (pieces === undefined) this.#pieces.set(log, [piece]);
    else pieces.push(piece);
  }

  #batchPart(r: Reader): void {
    const log = readLog(r);
    const fromClock = r.varuint();
    const toClock = r.varuint();
    const lamport = r.varuint();
    this.#target.batchPart({ log, fromClock, toClock, lamport, update: new Uint8Array(r.bytes()) });
  }

  #end(r: Reader): void {
    const digests = new Map<LogId, number>();
    for (let n = r.count(6); n > 0; n--) digests.set(readLog(r), r.varuint());
    for (const [log, position] of this.#logs) {
      const pieces = this.#pieces.get(log) ?? [];
      const doc = this.#target.log(log, position, pieces.length === 1 ? pieces[0]! : concatBytes(pieces));
      this.#pieces.delete(log);
      if (doc.digest !== digests.get(log))
        throw new MalformedError(`the snapshot's copy of ${logName(log)} has the wrong digest`);
    }
    this.#ended = true;
  }
}

function readIdentity(r: Reader): NonNullable<SnapshotState['identity']> {
  const log = readLog(r);
  const striding = r.u8() === 1;
  const current = r.varuint();
  const lastSingle = r.varuint();
  const floor = r.varuint();
  const lamport = r.varuint();
  return { log, revisions: { slot: slotOf(log), striding, current, lastSingle, floor }, lamport };
}
