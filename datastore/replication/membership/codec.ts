/**
 * The encoding of configurations and join requests, on disk and between replicas. Each begins with a version
 * (u8), then:
 *
 *     configuration  varuint number · varuint members × { i64 id · bytes name · u8 slot · u8 standing
 *                    · u8 has log · [u32 incarnation] · varuint URLs × bytes }
 *                    · varuint removed × { u8 slot, u32 incarnation · varuint number }
 *     join request   bytes token · bytes cluster id (empty: unknown) · bytes name · u8 has slot · [u8 slot]
 *                    · u32 incarnation · varuint URLs × bytes
 *                    · varuint earlier logs × { u8 slot, u32 incarnation } · i64 id
 *     join response  u8 result · bytes reason · bytes cluster id · i64 id · u8 slot
 *                    · bytes configuration (empty: none)
 *
 * Texts are UTF-8.
 */
import { MalformedError, Reader, Writer } from '../../base/bytes.ts';
import { incarnationOf, logId, slotOf, type LogId } from '../types.ts';
import type { Configuration, ConfiguredMember, Joiner, RemovedLog, MemberStanding } from './configuration.ts';

const VERSION = 1;
const standings: readonly MemberStanding[] = ['voting', 'added', 'evicted'];

const writeLog = (w: Writer, log: LogId): Writer => w.u8(slotOf(log)).u32(incarnationOf(log));
function readLog(r: Reader): LogId {
  const slot = r.u8();
  return logId(slot, r.u32());
}
function writeTexts(w: Writer, texts: readonly string[]): void {
  w.varuint(texts.length);
  for (const text of texts) w.utf8(text);
}
function readTexts(r: Reader): string[] {
  const texts: string[] = [];
  for (let n = r.count(1); n > 0; n--) texts.push(r.utf8());
  return texts;
}
/** Ids are unsigned, but Writer and Reader have only signed integers of 64 bits. */
const writeId = (w: Writer, id: bigint): Writer => w.i64(BigInt.asIntN(64, id));
const readId = (r: Reader): bigint => BigInt.asUintN(64, r.i64());

function version(r: Reader): void {
  const found = r.u8();
  if (found !== VERSION) throw new MalformedError(`membership has unknown version ${found}`);
}

export function encodeConfiguration({ number, members, removed }: Configuration): Uint8Array {
  const w = new Writer().u8(VERSION).varuint(number).varuint(members.length);
  for (const { id, name, slot, log, peerURLs, standing } of members) {
    writeId(w, id)
      .utf8(name)
      .u8(slot)
      .u8(standings.indexOf(standing))
      .u8(log === null ? 0 : 1);
    if (log !== null) w.u32(incarnationOf(log));
    writeTexts(w, peerURLs);
  }
  w.varuint(removed.length);
  for (const entry of removed) writeLog(w, entry.log).varuint(entry.number);
  return w.take();
}

/** @throws MalformedError */
export function decodeConfiguration(bytes: Uint8Array): Configuration {
  const r = new Reader(bytes);
  version(r);
  const number = r.varuint();
  const members: ConfiguredMember[] = [];
  for (let n = r.count(13); n > 0; n--) {
    const id = readId(r);
    const name = r.utf8();
    const slot = r.u8();
    const standing = standings[r.u8()];
    if (standing === undefined) throw new MalformedError('unknown standing of a member');
    const log = r.u8() === 0 ? null : logId(slot, r.u32());
    members.push({ id, name, slot, standing, log, peerURLs: readTexts(r) });
  }
  const removed: RemovedLog[] = [];
  for (let n = r.count(6); n > 0; n--) {
    const log = readLog(r);
    removed.push({ log, number: r.varuint() });
  }
  r.end();
  return { number, members, removed };
}

/** A request to join the cluster. */
export interface JoinRequest extends Joiner {
  readonly token: string;
  /** Empty: the joiner does not know it yet. */
  readonly clusterId: string;
}

export function encodeJoinRequest(request: JoinRequest): Uint8Array {
  const w = new Writer().u8(VERSION);
  w.utf8(request.token)
    .utf8(request.clusterId)
    .utf8(request.name)
    .u8(request.slot === null ? 0 : 1);
  if (request.slot !== null) w.u8(request.slot);
  w.u32(request.incarnation);
  writeTexts(w, request.peerURLs);
  w.varuint(request.earlier.length);
  for (const log of request.earlier) writeLog(w, log);
  return writeId(w, request.id).take();
}

/** @throws MalformedError */
export function decodeJoinRequest(bytes: Uint8Array): JoinRequest {
  const r = new Reader(bytes);
  version(r);
  const token = r.utf8();
  const clusterId = r.utf8();
  const name = r.utf8();
  const slot = r.u8() === 0 ? null : r.u8();
  const incarnation = r.u32();
  const peerURLs = readTexts(r);
  const earlier: LogId[] = [];
  for (let n = r.count(5); n > 0; n--) earlier.push(readLog(r));
  const id = readId(r);
  r.end();
  return { token, clusterId, name, slot, incarnation, peerURLs, earlier, id };
}

/**
 * - joined: the configuration in the response lists the joiner.
 * - bootstrap: the cluster is new, and nothing has to be decided for the joiner.
 * - refused: an operator has to change something before another attempt makes sense.
 * - retry: not now.
 * - outdated: the log that the joiner would write, or its data, was removed from the cluster, perhaps before
 *   it learned that it had been admitted. It must ask again with a new incarnation.
 */
export type JoinResult = 'joined' | 'bootstrap' | 'refused' | 'retry' | 'outdated';
const results: readonly JoinResult[] = ['joined', 'bootstrap', 'refused', 'retry', 'outdated'];

export interface JoinResponse {
  readonly result: JoinResult;
  readonly reason: string;
  readonly clusterId: string;
  readonly id: bigint;
  readonly slot: number;
  readonly configuration: Configuration | null;
}

export function encodeJoinResponse({
  result,
  reason,
  clusterId,
  id,
  slot,
  configuration,
}: JoinResponse): Uint8Array {
  const w = new Writer().u8(VERSION).u8(results.indexOf(result));
  writeId(w.utf8(reason).utf8(clusterId), id).u8(slot);
  return w.bytes(configuration === null ? new Uint8Array(0) : encodeConfiguration(configuration)).take();
}

/** @throws MalformedError */
export function decodeJoinResponse(bytes: Uint8Array): JoinResponse {
  const r = new Reader(bytes);
  version(r);
  const result = results[r.u8()];
  if (result === undefined) throw new MalformedError('unknown result of a join request');
  const reason = r.utf8();
  const clusterId = r.utf8();
  const id = readId(r);
  const slot = r.u8();
  const configuration = r.bytes();
  r.end();
  return {
    result,
    reason,
    clusterId,
    id,
    slot,
    configuration: configuration.length === 0 ? null : decodeConfiguration(configuration),
  };
}
