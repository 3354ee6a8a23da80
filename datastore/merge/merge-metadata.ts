/**
 * What the write of a Kubernetes object carries beside its value, so that it can be merged: when the object
 * was created, and the dots of its fields (dots.ts). It follows the value in the record
 * (replication/log/record.ts).
 *
 *     u8       format version, 2
 *     u32      the id of the author's merge table (tables.ts), on which the paths depend
 *     varuint  number of stamps; for each: u8 slot · u32 incarnation · varuint Lamport counter
 *     varuint  created: an index, see below
 *     varuint  default dot: an index
 *     varuint  number of exceptions; for each: u8 start of the path (an index into `PATH_PREFIXES`) ·
 *              varuint length and the rest of the path (UTF-8) · varuint index
 *
 * An index is 0 for the stamp of the record itself, 1 for a stable dot, and from 2 on a stamp of the list.
 *
 * In a merge record the siblings that it replaces follow: a varuint for their number, and their stamps.
 * Earlier versions of the program do not read that far.
 *
 * There are three other kinds of metadata. Earlier versions of the program ignore them, and take the value
 * for one that does not merge by field:
 *
 *     u8       3: the write knows deletions that not all members hold (known-deletions.ts)
 *     varuint  number of deletions; for each: the stamps of the object's creation and of the deletion
 *              metadata of version 2, unless the write is a deletion itself
 *
 *     u8       4: the value does not merge by field, and the write is not the one that created its key
 *              the stamp of the creation; nothing if all members know it
 *
 *     u8       5: a merge record of a deletion, or of a value that does not merge by field
 *              the siblings that it replaces
 *
 * Such a stamp is a varuint Lamport counter, and unless that is 0, for the record itself, u8 slot · u32
 * incarnation. Integers are little-endian, varuints LEB128.
 */
import { MalformedError, Reader, Writer } from '../base/bytes.ts';
import { incarnationOf, logId, slotOf, type Stamp } from '../base/stamp.ts';
import { limits } from './codec/limits.ts';
import { Dots, sameStamp, STABLE_DOT } from './dots.ts';

const VERSION = 2;
const WITH_DELETIONS = 3;
const CREATION_ONLY = 4;
const SIBLINGS_ONLY = 5;
const OWN_INDEX = 0;
const STABLE_INDEX = 1;
const FIRST_LISTED_INDEX = 2;

/**
 * How the paths begin that nearly every update changes. They are kept short, because the metadata of each
 * object stays in memory. Part of the format: append only. The first match is used.
 */
const PATH_PREFIXES = [
  'metadata/generation',
  'metadata/annotations/',
  'metadata/labels/',
  'metadata/managedFields/[["',
  'metadata/',
  'spec/template/',
  'spec/',
  'status/{rest}',
  'status/conditions/[["',
  'status/',
  '',
] as const;

/** Stands for the stamp of a write that has no record yet. */
export const OWN_DOT: Stamp = { lamport: Number.MAX_SAFE_INTEGER, log: -1 };

/** Of a write that counts as a change of every field. */
export const replacedObjectDots = (created: Stamp): Dots => new Dots(created, OWN_DOT, NONE);

/** An object that was deleted. */
export interface KnownDeletion {
  /** When the object was created. */
  readonly created: Stamp;
  readonly deletion: Stamp;
}

/** The creation of a key that all members know. */
const KNOWN_CREATION = Uint8Array.of(CREATION_ONLY);

/**
 * @param own the stamp of the record
 * @param tables the id of the merge table by which the paths will be read
 * @returns null if the metadata was made under other tables, or in another version of the format
 * @throws MalformedError if it is damaged, which the CRC of the record should prevent
 */
export function decodeMetadata(bytes: Uint8Array, own: Stamp, tables: number): Dots | null {
  return read(bytes, own, tables, null);
}

/**
 * The same for a write that replaces this one: dots that have become stable are `STABLE_DOT`, and fields that
 * have the default dot then are not listed. If all dots are stable, the paths are not read at all.
 */
export function decodeForOverwrite(
  bytes: Uint8Array,
  own: Stamp,
  tables: number,
  isStable: (stamp: Stamp) => boolean,
): Dots | null {
  return read(bytes, own, tables, isStable);
}

/** The id of the table under which an object was written; null if the value does not merge by field. */
export function decodeTable(bytes: Uint8Array): number | null {
  return readTable(new Reader(bytes), OWN_DOT);
}

