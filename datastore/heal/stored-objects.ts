/** The Kubernetes objects in a keyspace, as the rules of the heal read and write them. */
import type { KeyEntry } from '../disk/tables/key-entry.ts';
import { unlessDamaged } from '../disk/journal/errors.ts';
import type { Keyspace } from '../kv/keyspace/keyspace.ts';
import { hasPrefix } from '../kv/keyspace/prefixes.ts';
import { creationOfWrite } from '../kv/keyspace/siblings.ts';
import { decode, decodeLazily, encode, type DecodedObject } from '../merge/codec/codec.ts';
import { creationOfResult, sameValue, type MergeResult } from '../merge/heads.ts';
import { slotOf, type Key, type LogRecord, type Stamp } from '../replication/types.ts';
import type { Objects } from './rule.ts';

/** Commits a write of this replica. @param value null deletes the key */
export type PutObject = (key: Key, value: Uint8Array | null, lease: bigint) => void;

export interface StoredObjectsPorts {
  readonly keyspace: Keyspace;
  readonly prefix: string;
  readonly isOwn: (slot: number) => boolean;
  readonly put: PutObject;
}

export class StoredObjects implements Objects {
  readonly #keyspace: Keyspace;
  readonly #prefix: string;
  readonly #isOwn: (slot: number) => boolean;
  readonly #put: PutObject;

  constructor({ keyspace, prefix, isOwn, put }: StoredObjectsPorts) {
    this.#isOwn = isOwn;
    this.#keyspace = keyspace;
    this.#prefix = prefix;
    this.#put = put;
  }

  get(path: string): DecodedObject | null {
    const value = this.value(path);
    return value && decode(value);
  }

  value(path: string): Uint8Array | null {
    return this.#entry(this.#prefix + path)?.live?.value ?? null;
  }

  text(path: string): string {
    const value = this.value(path);
    return value === null ? '' : Buffer.from(value.buffer, value.byteOffset, value.length).toString('latin1');
  }

  revisionOf(path: string): number {
    return this.#entry(this.#prefix + path)?.live?.modRevision ?? 0;
  }

  stampOf(path: string): Stamp | null {
    const record = this.#entry(this.#prefix + path)?.record ?? null;
    return record && { lamport: record.lamport, log: record.log };
  }

  hasConflict(path: string): boolean {
    return this.#keyspace.siblings?.get(this.#prefix + path) !== undefined;
  }

  isWrittenHere(path: string): boolean {
    const writer = this.writerOf(path);
    return writer !== null && this.#isOwn(writer);
  }

  page(from: string, count: number): string[] {
    const paths: string[] = [];
    this.#keyspace.state.keys.walk(
      this.#prefix + from,
      undefined,
      ({ key }) => !key.startsWith(this.#prefix) || paths.push(key.slice(this.#prefix.length)) === count,
    );
    return paths;
  }

  has(path: string): boolean {
    return this.#entry(this.#prefix + path)?.exists === true;
  }

  list(prefix: string, containing = ''): string[] {
    const contains = ({ buffer, byteOffset, length }: Uint8Array): boolean =>
      Buffer.from(buffer, byteOffset, length).includes(containing);
    const entries = this.#entries(
      prefix,
      (entry) => entry.exists && (containing === '' || contains(entry.live!.value)),
    );
    return entries.map(({ key }) => key.slice(this.#prefix.length));
  }

  creatorOf(path: string): number | null {
    const entry = this.#entry(this.#prefix + path);
    if (entry === undefined || entry.record === null) return null;
    const merged = this.#merged(entry.key);
    const created = merged === undefined ? creationOfWrite(entry.write!) : creationOfResult(merged);
    return created === null || created.lamport === 0 ? null : slotOf(created.log);
  }

  /** The siblings of a key that are objects. */
  versions(path: string): DecodedObject[] {
    const values = this.#merged(this.#prefix + path)?.values ?? [];
    return values.flatMap((value) => (value && decodeLazily(value)) ?? []);
  }

  writerOf(path: string): number | null {
    const log = this.#entry(this.#prefix + path)?.live?.record.log ?? -1;
    return log < 0 ? null : slotOf(log);
  }

  write(path: string, object: DecodedObject | null): void {
    const key = this.#prefix + path;
    if (object === null) this.#put(key, null, 0n);
    else this.#put(key, encode(object), this.#entry(key)?.lease ?? 0n);
  }

  /**
   * The paths that show an amended object which no log has. Those with siblings are left out: finding them
   * takes a merge, and their merge record will have what they show.
   */
  unwritten(): string[] {
    const { siblings, state } = this.#keyspace;
    const isUnwritten = (entry: KeyEntry): boolean =>
      entry.record !== null &&
      !entry.record.is(entry.latestRecord) &&
      entry.latest?.isLocal !== true &&
      siblings?.get(entry.key) === undefined &&
      !hasPrefix(entry.key, state.localPrefixes) &&
      unlessDamaged(() => !sameValue(entry.live?.value ?? null, this.#written(entry)), false);
    return this.#entries('', isUnwritten).map(({ key }) => key.slice(this.#prefix.length));
  }

  /** If a key shows something else than the logs have, writes one of the two. */
  settle(path: string, winner: 'shown' | 'written'): void {
    const key = this.#prefix + path;
    const entry = this.#entry(key);
    if (entry === undefined || entry.record === null) return;
    const [shown, written] = [entry.live?.value ?? null, this.#written(entry)];
    if (sameValue(shown, written)) return;
    // A watcher must never see one object turn into another. The other has not started, and is made again.
    const isAnother = (): boolean =>
      shown !== null && written !== null && decode(shown)?.uid !== decode(written)?.uid;
    const value = winner === 'shown' ? shown : isAnother() ? null : written;
    this.#put(key, value, value === null ? 0n : entry.lease);
  }

  /** The records of the heads of these objects, and of all that have siblings. */
  *unsettledRecords(paths: readonly string[]): Generator<LogRecord> {
    for (const path of paths) yield this.#entry(this.#prefix + path)!.record!;
    for (const { heads } of this.#keyspace.siblings!.values()) for (const { record } of heads) yield record;
  }

  /** What the heads of a key merge to. */
  #written({ key, write }: KeyEntry): Uint8Array | null {
    const merged = this.#merged(key);
    if (merged !== undefined) return merged.value;
    return write!.valueLength < 0 ? null : write!.value;
  }

  #merged(key: Key): MergeResult | undefined {
    const index = this.#keyspace.siblings!;
    return index.get(key)?.merged(index.merger);
  }

  #entry(key: Key): KeyEntry | undefined {
    return this.#keyspace.state.keys.get(key);
  }

  #entries(path: string, isWanted: (entry: KeyEntry) => boolean): KeyEntry[] {
    const start = this.#prefix + path;
    const entries: KeyEntry[] = [];
    this.#keyspace.state.keys.walk(start, undefined, (entry) => {
      if (!entry.key.startsWith(start)) return true;
      if (isWanted(entry)) entries.push(entry);
      return false;
    });
    return entries;
  }
}
