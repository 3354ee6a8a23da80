/**
 * What members tell each other every second about all members:
 *
 *     varuint  the highest beat in the list
 *     varuint  n members, each: u8 slot, varuint how far its beat is below that (liveness.ts)
 *     varuint  the highest number in the list
 *     varuint  n reports, each: log, varuint how far the number of the newest known report is below that
 *     varuint  n members that the sender agrees to evict, each: u8 slot
 */
import { Reader, Writer } from '../../base/bytes.ts';
import { readLog, writeLog } from '../log/vector.ts';
import type { LogId } from '../types.ts';

export interface Pulse {
  /** By slot. */
  readonly beats: ReadonlyMap<number, number>;
  /** The numbers of the newest reports that the sender knows: see `ReplicaPort.reportNumbers`. */
  readonly reports: ReadonlyMap<LogId, number>;
  /** Slots of the members that have been away from the sender for so long that it agrees to evict them. */
  readonly absent: readonly number[];
}

const highest = (numbers: Iterable<number>): number => {
  let max = 0;
  for (const number of numbers) max = Math.max(max, number);
  return max;
};

export function encodePulse({ beats, reports, absent }: Pulse): Uint8Array {
  const w = new Writer(64 + beats.size * 3 + reports.size * 8);
  const beat = highest(beats.values());
  w.varuint(beat).varuint(beats.size);
  for (const [slot, own] of beats) w.u8(slot).varuint(beat - own);
  const number = highest(reports.values());
  w.varuint(number).varuint(reports.size);
  for (const [log, own] of reports) writeLog(w, log).varuint(number - own);
  w.varuint(absent.length);
  for (const slot of absent) w.u8(slot);
  return w.take();
}

/** @throws MalformedError */
export function decodePulse(bytes: Uint8Array): Pulse {
  const r = new Reader(bytes);
  const beats = new Map<number, number>();
  const beat = r.varuint();
  for (let n = r.count(2); n > 0; n--) beats.set(r.u8(), Math.max(0, beat - r.varuint()));
  const reports = new Map<LogId, number>();
  const number = r.varuint();
  for (let n = r.count(6); n > 0; n--) reports.set(readLog(r), Math.max(0, number - r.varuint()));
  const absent: number[] = [];
  for (let n = r.count(1); n > 0; n--) absent.push(r.u8());
  r.end();
  return { beats, reports, absent };
}