/** Only the dot of the object's creation, which does not depend on the table. */
export function decodeCreationDot(bytes: Uint8Array, own: Stamp): Stamp | null {
  const r = new Reader(bytes);
  const stamps = readStamps(r, own, null);
  return stamps === null ? null : readDot(r, stamps);
}

function read(
  bytes: Uint8Array,
  own: Stamp,
  tables: number,
  isStable: ((stamp: Stamp) => boolean) | null,
): Dots | null {
  const r = new Reader(bytes);
  const stamps = readStamps(r, own, tables);
  if (stamps === null) return null;
  const created = readDot(r, stamps);
  if (isStable !== null) {
    let allStable = true;
    for (let i = 0; i < stamps.length; i++) {
      if (i === STABLE_INDEX) continue;
      if (isStable(stamps[i]!)) stamps[i] = STABLE_DOT;
      else allStable = false;
    }
    // The usual case.
    if (allStable) return new Dots(created, STABLE_DOT, NONE);
  }
  const defaultDot = readDot(r, stamps);
  const exceptions = new Map<string, Stamp>();
  for (let left = r.count(3); left > 0; left--) {
    const prefix = PATH_PREFIXES[r.u8()];
    if (prefix === undefined) throw new MalformedError('unknown path prefix in merge metadata');
    const rest = r.utf8();
    const dot = readDot(r, stamps);
    if (isStable === null || !sameStamp(dot, defaultDot)) exceptions.set(prefix + rest, dot);
  }
  return new Dots(created, defaultDot, exceptions);
}

const NONE: ReadonlyMap<string, Stamp> = new Map();

function readTable(r: Reader, own: Stamp): number | null {
  let version = r.u8();
  if (version === WITH_DELETIONS) {
    readDeletions(r, own);
    version = r.u8();
  }
  return version === VERSION ? r.u32() : null;
}

/** The stamps by index. Null if the metadata was made under other tables, or in another version. */
function readStamps(r: Reader, own: Stamp, tables: number | null): Stamp[] | null {
  const writtenUnder = readTable(r, own);
  if (writtenUnder === null || (tables !== null && writtenUnder !== tables)) return null;
  const stamps: Stamp[] = [{ lamport: own.lamport, log: own.log }, STABLE_DOT];
  for (let left = r.count(6); left > 0; left--) {
    const slot = r.u8();
    const log = logId(slot, r.u32());
    stamps.push({ lamport: r.varuint(), log });
  }
  return stamps;
}

function readDot(r: Reader, stamps: readonly Stamp[]): Stamp {
  const dot = stamps[r.varuint()];
  if (dot === undefined) throw new MalformedError('unlisted stamp in merge metadata');
  return dot;
}

/** With more different stamps than this, they are found by name. */
const SCANNED_STAMPS_MAX = 16;
const nameOf = ({ lamport, log }: Stamp): string => `${log}/${lamport}`;

/**
 * When the key or object that a write changes was created, whatever the merge tables. `STABLE_DOT`: all
 * members know the creation. Null: the metadata does not say.
 */
export function decodeCreation(bytes: Uint8Array, own: Stamp): Stamp | null {
  const r = new Reader(bytes);
  // A merge record is only written when all members know its siblings.
  if (bytes[0] === SIBLINGS_ONLY) return STABLE_DOT;
  if (bytes[0] === CREATION_ONLY) {
    r.u8();
    return bytes.length === KNOWN_CREATION.length ? STABLE_DOT : readStamp(r, own);
  }
  return decodeCreationDot(bytes, own);
}

/** Whether the value merges by field. */
export const isObjectMetadata = (bytes: Uint8Array | null): boolean =>
  bytes !== null && bytes[0] !== CREATION_ONLY && bytes[0] !== SIBLINGS_ONLY;

/** The metadata of a value that does not merge by field. @param created null: all members know it */
export function encodeCreation(created: Stamp | null): Uint8Array {
  return created === null ? KNOWN_CREATION : writeStamp(writer.reset().u8(CREATION_ONLY), created).take();
}

export function decodeDeletions(bytes: Uint8Array | null, own: Stamp): readonly KnownDeletion[] {
  if (bytes === null || bytes[0] !== WITH_DELETIONS) return NO_DELETIONS;
  const r = new Reader(bytes);
  r.u8();
  return readDeletions(r, own);
}

