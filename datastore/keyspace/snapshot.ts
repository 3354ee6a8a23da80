/**
 * The keyspace's part of a snapshot. A value that is stored in a log is written as a reference to its record,
 * so the logs must be loaded first. A snapshot is a sequence of chunks, each complete in itself and at most a
 * little larger than `CHUNK_BYTES`, in this order:
 *
 *     u8 kind, then
 *     0 header    varuint format version (2; 1 has no siblings) · applied revision · compacted revision + 1
 *     1 keys      varuint n, n × { key · varuint stored writes · head · base }
 *                   head: u8 0: none; 1: stamp; 2: siblings, varuint n, n × stamp
 *                   base: u8 0: none; 1: the version of the key at the compacted revision
 *     2 history   varuint n, n × { key · version }      in order: the changes from the compacted revision on
 *     3 system    varuint n, n × { key · varuint stored writes · head }
 *
 *     key         varuint length, bytes
 *     stamp       varuint log, lamport
 *     version     u8 flags (1 deletion, 2 inline, 4 lease) · varuint revision, create revision, version
 *                 · varuint log + 1, lamport, origin revision · [i64 lease] · [inline: varuint length, value]
 *
 * A replica writes its keys in ascending order. The loader takes keys and system keys in any order, as a
 * restore writes them. Integers are lib0's variable-length ones, below 2^53.
 */
import * as decoding from 'lib0/decoding';
import * as encoding from 'lib0/encoding';
import { assert } from '../replica/assert.ts';
import type { Key, LogId, LogRecord, RecordWrite } from '../replica/types.ts';
import { compareStamps, Space } from '../replica/types.ts';
import type { KeyEntry } from './key-entry.ts';
import type { KeyHead } from './head.ts';
import type { ChangeHistory } from './history.ts';
import type { Keyspace } from './keyspace.ts';
import type { SiblingIndex } from './sibling-index.ts';
import { DetachedRecord, KeyVersion } from './version.ts';

const FORMAT_VERSION = 2;
const CHUNK_BYTES = 1_048_576;
const HEADER = 0;
const KEYS = 1;
const HISTORY = 2;
const SYSTEM = 3;
const DELETED = 1;
const INLINE = 2;
const LEASE = 4;

/** Finds a record by its stamp, if a log still has it. */
export type FindRecord = (log: LogId, lamport: number) => LogRecord | undefined;

/**
 * Records with more writes than this get a map of their writes: the deletion of a large range is one record.
 */
const SCANNED_WRITES_MAX = 16;
const writeMaps = new WeakMap<LogRecord, Map<string, RecordWrite>>();

function writeOf(record: LogRecord | undefined, space: Space, key: Key): RecordWrite | undefined {
  if (record === undefined) return undefined;
  if (record.writes.length <= SCANNED_WRITES_MAX)
    return record.writes.find((write) => write.key === key && write.space === space);
  let map = writeMaps.get(record);
  if (map === undefined)
    writeMaps.set(record, (map = new Map(record.writes.map((write) => [write.space + write.key, write]))));
  return map.get(space + key);
}

/**
 * Encodes the whole keyspace. It finishes a pending compaction first and blocks: run it off the serving
 * thread.
 */
export function* encodeKeyspace(keyspace: Keyspace, find: FindRecord): IterableIterator<Uint8Array> {
  keyspace.compactor.finish();
  const { index, history } = keyspace.state;
  const compacted = keyspace.compactedRevision;
  yield encodeKeyspaceHeader(keyspace.appliedRevision, compacted);
  yield* encodeKeys(index.values(), keyspace.siblings, compacted, find);
  yield* chunks(HISTORY, versions(history), (out, version) => {
    writeKey(out, version.key);
    writeVersion(out, version, find);
  });
  yield* encodeSystemKeys(keyspace.system.heads);
}

export function encodeKeyspaceHeader(applied: number, compacted: number): Uint8Array {
  const header = encoding.createEncoder();
  encoding.writeUint8(header, HEADER);
  encoding.writeVarUint(header, FORMAT_VERSION);
  encoding.writeVarUint(header, applied);
  encoding.writeVarUint(header, compacted + 1);
  return encoding.toUint8Array(header);
}

