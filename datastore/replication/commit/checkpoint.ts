/**
 * The replica's part of a checkpoint, as a sequence of chunks: a header, the logs, and the digests that they
 * must have when they are loaded. Records are named by their ids in the storage engine, which is loaded
 * first.
 *
 *     0 header     u8 format version (2), u8 initialised
 *                  [log, u8 striding, varuint current revision, last revision counted by 1, floor,
 *                  Lamport counter]
 *                  varuint `at` of the newest retirement, sum of the final clocks of all retired logs,
 *                  the retirements that are remembered (retirements.ts)
 *                  vector of the logs
 *                  varuint n × log: earlier logs of this disk (since version 2)
 *     4 log        log, bytes of the hollow document as a V1 update, varuint number of the next segment,
 *                  varuint n × { varuint group, number, varuint n × u32 record }
 *     5 staged     log, varuint fromClock, toClock, lamport, blob: an update of a sync batch without an end
 *     2 end        varuint n × { log, varuint digest }
 *
 * The snapshots of earlier releases have these in place of 4 and 5:
 *
 *     1 piece      log, bytes: the next part of the whole document, a V1 update
 *     3 batchPart  log, varuint fromClock, toClock, lamport, bytes
 *
 * Members and their reports are not included. They become known again with the first peer.
 */
import { concatBytes, MalformedError, Reader, Writer } from '../../base/bytes.ts';
import type { Chunk } from '../../disk/tables/table.ts';
import type { LogDoc } from '../log/log-doc.ts';
import type { UpdateHead } from '../log/log-update.ts';
import type { Logs } from '../log/logs.ts';
import { readRetirements, writeRetirements } from '../log/retirements.ts';
import type { RevisionState } from './revisions.ts';
import type { StagedUpdate } from './staged-updates.ts';
import { logName, slotOf, type LogId } from '../types.ts';
import { readLog, readVector, writeLog, writeVector, type LogPosition } from '../log/vector.ts';

const VERSION = 2;
const VERSION_MIN = 1;
const HEADER = 0;
const PIECE = 1;
const END = 2;
const BATCH_PART = 3;
const LOG = 4;
const STAGED = 5;

export interface SavedIdentity {
  readonly log: LogId;
  readonly revisions: RevisionState;
  readonly lamport: number;
}

/** @param identity null if the replica has not been initialised */
export function captureLogs(
  identity: SavedIdentity | null,
  logs: Logs,
  staged: readonly StagedUpdate[],
): Chunk[] {
  const docs = [...logs.docs.values()];
  const header = encodeHeader(identity, logs);
  const end = encodeEnd(docs);
  return [
    () => header,
    ...docs.map(captureLog),
    ...staged.map((update) => () => encodeStaged(update)),
    () => end,
  ];
}

function captureLog(doc: LogDoc): Chunk {
  const write = doc.capture();
  return () => {
    const w = writeLog(new Writer().u8(LOG), doc.log);
    write(w);
    return w.view();
  };
}

const encodeStaged = ({ log, fromClock, toClock, lamport, blob }: StagedUpdate): Uint8Array =>
  writeLog(new Writer().u8(STAGED), log)
    .varuint(fromClock)
    .varuint(toClock)
    .varuint(lamport)
    .varuint(blob.id)
    .view();

function encodeHeader(identity: SavedIdentity | null, logs: Logs): Uint8Array {
  const { formerOwn, retired } = logs;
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
  writeVector(w, logs.vector());
  w.varuint(formerOwn.size);
  for (const log of formerOwn) writeLog(w, log);
  return w.take();
}

function encodeEnd(docs: readonly LogDoc[]): Uint8Array {
  const w = new Writer().u8(END).varuint(docs.length);
  for (const doc of docs) writeLog(w, doc.log).varuint(doc.digest);
  return w.take();
}

/** Receives what a loader decodes. */
export interface LoaderTarget {
  readonly logs: Logs;
  identify(identity: SavedIdentity): void;
  stage(update: StagedUpdate): void;
}

/** Decodes the chunks in order. Throws a `MalformedError` if they are damaged or a digest differs. */
export class LogsLoader {
  readonly #target: LoaderTarget;
  #logs: Map<LogId, LogPosition> = new Map();
  readonly #pieces = new Map<LogId, Uint8Array[]>();
  #ended = false;

  constructor(target: LoaderTarget) {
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
    else if (kind === LOG) this.#log(r);
    else if (kind === BATCH_PART || kind === STAGED) this.#staged(r, kind);
    else throw new MalformedError(`snapshot chunk of kind ${kind}`);
    r.end();
  }

  #header(r: Reader): void {
    const version = r.u8();
    if (version < VERSION_MIN || version > VERSION)
      throw new MalformedError(`snapshot of version ${version}`);
    const identity = r.u8() === 0 ? null : readIdentity(r);
    const { logs } = this.#target;
    const newest = r.varuint();
    const clocks = r.varuint();
    for (const [log, retirement] of readRetirements(r)) logs.retired.add(log, retirement);
    logs.retired.restore(newest, clocks);
    this.#logs = readVector(r);
    if (version >= 2) for (let n = r.count(5); n > 0; n--) logs.formerOwn.add(readLog(r));
    if (identity !== null) this.#target.identify(identity);
  }

  #log(r: Reader): void {
    const log = readLog(r);
    const position = this.#logs.get(log);
    if (position === undefined) throw new MalformedError('checkpoint of an unknown log');
    this.#target.logs.open(log).load(r, position.lamport);
  }

  #piece(r: Reader): void {
    const log = readLog(r);
    if (!this.#logs.has(log)) throw new MalformedError('snapshot piece of an unknown log');
    const pieces = this.#pieces.get(log);
    const piece = new Uint8Array(r.bytes());
    if (pieces === undefined) this.#pieces.set(log, [piece]);
    else pieces.push(piece);
  }

  #staged(r: Reader, kind: number): void {
    const { storage } = this.#target.logs;
    const head: UpdateHead = {
      log: readLog(r),
      fromClock: r.varuint(),
      toClock: r.varuint(),
      lamport: r.varuint(),
    };
    const blob = kind === STAGED ? storage.loadBlob(r.varuint()) : storage.addBlob(new Uint8Array(r.bytes()));
    this.#target.stage({ ...head, blob });
  }

  #end(r: Reader): void {
    const digests = new Map<LogId, number>();
    for (let n = r.count(6); n > 0; n--) digests.set(readLog(r), r.varuint());
    const { logs } = this.#target;
    for (const [log, { clock, lamport }] of this.#logs) {
      const doc = logs.open(log);
      const pieces = this.#pieces.get(log)?.splice(0);
      // Their records stay in memory until the first checkpoint has written them to record files.
      if (pieces !== undefined)
        doc.apply({ log, fromClock: 0, toClock: clock, lamport, update: concatBytes(pieces.splice(0)) });
      logs.noteLamport(log, lamport);
      if (doc.digest !== digests.get(log))
        throw new MalformedError(`the snapshot's copy of ${logName(log)} has the wrong digest`);
    }
    this.#ended = true;
  }
}

function readIdentity(r: Reader): SavedIdentity {
  const log = readLog(r);
  const striding = r.u8() === 1;
  const current = r.varuint();
  const lastSingle = r.varuint();
  const floor = r.varuint();
  const lamport = r.varuint();
  return { log, revisions: { slot: slotOf(log), striding, current, lastSingle, floor }, lamport };
}
