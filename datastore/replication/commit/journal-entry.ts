/**
 * The entries of the journal. Replaying them in order restores the state.
 *
 *     u8 version, 1;  u8 kind;  then
 *     1 identity    log, u8 striding
 *     2 commit      updates, revisions
 *     3 local       varuint revision, varuint n writes: u8 flags (1 = delete, 2 = system space), latin1 key,
 *                   i64 lease, [bytes value]
 *     4 compact     varuint revision
 *     5 advance     varuint revision, u8 begin (lower revisions count as compacted)
 *     6 stride
 *     7 note        latin1 name, bytes body
 *     8 batchPart   u8 first part of its batch, updates
 *     9 batchEnd    revisions, retired logs (retirements.ts), varuint n replaced logs
 *
 *     log           u8 slot, u32 incarnation
 *     updates       varuint n × { log, varuint fromClock, toClock, lamport, bytes update }
 *     revisions     varuint n × varuint: for each new record, in the order of stamps, the local revision
 *                   that it got, or 0 if it needed none
 *
 * The parts of a sync batch have no effect until its end is replayed. Replaced logs are those that a repair
 * replaces as a whole by what the parts contain of them (repair.ts).
 *
 * The journal adds a length and a CRC to every entry. The records in an update have CRCs of their own, too.
 */
import { MalformedError, Reader, Writer } from '../../base/bytes.ts';
import type { LogUpdate } from '../log/log-update.ts';
import { readRetirements, writeRetirements, type Retirement } from '../log/retirements.ts';
import { Space, type LogId, type Write } from '../types.ts';
import { readLog, writeLog } from '../log/vector.ts';

export const ENTRY_VERSION = 1;
const Kind = {
  identity: 1,
  commit: 2,
  local: 3,
  compact: 4,
  advance: 5,
  stride: 6,
  note: 7,
  batchPart: 8,
  batchEnd: 9,
} as const;
const DELETE = 1;
const SYSTEM = 2;
const NO_UPDATES: readonly LogUpdate[] = [];

export type JournalEntry =
  | { readonly kind: 'identity'; readonly log: LogId; readonly striding: boolean }
  | { readonly kind: 'commit'; readonly updates: readonly LogUpdate[]; readonly revisions: readonly number[] }
  | { readonly kind: 'local'; readonly revision: number; readonly writes: readonly Write[] }
  | { readonly kind: 'compact'; readonly revision: number }
  | { readonly kind: 'advance'; readonly revision: number; readonly begin: boolean }
  | { readonly kind: 'stride' }
  /** `value`: the end of the body, which a version is about to get (`Storage.addUnlogged`). */
  | { readonly kind: 'note'; readonly name: string; readonly body: Uint8Array; readonly value?: Uint8Array }
  | { readonly kind: 'batchPart'; readonly first: boolean; readonly updates: readonly LogUpdate[] }
  | BatchEnd;

interface BatchEnd {
  readonly kind: 'batchEnd';
  readonly revisions: readonly number[];
  readonly retired: ReadonlyMap<LogId, Retirement>;
  readonly replaced: ReadonlySet<LogId>;
}

export interface EncodedEntry {
  readonly bytes: Uint8Array;
  /** The updates in it and their offsets, so that their records can be found on the disk later. */
  readonly updates: readonly UpdateInEntry[];
  /** The updates that take effect with it. null for the end of a sync batch, whose updates have come earlier. */
  readonly applies: readonly LogUpdate[] | null;
}

type UpdateInEntry = readonly [update: Uint8Array, offset: number];

export function encodeEntry(entry: JournalEntry): EncodedEntry {
  const updates: UpdateInEntry[] = [];
  const applies = entry.kind === 'commit' ? entry.updates : entry.kind === 'batchEnd' ? null : NO_UPDATES;
  return { bytes: writeEntry(Writer.shortLived(capacityFor(entry)), entry, updates), updates, applies };
}

/** Like `decodeEntry`, but only for the two kinds that are cheap to decode. @returns null for all others */
export const decodeNoteOrIdentity = (bytes: Uint8Array): JournalEntry | null =>
  bytes[1] === Kind.note || bytes[1] === Kind.identity ? decodeEntry(bytes) : null;