export function encodeKeys(
  entries: Iterable<KeyEntry>,
  siblings: SiblingIndex | null,
  compacted: number,
  find: FindRecord,
): Iterable<Uint8Array> {
  return chunks(KEYS, entries, (out, entry) => {
    writeKey(out, entry.key);
    encoding.writeVarUint(out, entry.storedWrites);
    const heads = siblings?.get(entry.key)?.heads;
    if (heads === undefined) writeHead(out, entry);
    else {
      encoding.writeUint8(out, 2);
      encoding.writeVarUint(out, heads.length);
      for (const { record } of heads) writeStamp(out, record);
    }
    const base = entry.older?.[0] ?? entry.latest;
    if (base === null || base.modRevision > compacted) encoding.writeUint8(out, 0);
    else {
      encoding.writeUint8(out, 1);
      writeVersion(out, base, find);
    }
  });
}

export function encodeSystemKeys(heads: Iterable<readonly [Key, KeyHead]>): Iterable<Uint8Array> {
  return chunks(SYSTEM, heads, (out, [key, head]) => {
    writeKey(out, key);
    encoding.writeVarUint(out, head.storedWrites);
    writeHead(out, head);
  });
}

/** Loads the chunks of `encodeKeyspace` into an empty keyspace. Everything in them is visible then. */
export class KeyspaceLoader {
  readonly #keyspace: Keyspace;
  readonly #find: FindRecord;
  #compacted = -1;

  constructor(keyspace: Keyspace, find: FindRecord) {
    this.#keyspace = keyspace;
    this.#find = find;
  }

  chunk(bytes: Uint8Array): void {
    const input = decoding.createDecoder(bytes);
    const kind = decoding.readUint8(input);
    if (kind === HEADER) {
      this.#header(input);
      return;
    }
    const read =
      kind === KEYS
        ? this.#key
        : kind === HISTORY
          ? this.#change
          : kind === SYSTEM
            ? this.#system
            : undefined;
    if (read === undefined) throw new Error('keyspace snapshot has a chunk of unknown kind');
    for (let left = decoding.readVarUint(input); left > 0; left--) read.call(this, input);
  }

  #header(input: decoding.Decoder): void {
    const version = decoding.readVarUint(input);
    if (version < 1 || version > FORMAT_VERSION)
      throw new Error('keyspace snapshot has an unknown format version');
    const applied = decoding.readVarUint(input);
    this.#compacted = decoding.readVarUint(input) - 1;
    this.#keyspace.state.restoreRevisions(applied, this.#compacted);
  }

  #key(input: decoding.Decoder): void {
    const read = readKey(input);
    const head: KeyHead = { record: null, write: null, storedWrites: decoding.readVarUint(input) };
    this.#head(input, Space.client, read, head);
    // Use the string that the record has already, so that each key is in memory once.
    const key = head.write?.key ?? read;
    const { state } = this.#keyspace;
    const entry = state.entryOf(key);
    entry.record = head.record;
    entry.write = head.write;
    entry.storedWrites = head.storedWrites;
    if (decoding.readUint8(input) === 0) return;
    const base = this.#version(input, key);
    entry.push(base);
    state.bytes += base.bytes;
    state.leases.move(entry, null, base.lease);
  }

  #change(input: decoding.Decoder): void {
    const key = readKey(input);
    const { state } = this.#keyspace;
    const version = this.#version(input, key);
    if (version.modRevision <= this.#compacted) {
      // A change at the compacted revision: either it is the key's base, loaded before, or a deletion.
      const base = state.keys.get(key)?.latest;
      state.history.append(base?.modRevision === version.modRevision ? base : version);
      return;
    }
    const entry = state.entryOf(key);
    const before = entry.live;
    entry.push(version);
    state.bytes += version.bytes;
    state.history.append(version);
    state.leases.move(entry, before, version.lease);
  }

  #system(input: decoding.Decoder): void {
    const key = readKey(input);
    const { system, appliedRevision } = this.#keyspace;
    const head: KeyHead = { record: null, write: null, storedWrites: decoding.readVarUint(input) };
    this.#head(input, Space.system, key, head);
    system.restore(key, head);
    if (system.get(key) !== null) system.announce(key, appliedRevision);
  }

  #head(input: decoding.Decoder, space: Space, key: Key, head: KeyHead): void {
    const kind = decoding.readUint8(input);
    if (kind === 0) return;
    const several = kind === 2;
    const heads: { record: LogRecord; write: RecordWrite }[] = [];
    for (let left = several ? decoding.readVarUint(input) : 1; left > 0; left--) {
      const log = decoding.readVarUint(input);
      const record = this.#find(log, decoding.readVarUint(input));
      const write = writeOf(record, space, key);
      assert(
        record !== undefined && write !== undefined,
        'the snapshot has the record of every current write',
      );
      record.countCurrent(write, 1);
      heads.push({ record, write });
    }
    let top = heads[0]!;
    if (several) {
      const { siblings } = this.#keyspace;
      if (siblings !== null) top = siblings.add(top.write.key, heads).highest;
      else {
        // Merging has been switched off since: the highest stamp wins.
        top = heads.reduce((a, b) => (compareStamps(a.record, b.record) > 0 ? a : b));
        for (const { record, write } of heads) if (record !== top.record) record.countCurrent(write, -1);
      }
    }
    head.record = top.record;
    head.write = top.write;
  }

  #version(input: decoding.Decoder, key: Key): KeyVersion {
    const flags = decoding.readUint8(input);
    const revision = decoding.readVarUint(input);
    const createRevision = decoding.readVarUint(input);
    const version = decoding.readVarUint(input);
    const log = decoding.readVarUint(input) - 1;
    const lamport = decoding.readVarUint(input);
    const originRevision = decoding.readVarUint(input);
    const lease = (flags & LEASE) === 0 ? 0n : decoding.readBigInt64(input);
    if ((flags & INLINE) === 0) {
      const record = this.#find(log, lamport);
      const write = writeOf(record, Space.client, key);
      assert(record !== undefined && write !== undefined, 'the snapshot has the record of every value');
      return new KeyVersion(record, write, revision, createRevision, version);
    }
    const value = (flags & DELETED) === 0 ? decoding.readVarUint8Array(input).slice() : null;
    const record = new DetachedRecord(lamport, log, originRevision, {
      space: Space.client,
      key,
      value,
      lease,
    });
    return new KeyVersion(record, record.writes[0]!, revision, createRevision, version);
  }
}

