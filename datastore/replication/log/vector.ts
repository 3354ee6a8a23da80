/** Vectors: how much of each log a replica holds. */
import type { Reader, Writer } from '../../base/bytes.ts';
import { incarnationOf, logId, slotOf, type LogId } from '../types.ts';

export interface LogPosition {
  /** The Yjs clock of the log's owner. */
  readonly clock: number;
  /** The highest Lamport counter that the owner had used by then. */
  readonly lamport: number;
}
export type Vector = ReadonlyMap<LogId, LogPosition>;

/** `u8 slot, u32 incarnation`. */
export const writeLog = (w: Writer, log: LogId): Writer => w.u8(slotOf(log)).u32(incarnationOf(log));
export function readLog(r: Reader): LogId {
  const slot = r.u8();
  return logId(slot, r.u32());
}

/** `varuint n × { log, varuint clock, varuint lamport }`. */
export function writeVector(w: Writer, vector: Vector): void {
  w.varuint(vector.size);
  for (const [log, { clock, lamport }] of vector) writeLog(w, log).varuint(clock).varuint(lamport);
}
export function readVector(r: Reader): Map<LogId, LogPosition> {
  const vector = new Map<LogId, LogPosition>();
  for (let n = r.count(7); n > 0; n--) {
    const log = readLog(r);
    const clock = r.varuint();
    vector.set(log, { clock, lamport: r.varuint() });
  }
  return vector;
}

/** `varuint n × { log, varuint digest }`. */
export function writeDigests(w: Writer, digests: ReadonlyMap<LogId, number>): Writer {
  w.varuint(digests.size);
  for (const [log, digest] of digests) writeLog(w, log).varuint(digest);
  return w;
}
export function readDigests(r: Reader): Map<LogId, number> {
  const digests = new Map<LogId, number>();
  for (let n = r.count(6); n > 0; n--) digests.set(readLog(r), r.varuint());
  return digests;
}
