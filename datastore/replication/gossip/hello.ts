/**
 * The first message of each side. Its layout never changes, so that two replicas of any versions can tell
 * each other who they are and why they do not connect. Later versions add fields at the end, and earlier
 * versions skip them.
 *
 *     magic (4 bytes "EdSt") | lowest and highest protocol version | cluster id | member id (8 bytes)
 *     | name | slot | log | run | start time, wall clock ms | configuration number | state | proof
 *     | from version 2 on: log that this one continues + 1, or 0
 *     | if the member is in a group: the byte "G", and its name
 *     | if it offers compression: the byte "Z"
 *     | if it is in a group, from 0.8.0 on: the byte "Q", and 1 if it counts revisions by 1, otherwise 0
 *     | if it is in a group, from 0.9.0 on: the byte "W"
 */
import * as encoding from 'lib0/encoding';
import * as decoding from 'lib0/decoding';
import { limits } from '../../base/limits.ts';
import type { LogId } from '../types.ts';
import { stateByNumber, stateNumber, type MemberState } from './member-state.ts';

export interface Hello {
  readonly versionMin: number;
  readonly versionMax: number;
  readonly clusterId: string;
  readonly memberId: bigint;
  readonly name: string;
  readonly slot: number;
  /** The log that this member writes. */
  readonly log: LogId;
  /** Random, drawn at each start of the process: tells a restarted process from a clone. */
  readonly run: string;
  readonly startedWallMs: number;
  readonly configNumber: number;
  readonly state: MemberState;
  /** Empty. Earlier versions reject peers that send another value than they do. */
  readonly proof: Uint8Array;
  /**
   * The log that the configuration lists for this member, if it writes another one for now, because the other
   * members have not all verified its data directory yet.
   */
  readonly continuedLog?: LogId | null;
  /** --group. Absent or empty: none. */
  readonly group?: string;
  /** --peer-compression. */
  readonly compresses?: boolean | undefined;
  /** Absent outside a group, and up to 0.7.0. */
  readonly revisions?: 'by one' | 'strides' | undefined;
  /** Absent outside a group, and up to 0.8.0. */
  readonly knowsWitnesses?: boolean;
}

const MAGIC = Uint8Array.of(0x45, 0x64, 0x53, 0x74);
const GROUP_TAG = 0x47;
const COMPRESSION_TAG = 0x5a;
const QUORUM_TAG = 0x51;
const WITNESS_TAG = 0x57;
const MEMBER_ID_BYTES = 8;
/** The first version with `continuedLog`. */
const CONTINUES_VERSION = 2;
const utf8 = new TextDecoder('utf-8', { fatal: true });

export function encodeHello(to: encoding.Encoder, hello: Hello): void {
  encoding.writeUint8Array(to, MAGIC);
  encoding.writeVarUint(to, hello.versionMin);
  encoding.writeVarUint(to, hello.versionMax);
  encoding.writeVarString(to, hello.clusterId);
  const id = new Uint8Array(MEMBER_ID_BYTES);
  new DataView(id.buffer).setBigUint64(0, hello.memberId);
  encoding.writeUint8Array(to, id);
  encoding.writeVarString(to, hello.name);
  encoding.writeVarUint(to, hello.slot);
  encoding.writeVarUint(to, hello.log);
  encoding.writeVarString(to, hello.run);
  encoding.writeVarUint(to, hello.startedWallMs);
  encoding.writeVarUint(to, hello.configNumber);
  encoding.writeVarUint(to, stateNumber(hello.state));
  encoding.writeVarUint8Array(to, hello.proof);
  if (hello.versionMax >= CONTINUES_VERSION)
    encoding.writeVarUint(to, hello.continuedLog == null ? 0 : hello.continuedLog + 1);
  if (hello.group) {
    encoding.writeUint8(to, GROUP_TAG);
    encoding.writeVarString(to, hello.group);
  }
  if (hello.compresses === true) encoding.writeUint8(to, COMPRESSION_TAG);
  if (hello.group && hello.revisions !== undefined)
    encoding.writeUint8Array(to, Uint8Array.of(QUORUM_TAG, Number(hello.revisions === 'by one')));
  if (hello.group && hello.knowsWitnesses === true) encoding.writeUint8(to, WITNESS_TAG);
}

function readNumber(from: decoding.Decoder, below: number): number {
  const n = decoding.readVarUint(from);
  if (!(n < below)) throw new Error('number out of range');
  return n;
}

function readText(from: decoding.Decoder): string {
  const bytes = decoding.readVarUint8Array(from);
  if (bytes.length > limits.hello_text_bytes) throw new Error('text too long');
  return utf8.decode(bytes);
}

/** Whether the optional field with this tag comes next. */
function readTag(from: decoding.Decoder, tag: number): boolean {
  if (from.arr[from.pos] !== tag) return false;
  from.pos++;
  return true;
}

/** @throws Error if it is not a hello */
export function decodeHello(from: decoding.Decoder): Hello {
  if (from.arr.length > limits.hello_bytes) throw new Error('hello too long');
  const magic = decoding.readUint8Array(from, MAGIC.length);
  if (!magic.every((byte, i) => byte === MAGIC[i])) throw new Error('not a hello');
  const versionMin = readNumber(from, 65_536);
  const versionMax = readNumber(from, 65_536);
  const clusterId = readText(from);
  const id = decoding.readUint8Array(from, MEMBER_ID_BYTES);
  const hello = {
    versionMin,
    versionMax,
    clusterId,
    memberId: new DataView(id.buffer, id.byteOffset, MEMBER_ID_BYTES).getBigUint64(0),
    name: readText(from),
    slot: readNumber(from, limits.slots),
    log: readNumber(from, limits.slots * 4_294_967_296),
    run: readText(from),
    startedWallMs: readNumber(from, Number.MAX_SAFE_INTEGER),
    configNumber: readNumber(from, Number.MAX_SAFE_INTEGER),
    state: stateByNumber(readNumber(from, 256)),
    proof: decoding.readVarUint8Array(from).slice(),
  };
  const continues = versionMax >= CONTINUES_VERSION ? readNumber(from, limits.slots * 4_294_967_296 + 1) : 0;
  const group = readTag(from, GROUP_TAG) ? readText(from) : '';
  return {
    ...hello,
    ...(continues === 0 ? {} : { continuedLog: continues - 1 }),
    ...(group === '' ? {} : { group }),
    ...(readTag(from, COMPRESSION_TAG) ? { compresses: true } : {}),
    ...(readTag(from, QUORUM_TAG) ? { revisions: readNumber(from, 2) === 1 ? 'by one' : 'strides' } : {}),
    ...(readTag(from, WITNESS_TAG) ? { knowsWitnesses: true } : {}),
  };
}