function* versions(history: ChangeHistory): IterableIterator<KeyVersion> {
  for (let position = history.start, end = history.end; position < end; position++)
    yield history.at(position);
}

/** Encodes items into chunks, each with its kind and its number of items. */
function* chunks<T>(
  kind: number,
  items: Iterable<T>,
  write: (out: encoding.Encoder, item: T) => void,
): IterableIterator<Uint8Array> {
  let body = encoding.createEncoder();
  let count = 0;
  const finish = (): Uint8Array => {
    const out = encoding.createEncoder();
    encoding.writeUint8(out, kind);
    encoding.writeVarUint(out, count);
    encoding.writeUint8Array(out, encoding.toUint8Array(body));
    body = encoding.createEncoder();
    count = 0;
    return encoding.toUint8Array(out);
  };
  for (const item of items) {
    write(body, item);
    // `encoding.length` walks all buffers of the encoder, so it is not called for every item.
    if (++count % 16 === 0 && encoding.length(body) >= CHUNK_BYTES) yield finish();
  }
  if (count > 0) yield finish();
}

function writeKey(out: encoding.Encoder, key: Key): void {
  encoding.writeVarUint8Array(out, Buffer.from(key, 'latin1'));
}

function readKey(input: decoding.Decoder): Key {
  const bytes = decoding.readVarUint8Array(input);
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
}

function writeHead(out: encoding.Encoder, head: KeyHead): void {
  const record = head.record;
  encoding.writeUint8(out, record === null ? 0 : 1);
  if (record !== null) writeStamp(out, record);
}

function writeStamp(out: encoding.Encoder, { log, lamport }: LogRecord): void {
  encoding.writeVarUint(out, log);
  encoding.writeVarUint(out, lamport);
}

function writeVersion(out: encoding.Encoder, version: KeyVersion, find: FindRecord): void {
  const { record, key, lease, deleted } = version;
  const stored =
    record.log >= 0 && writeOf(find(record.log, record.lamport), Space.client, key) !== undefined;
  encoding.writeUint8(out, (deleted ? DELETED : 0) | (stored ? 0 : INLINE) | (lease === 0n ? 0 : LEASE));
  encoding.writeVarUint(out, version.modRevision);
  encoding.writeVarUint(out, version.createRevision);
  encoding.writeVarUint(out, version.version);
  encoding.writeVarUint(out, record.log + 1);
  encoding.writeVarUint(out, record.lamport);
  encoding.writeVarUint(out, record.originRevision);
  if (lease !== 0n) encoding.writeBigInt64(out, lease);
  if (!stored && !deleted) encoding.writeVarUint8Array(out, version.value);
}
