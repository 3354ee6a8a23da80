import { unlessDamaged } from '../../disk/journal/errors.ts';
import type { Key, LogRecord, RecordWrite } from '../../replication/types.ts';
import type { Keys } from '../../disk/tables/keys.ts';
import type { ConflictListener } from './conflict.ts';
import { addCopy, applyLastWriter, dropFromHead, moveHead, type KeyHead } from './head.ts';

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
  readonly heads: Keys;
  /** The sum of `headBytes`. */
  bytes = 0;
  readonly #onConflict: ConflictListener;
  readonly #listeners: SystemListener[] = [];

  constructor(heads: Keys, onConflict: ConflictListener) {
    this.heads = heads;
    this.#onConflict = onConflict;
  }

  /** Listeners are called while a record is applied: before it is durable, and again at every replay. */
  onChange(listener: SystemListener): void {
    this.#listeners.push(listener);
  }

  /** A damaged value counts as absent, so that its owner writes it again. Leases and users need `entries`. */
  get(key: Key): Uint8Array | null {
    return unlessDamaged(() => this.#read(key), null);
  }

  #read(key: Key): Uint8Array | null {
    const write = this.heads.get(key)?.write ?? null;
    // Copied, because callers keep parts of it.
    return write === null || write.valueLength < 0 ? null : write.value.slice();
  }

  /** All keys that have a value. */
  *entries(): IterableIterator<[Key, Uint8Array]> {
    for (const { key } of this.heads.values()) {
      const value = this.#read(key);
      if (value !== null) yield [key, value];
    }
  }

  applyWrite(write: RecordWrite, revision: number): void {
    const head = this.#head(write);
    const before = headBytes(write.key, head);
    if (!applyLastWriter(head, write, this.#onConflict)) return;
    this.bytes += headBytes(write.key, head) - before;
    this.announce(write.key, revision);
  }

  /** Counts a key that has been loaded, and tells the listeners. */
  restore(key: Key, head: KeyHead, revision: number): void {
    this.bytes += headBytes(key, head);
    if ((head.write?.valueLength ?? -1) >= 0) this.announce(key, revision);
  }

  /** Tells the listeners the current value of a key. */
  announce(key: Key, revision: number): void {
    const value = this.#read(key);
    for (const listener of this.#listeners) listener(key, value, revision);
  }

  addCopy(write: RecordWrite): void {
    addCopy(this.#head(write));
  }

  moveHead(from: LogRecord, to: RecordWrite): void {
    const head = this.heads.get(to.key);
    if (head !== undefined) moveHead(head, from, to);
  }

  dropWrite(write: RecordWrite): void {
    const head = this.heads.get(write.key);
    if (head === undefined) return;
    dropFromHead(head, write);
    if (head.record !== null || head.storedWrites > 0) return;
    this.bytes -= headBytes(write.key, head);
  }

  /** The caller gives it a stored write. */
  #head(write: RecordWrite): KeyHead {
    const head = this.heads.of(write);
    if (!head.isKnown) this.bytes += headBytes(write.key, head);
    return head;
  }
}