function writeEntry(w: Writer, entry: JournalEntry, written: UpdateInEntry[]): Uint8Array {
  w.u8(ENTRY_VERSION).u8(Kind[entry.kind]);
  switch (entry.kind) {
    case 'identity':
      return writeLog(w, entry.log)
        .u8(entry.striding ? 1 : 0)
        .view();
    case 'commit':
      writeUpdates(w, entry.updates, written);
      return writeRevisions(w, entry.revisions).view();
    case 'local':
      w.varuint(entry.revision).varuint(entry.writes.length);
      for (const { space, key, value, lease } of entry.writes) {
        w.u8((value === null ? DELETE : 0) | (space === Space.system ? SYSTEM : 0))
          .latin1(key)
          .i64(lease);
        if (value !== null) w.bytes(value);
      }
      return w.view();
    case 'compact':
      return w.varuint(entry.revision).view();
    case 'advance':
      return w
        .varuint(entry.revision)
        .u8(entry.begin ? 1 : 0)
        .view();
    case 'stride':
      return w.view();
    case 'note':
      w.latin1(entry.name).bytes(entry.body);
      if (entry.value !== undefined) written.push([entry.value, w.length - entry.value.length]);
      return w.view();
    case 'batchPart':
      return writeUpdates(w.u8(entry.first ? 1 : 0), entry.updates, written).view();
    case 'batchEnd':
      writeRetirements(writeRevisions(w, entry.revisions), entry.retired).varuint(entry.replaced.size);
      for (const log of entry.replaced) writeLog(w, log);
      return w.view();
  }
}

function capacityFor(entry: JournalEntry): number {
  let bytes = 256;
  if ('updates' in entry) for (const { update } of entry.updates) bytes += update.length + 32;
  if ('body' in entry) bytes += entry.body.length;
  if ('revisions' in entry) bytes += 8 * entry.revisions.length;
  return bytes;
}

function writeUpdates(w: Writer, updates: readonly LogUpdate[], written: UpdateInEntry[]): Writer {
  w.varuint(updates.length);
  for (const { log, fromClock, toClock, lamport, update } of updates) {
    writeLog(w, log).varuint(fromClock).varuint(toClock).varuint(lamport).bytes(update);
    written.push([update, w.length - update.length]);
  }
  return w;
}

function writeRevisions(w: Writer, revisions: readonly number[]): Writer {
  w.varuint(revisions.length);
  for (const revision of revisions) w.varuint(revision);
  return w;
}

/** @throws MalformedError */
export function decodeEntry(bytes: Uint8Array): JournalEntry {
  const r = new Reader(bytes);
  const version = r.u8();
  if (version !== ENTRY_VERSION) throw new MalformedError(`journal entry of version ${version}`);
  const entry = readBody(r, r.u8());
  r.end();
  return entry;
}

function readBody(r: Reader, kind: number): JournalEntry {
  switch (kind) {
    case Kind.identity: {
      const log = readLog(r);
      return { kind: 'identity', log, striding: r.u8() === 1 };
    }
    case Kind.commit: {
      const updates = readUpdates(r);
      return { kind: 'commit', updates, revisions: readRevisions(r) };
    }
    case Kind.local: {
      const revision = r.varuint();
      const writes: Write[] = [];
      for (let n = r.count(10); n > 0; n--) writes.push(readLocalWrite(r));
      return { kind: 'local', revision, writes };
    }
    case Kind.compact:
      return { kind: 'compact', revision: r.varuint() };
    case Kind.advance: {
      const revision = r.varuint();
      return { kind: 'advance', revision, begin: r.u8() === 1 };
    }
    case Kind.stride:
      return { kind: 'stride' };
    case Kind.note: {
      const name = r.latin1();
      return { kind: 'note', name, body: r.bytes() };
    }
    case Kind.batchPart: {
      const first = r.u8() === 1;
      return { kind: 'batchPart', first, updates: readUpdates(r) };
    }
    case Kind.batchEnd: {
      const revisions = readRevisions(r);
      const retired = readRetirements(r);
      const replaced = new Set<LogId>();
      for (let n = r.count(5); n > 0; n--) replaced.add(readLog(r));
      return { kind: 'batchEnd', revisions, retired, replaced };
    }
    default:
      throw new MalformedError(`journal entry of kind ${kind}`);
  }
}

function readUpdates(r: Reader): LogUpdate[] {
  const updates: LogUpdate[] = [];
  for (let n = r.count(9); n > 0; n--) {
    const log = readLog(r);
    const fromClock = r.varuint();
    const toClock = r.varuint();
    updates.push({ log, fromClock, toClock, lamport: r.varuint(), update: r.bytes() });
  }
  return updates;
}

function readRevisions(r: Reader): number[] {
  const revisions: number[] = [];
  for (let n = r.count(1); n > 0; n--) revisions.push(r.varuint());
  return revisions;
}

function readLocalWrite(r: Reader): Write {
  const flags = r.u8();
  const key = r.latin1();
  const lease = r.i64();
  const value = flags & DELETE ? null : r.bytes();
  return { space: flags & SYSTEM ? Space.system : Space.client, key, value, lease };
}
