/**
 * Frames: what replicas send each other. A frame is applied as a whole, once everything that its updates
 * depend on is there (protocol rule 5).
 *
 *     u8       format version, 1
 *     u8       kind: 0 = push (the sender's updates of one group commit), 1 = anti-entropy (everything
 *              that was missing in all logs), 2 = repair (everything there is)
 *     log      log of the sender
 *     vector   dependencies: what the sender held when it made the updates
 *     varuint  n updates, each:
 *       log      the log that it belongs to
 *       varuint  fromClock, toClock, highest Lamport counter of the log's owner
 *       bytes    a sync message of y-protocols with one V1 update: type 2 in a push, otherwise type 1
 *     varuint  newest retirement that the sender knows (retirements.ts)
 *     varuint  n retired logs that the receiver may not know, each: log, varuint final clock, lamport, at
 *     varuint  n digests of the logs at `dependencies`, only in a repair, each: log, varuint digest
 *     varuint  n reports, each:
 *       log      log of the member
 *       varuint  sequence, configuration number (or REPORT_IGNORED), newest retirement
 *       vector   what the member durably holds
 *     u32      CRC-32 of everything before; Yjs does not notice most bit flips in an update
 *
 * A log is `u8 slot, u32 incarnation`, a vector `varuint n × { log, varuint clock, varuint lamport }`.
 */
import { crc32 } from 'node:zlib';
import { messageYjsSyncStep2, messageYjsUpdate, writeUpdate } from 'y-protocols/sync';
import { limits } from '../../base/limits.ts';
import { MalformedError, Reader, varuintLength, Writer } from '../../base/bytes.ts';
import { encodedBytes, encoderFor } from '../../base/encoder.ts';
import type { LogUpdate } from './log-update.ts';
import { crcOf } from './record.ts';
import { readRetirements, writeRetirements, type Retirement } from './retirements.ts';
import type { LogId } from '../types.ts';
import {
  readDigests,
  readLog,
  readVector,
  writeDigests,
  writeLog,
  writeVector,
  type Vector,
} from './vector.ts';

export const FRAME_VERSION = 1;
export const FrameKind = { push: 0, antiEntropy: 1, repair: 2 } as const;
export type FrameKind = (typeof FrameKind)[keyof typeof FrameKind];

/**
 * Configuration number in the report of a replica whose disk is not verified. The disk may be a copy of one
 * that is still in use elsewhere, or older than the original was. Peers use such a report to verify their own
 * disks. They do not count it as a replica that holds anything, because the original may not hold it. (A
 * version that does not know this value sees an unknown configuration, and forgets no deletions meanwhile.)
 */
export const REPORT_IGNORED = 2 ** 32 - 1;

/** What a member durably holds, as it reports it. */
export interface Report {
  readonly log: LogId;
  /** Grows with every change, also across restarts. */
  readonly sequence: number;
  /** The newest membership configuration that the member knows. */
  readonly configNumber: number;
  /** `at` of the newest retirement that the member knows. */
  readonly newestRetirement: number;
  /** Does not include retired logs. */
  readonly held: Vector;
}

export interface Frame {
  readonly kind: FrameKind;
  readonly sender: LogId;
  readonly dependencies: Vector;
  readonly updates: readonly LogUpdate[];
  readonly newestRetirement: number;
  readonly retired: ReadonlyMap<LogId, Retirement>;
  readonly digests: ReadonlyMap<LogId, number>;
  readonly reports: readonly Report[];
}

export function encodeFrame(frame: Frame): Uint8Array<ArrayBuffer> {
  let bytes = 256;
  for (const { update } of frame.updates) bytes += update.length + 32;
  const w = new Writer(bytes);
  writeLog(w.u8(FRAME_VERSION).u8(frame.kind), frame.sender);
  writeVector(w, frame.dependencies);
  w.varuint(frame.updates.length);
  for (const { log, fromClock, toClock, lamport, update } of frame.updates) {
    writeLog(w, log).varuint(fromClock).varuint(toClock).varuint(lamport);
    writeSyncMessage(w, frame.kind, update);
  }
  writeRetirements(w.varuint(frame.newestRetirement), frame.retired);
  writeDigests(w, frame.digests);
  w.varuint(frame.reports.length);
  for (const report of frame.reports) writeReport(w, report);
  // The writer is not used again, so its memory need not be copied.
  return w.u32(crc32(w.view())).view();
}

function writeSyncMessage(w: Writer, kind: FrameKind, update: Uint8Array): void {
  const length = 1 + varuintLength(update.length) + update.length;
  if (kind === FrameKind.push) {
    const message = encoderFor(length);
    writeUpdate(message, update);
    w.bytes(encodedBytes(message));
  } else {
    // `writeSyncStep2` would encode all that the peer lacks at once, but a response is sent in pieces.
    w.varuint(length).varuint(messageYjsSyncStep2).bytes(update);
  }
}

/**
 * Checks the CRC and decodes. The updates are views into `bytes` and have not been validated.
 * @throws MalformedError
 */
export function decodeFrame(bytes: Uint8Array): Frame {
  if (bytes.length > limits.long_message_bytes) throw new MalformedError('frame too large');
  const end = bytes.length - 4;
  if (end < 0) throw new MalformedError('frame too short');
  if (crc32(bytes.subarray(0, end)) !== crcOf(bytes)) throw new MalformedError('frame with a wrong CRC');
  const r = new Reader(bytes, 0, end);
  const version = r.u8();
  if (version !== FRAME_VERSION) throw new MalformedError(`frame of version ${version}`);
  const kind = r.u8() as FrameKind;
  if (kind > FrameKind.repair) throw new MalformedError(`frame of kind ${kind}`);
  const sender = readLog(r);
  const dependencies = readVector(r);
  const updates: LogUpdate[] = [];
  for (let n = r.count(10); n > 0; n--) updates.push(readUpdate(r, kind));
  const newestRetirement = r.varuint();
  const retired = readRetirements(r);
  const digests = readDigests(r);
  const reports: Report[] = [];
  for (let n = r.count(8); n > 0; n--) reports.push(readReport(r));
  r.end();
  return { kind, sender, dependencies, updates, newestRetirement, retired, digests, reports };
}

/** The readers of y-protocols apply an update as they read it, but it must be validated first. */
function readUpdate(r: Reader, kind: FrameKind): LogUpdate {
  const log = readLog(r);
  const fromClock = r.varuint();
  const toClock = r.varuint();
  if (toClock < fromClock) throw new MalformedError('update whose clock goes back');
  const lamport = r.varuint();
  if (lamport >= limits.lamport_max) throw new MalformedError('Lamport counter out of range');
  const message = new Reader(r.bytes());
  if (message.varuint() !== (kind === FrameKind.push ? messageYjsUpdate : messageYjsSyncStep2))
    throw new MalformedError('sync message of the wrong type');
  const update = message.bytes();
  message.end();
  return { log, fromClock, toClock, lamport, update };
}

export function writeReport(w: Writer, report: Report): void {
  const { log, sequence, configNumber, newestRetirement, held } = report;
  writeLog(w, log).varuint(sequence).varuint(configNumber).varuint(newestRetirement);
  writeVector(w, held);
}

/** @throws MalformedError */
export function readReport(r: Reader): Report {
  const log = readLog(r);
  const sequence = r.varuint();
  const configNumber = r.varuint();
  const newestRetirement = r.varuint();
  return { log, sequence, configNumber, newestRetirement, held: readVector(r) };
}
