/** The rows of the versions of client keys: a chain for each key, and the history of all. */
import { History } from './history.ts';
import type { KeyTable } from './key-table.ts';
import { LANDMARK_DISTANCE, Landmarks } from './landmarks.ts';
import type { Records } from './records.ts';
import { VersionRows } from './rows.ts';
import { Space, type Key } from './types.ts';

const IN_CHAIN = 1;
const IN_HISTORY = 2;
const OVERHEAD_BYTES = 64;
/**
 * Merge metadata counts in place of the value if it exceeds it by more than this. Usually it is far smaller,
 * but it repeats a long name in the path of each field below it, and can be a hundred times as large.
 */
const FREE_METADATA_BYTES = 1_024;

/** The size of a version: key, value and a constant overhead. */
export const versionBytes = (keyLength: number, valueLength: number): number =>
  keyLength + valueLength + OVERHEAD_BYTES;

/** As in etcd's KeyValue. */
export interface VersionNumbers {
  readonly modRevision: number;
  /** Both are 0 for a deletion. */
  readonly createRevision: number;
  readonly version: number;
}

export class VersionTable {
  readonly rows = new VersionRows();
  readonly history = new History(this.rows);
  readonly records: Records;
  readonly keys: KeyTable;
  /** The size of the versions in all chains. */
  bytes = 0;
  /** The writes of versions that readers need although they may be compacted, by key and revision. */
  readonly #pinned = new Map<string, { readonly write: number; count: number }>();
  readonly #landmarks = new Landmarks(this.rows);

  constructor(records: Records) {
    this.records = records;
    this.keys = records.keys[Space.client];
  }

  isDeletion(row: number): boolean {
    return this.records.writes.valueLength.get(this.rows.write.get(row)) < 0;
  }

  keyOf(row: number): number {
    return this.records.writes.key.get(this.rows.write.get(row));
  }

  /** The newest version of a key up to a revision, which may be a deletion; 0: there is none. */
  upTo(key: number, revision: number): number {
    const { modRevision, previous } = this.rows;
    const latest = this.keys.rows.latest.get(key);
    let row = latest;
    for (let steps = 1; row !== 0 && modRevision.get(row) > revision; steps++)
      row = steps === LANDMARK_DISTANCE ? this.#landmarks.after(key, latest, revision) : previous.get(row);
    return row;
  }

  /** A version that is in no list yet. */
  add(write: number, numbers: VersionNumbers): number {
    const { rows } = this;
    const row = rows.add();
    rows.write.set(row, write);
    rows.modRevision.set(row, numbers.modRevision);
    rows.createRevision.set(row, numbers.createRevision);
    rows.version.set(row, numbers.version);
    this.#refer(write, 1);
    return row;
  }

  /** Makes a version the latest of its key. */
  link(row: number, text: Key): void {
    const { rows } = this;
    const key = this.keyOf(row);
    const previous = this.keys.rows.latest.get(key);
    rows.previous.set(row, previous);
    if (previous !== 0) rows.next.set(previous, row);
    rows.lists.set(row, rows.lists.get(row) | IN_CHAIN);
    this.#setLatest(key, row, text);
    this.bytes += this.bytesOf(row);
  }

  /** Takes a version out of the chain of its key, if it is there. */
  unlink(row: number): void {
    const { rows } = this;
    if ((rows.lists.get(row) & IN_CHAIN) === 0) return;
    this.#landmarks.forget(this.keyOf(row));
    const [previous, next] = [rows.previous.get(row), rows.next.get(row)];
    if (previous !== 0) rows.next.set(previous, next);
    if (next !== 0) rows.previous.set(next, previous);
    else this.#setLatest(this.keyOf(row), previous, null);
    rows.previous.set(row, 0);
    rows.next.set(row, 0);
    this.bytes -= this.bytesOf(row);
    this.#leave(row, IN_CHAIN);
  }

  addToHistory(row: number): void {
    this.rows.lists.set(row, this.rows.lists.get(row) | IN_HISTORY);
    this.history.append(row);
  }

  /** @param row takes the place of `old`; 0: none does */
  replaceInHistory(old: number, row: number): void {
    if (!this.history.replace(old, row)) return;
    if (row !== 0) this.rows.lists.set(row, this.rows.lists.get(row) | IN_HISTORY);
    this.#leave(old, IN_HISTORY);
  }

  trimHistory(position: number): void {
    const { history } = this;
    for (let at = history.start; at < position; at++) this.#leave(history.rowAt(at), IN_HISTORY);
    history.trim(position);
  }

  /** A version in a chain has its value in another record from now on. */
  setWrite(row: number, write: number): void {
    this.bytes -= this.bytesOf(row);
    this.#refer(write, 1);
    this.#refer(this.rows.write.get(row), -1);
    this.rows.write.set(row, write);
    this.bytes += this.bytesOf(row);
  }

  bytesOf(row: number): number {
    const { writes } = this.records;
    const write = this.rows.write.get(row);
    const valueLength = Math.max(0, writes.valueLength.get(write));
    const excess = Math.max(0, writes.metadataLength.get(write) - FREE_METADATA_BYTES - valueLength);
    return versionBytes(this.keys.rows.length.get(writes.key.get(write)), valueLength) + excess;
  }

  /** Keeps the value of a version stored, until the returned function is called. */
  pin(row: number): () => void {
    const name = `${this.keyOf(row)}/${this.rows.modRevision.get(row)}`;
    const pin = this.#pinned.get(name) ?? { write: this.rows.write.get(row), count: 0 };
    this.#pinned.set(name, pin);
    pin.count++;
    this.#refer(pin.write, 1);
    return () => {
      this.#refer(pin.write, -1);
      if (--pin.count === 0) this.#pinned.delete(name);
    };
  }

  /** The write that has the value of a version now; 0 if the version has been compacted. */
  findWrite(text: Key, modRevision: number): number {
    const key = this.keys.find(text);
    const row = key === 0 ? 0 : this.upTo(key, modRevision);
    if (row !== 0 && this.rows.modRevision.get(row) === modRevision) return this.rows.write.get(row);
    return this.#pinned.get(`${key}/${modRevision}`)?.write ?? 0;
  }

  finishLoading(): void {
    const { rows } = this;
    for (let row = 1; row < rows.end; row++) {
      const lists = rows.has(row) ? rows.lists.get(row) : 0;
      if (lists !== 0) this.#refer(rows.write.get(row), 1);
      if (lists & IN_CHAIN) this.bytes += this.bytesOf(row);
    }
  }

  #setLatest(key: number, row: number, text: Key | null): void {
    const { keys } = this;
    keys.set(keys.rows.latest, key, row);
    const exists = row !== 0 && !this.isDeletion(row);
    if (exists !== (keys.rows.exists.get(key) === 1))
      keys.order.setExists(text ?? keys.texts.get(key), key, exists);
  }

  #leave(row: number, list: number): void {
    const lists = this.rows.lists.get(row) & ~list;
    this.rows.lists.set(row, lists);
    if (lists !== 0) return;
    this.#refer(this.rows.write.get(row), -1);
    this.rows.remove(row);
  }

  #refer(write: number, change: 1 | -1): void {
    this.records.blobs.refer(this.records.writes.record.get(write), change);
  }
}