/** Adds deletions to the metadata of an object; null: the write is a deletion itself. */
export function encodeDeletions(
  deletions: readonly KnownDeletion[],
  metadata: Uint8Array | null,
): Uint8Array | null {
  if (deletions.length === 0) return metadata;
  writer.reset().u8(WITH_DELETIONS).varuint(deletions.length);
  for (const { created, deletion } of deletions) writeStamp(writeStamp(writer, created), deletion);
  if (metadata !== null) writer.raw(metadata);
  return writer.take();
}

const NO_DELETIONS: readonly KnownDeletion[] = [];

function readDeletions(r: Reader, own: Stamp): KnownDeletion[] {
  const deletions: KnownDeletion[] = [];
  for (let left = r.count(2); left > 0; left--)
    deletions.push({ created: readStamp(r, own), deletion: readStamp(r, own) });
  return deletions;
}

/**
 * The metadata of a merge record.
 * @param metadata of the object; null if the value is no object
 */
export function encodeReplaced(siblings: readonly Stamp[], metadata: Uint8Array | null): Uint8Array {
  writer.reset();
  if (metadata === null) writer.u8(SIBLINGS_ONLY);
  else writer.raw(metadata);
  writer.varuint(siblings.length);
  for (const stamp of siblings) writeStamp(writer, stamp);
  return writer.take();
}

/** The siblings that a merge record replaces. None for other writes, and for those of earlier versions. */
export function decodeReplaced(bytes: Uint8Array, own: Stamp): readonly Stamp[] {
  const r = new Reader(bytes);
  if (bytes[0] === SIBLINGS_ONLY) r.u8();
  else {
    const stamps = readStamps(r, own, null);
    if (stamps === null) return [];
    // The creation, the default dot, and the exceptions.
    readDot(r, stamps);
    readDot(r, stamps);
    for (let left = r.count(3); left > 0; left--) {
      r.u8();
      r.skip(r.varuint());
      r.varuint();
    }
    if (r.left === 0) return [];
  }
  return Array.from({ length: r.count(1) }, () => readStamp(r, own));
}

function readStamp(r: Reader, own: Stamp): Stamp {
  const lamport = r.varuint();
  if (lamport === 0) return { lamport: own.lamport, log: own.log };
  const slot = r.u8();
  return { lamport, log: logId(slot, r.u32()) };
}

const writeStamp = (w: Writer, stamp: Stamp): Writer =>
  stamp === OWN_DOT
    ? w.varuint(0)
    : w.varuint(stamp.lamport).u8(slotOf(stamp.log)).u32(incarnationOf(stamp.log));

/** Reused for every write. */
const writer = new Writer(4_096);

export function encodeMetadata({ created, defaultDot, exceptions }: Dots, tables: number): Uint8Array {
  const listed: Stamp[] = [];
  /** Positions in `listed` by stamp, once there are many. */
  let positions: Map<string, number> | null = null;
  const indexOf = (dot: Stamp): number => {
    if (dot === OWN_DOT) return OWN_INDEX;
    if (dot.lamport === 0) return STABLE_INDEX;
    if (listed.length < SCANNED_STAMPS_MAX) {
      const known = listed.findIndex((other) => sameStamp(other, dot));
      return FIRST_LISTED_INDEX + (known >= 0 ? known : listed.push(dot) - 1);
    }
    positions ??= new Map(listed.map((other, i) => [nameOf(other), i]));
    const name = nameOf(dot);
    let position = positions.get(name);
    if (position === undefined) positions.set(name, (position = listed.push(dot) - 1));
    return FIRST_LISTED_INDEX + position;
  };
  const [createdIndex, defaultIndex] = [indexOf(created), indexOf(defaultDot)];
  for (const dot of exceptions.values()) indexOf(dot);
  writer.reset().u8(VERSION).u32(tables).varuint(listed.length);
  for (const { log, lamport } of listed) writer.u8(slotOf(log)).u32(incarnationOf(log)).varuint(lamport);
  writer.varuint(createdIndex).varuint(defaultIndex).varuint(exceptions.size);
  for (const [path, dot] of exceptions) {
    const prefix = PATH_PREFIXES.findIndex((text) => path.startsWith(text));
    writer.u8(prefix).utf8(path.slice(PATH_PREFIXES[prefix]!.length)).varuint(indexOf(dot));
  }
  if (writer.length > limits.changes_bytes_max) return encodeMetadata(replacedObjectDots(created), tables);
  return writer.take();
}
