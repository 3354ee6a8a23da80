/** For tests: records without a log, and a clock that runs scheduled work only when told to. */
import { Reader, Writer } from '../../../base/bytes.ts';
import { decodeContext, encodeSubset, parseRecord, RecordWriter } from '../../../replication/log/record.ts';
import {
  Space,
  type Context,
  type LogId,
  type LogRecord,
  type RecordWrite,
  type Write,
} from '../../../replication/types.ts';
import { writeRows } from '../../../disk/tables/row-numbers.ts';
import type { ParsedRecord } from '../../../disk/tables/types.ts';
import { encodeKeyspace, loadKeyspace } from '../checkpoint.ts';
import type { Keyspace } from '../keyspace.ts';

const writer = new RecordWriter();

/** A record that is not stored anywhere yet. @param originRevision 0: it follows from the stamp */
export const encodeRecord = (
  lamport: number,
  log: LogId,
  writes: readonly Write[],
  context: Context = new Map(),
  originRevision = 0,
): ParsedRecord => writer.encode({ lamport, log }, originRevision, context, writes);

/** Stores a record for a keyspace that has no replica, until it is released. It is not applied. */
export function storeRecord({ state: { storage } }: Keyspace, record: ParsedRecord): LogRecord {
  storage.decodeContextsWith(decodeContext);
  return storage.addRecord(record);
}

/** Encodes a record and stores it. */
export const recordIn = (keyspace: Keyspace, ...record: Parameters<typeof encodeRecord>): LogRecord =>
  storeRecord(keyspace, encodeRecord(...record));

/** Stores the same record in new bytes, with only these of its writes. */
export const copyRecord = (
  keyspace: Keyspace,
  record: LogRecord,
  writes: readonly RecordWrite[] = record.writes,
): LogRecord => storeRecord(keyspace, parseRecord(encodeSubset(record, writes)));

/**
 * A restart: loads a checkpoint of one keyspace into an empty one.
 * @param records those that logs would hold @returns the same records in the new keyspace
 */
export function restart(from: Keyspace, empty: Keyspace, records: readonly LogRecord[]): LogRecord[] {
  const { storage } = empty.state;
  storage.decodeContextsWith(decodeContext);
  for (const chunk of from.state.storage.capture(0)) storage.load(chunk().subarray(1));
  storage.finishLoading();
  const ids = records.map(({ id }) => id);
  const loaded = storage.readList(new Reader(writeRows(new Writer(), ids).view()));
  loadKeyspace(empty, encodeKeyspace(from));
  storage.sweep();
  return loaded;
}

export const text = (value: string): Uint8Array => new Uint8Array(Buffer.from(value));

export const put = (key: string, value: string, lease = 0n): Write => ({
  space: Space.client,
  key,
  value: text(value),
  lease,
});
export const del = (key: string): Write => ({ space: Space.client, key, value: null, lease: 0n });
export const system = (key: string, value: string | null): Write => ({
  space: Space.system,
  key,
  value: value === null ? null : text(value),
  lease: 0n,
});

/** Runs scheduled work when `run` is called. Each reading of the time advances it by `stepMs`. */
export class TestClock {
  #queue: (() => void)[] = [];
  #now = 0;
  stepMs = 0;

  soon(fn: () => void): void {
    this.#queue.push(fn);
  }
  monotonicMs(): number {
    return (this.#now += this.stepMs);
  }
  /** @returns the number of callbacks that ran */
  run(): number {
    let ran = 0;
    for (; this.#queue.length > 0; ran++) this.#queue.shift()!();
    return ran;
  }
}

/** Random numbers that a seed repeats (mulberry32). */
export function random(seed: number): (below: number) => number {
  let state = seed >>> 0;
  return (below) => {
    state = (state + 0x6d2b79f5) >>> 0;
    let t = state;
    t = Math.imul(t ^ (t >>> 15), t | 1);
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61);
    return ((t ^ (t >>> 14)) >>> 0) % below;
  };
}
