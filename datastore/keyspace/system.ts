import type { Key, LogRecord, RecordWrite } from '../replica/types.ts';
import type { ConflictListener } from './conflict.ts';
import type { KeyHead } from './head.ts';
import { addCopy, applyLastWriter, dropFromHead, moveHead } from './head.ts';
import { valueOf } from './version.ts';

/**
 * Called when a system key gets another value; null: it was deleted. `revision` is the applied revision of
 * the client keys.
 */
export type SystemListener = (key: Key, value: Uint8Array | null, revision: number) => void;

/** All system keys for users and roles start with this. */
export const AUTH_PREFIX = 'auth/';
/** Memory that a system key takes besides its own bytes and its value: records, indexes, a lease's timer. */
const OVERHEAD_BYTES = 1_024;

/** What a system key adds to the size of the store. */
export const systemKeyBytes = (keyLength: number, valueLength: number): number =>
  keyLength + Math.max(0, valueLength) + OVERHEAD_BYTES;

/**
 * What a system key counts towards the quota. An ended lease counts nothing: a site that is cut off could not
 * free it. The limit for kept deletions applies instead, which does not stop changes of users and roles.
 */
export function headBytes(key: Key, { write }: KeyHead): number {
  const valueLength = write?.valueLength ?? -1;
  return valueLength >= 0 || key.startsWith(AUTH_PREFIX) ? systemKeyBytes(key.length, valueLength) : 0;
}

/**
 * The cluster's own state (leases, users, alarms, settings). It is replicated in records like any other,
 * under keys that no client can reach. System keys have a current value only: no revisions and no history.
 */
export class SystemSpace {
  readonly heads = new Map<string, KeyHead>();
  /** The sum of `headBytes`. */
  bytes = 0;
  readonly #onConflict: ConflictListener;
  readonly #listeners: SystemListener[] = [];

  constructor(onConflict: ConflictListener) {
    this.#onConflict = onConflict;
  }

  /** Listeners are called while a record is applied: before it is durable, and again at every replay. */
  onChange(listener: SystemListener): void {
    this.#listeners.push(listener);
  }

  get(key: Key): Uint8Array | null {
    const head = this.heads.get(key);
    return head === undefined || head.write === null || head.write.valueLength < 0
      ? null
      : valueOf(head.record!, head.write);
  }

  /** All keys that have a value. */
  *entries(): IterableIterator<[Key, Uint8Array]> {
    for (const key of this.heads.keys()) {
      const value = this.get(key);
      if (value !== null) yield [key, value];
    }
  }

  applyWrite(record: LogRecord, write: RecordWrite, revision: number): void {
    const head = this.#head(write.key);
    const before = headBytes(write.key, head);
    if (!applyLastWriter(head, record, write, this.#onConflict)) return;
    this.bytes += headBytes(write.key, head) - before;
    this.announce(write.key, revision);
  }

  /** For the loader of snapshots. */
  restore(key: Key, head: KeyHead): void {
    this.heads.set(key, head);
    this.bytes += headBytes(key, head);
  }

  /** Tells the listeners the current value of a key. */
  announce(key: Key, revision: number): void {
    const value = this.get(key);
    for (const listener of this.#listeners) listener(key, value, revision);
  }

  addCopy(write: RecordWrite): void {
    addCopy(this.#head(write.key));
  }

  moveHead(from: LogRecord, to: LogRecord, write: RecordWrite): void {
    const head = this.heads.get(write.key);
    if (head !== undefined) moveHead(head, from, to, write);
  }

  dropWrite(record: LogRecord, write: RecordWrite): void {
    const head = this.heads.get(write.key);
    if (head === undefined) return;
    dropFromHead(head, record, write);
    if (head.record !== null || head.storedWrites > 0) return;
    this.heads.delete(write.key);
    this.bytes -= headBytes(write.key, head);
  }

  #head(key: Key): KeyHead {
    let head = this.heads.get(key);
    if (head === undefined) this.restore(key, (head = { record: null, write: null, storedWrites: 0 }));
    return head;
  }
}
