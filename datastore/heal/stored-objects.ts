/** The Kubernetes objects in a keyspace, as the rules of the heal read and write them. */
import type { KeyEntry } from '../storage/key-entry.ts';
import { unlessDamaged } from '../journal/errors.ts';
import type { Keyspace } from '../keyspace/keyspace.ts';
import { hasPrefix } from '../keyspace/prefixes.ts';
import { creationOfWrite } from '../keyspace/siblings.ts';
import { decode, encode } from '../merge/codec/codec.ts';
import type { DecodedObject } from '../merge/codec/codec.ts';
import { creationOfResult, sameValue } from '../merge/heads.ts';
import type { MergeResult } from '../merge/heads.ts';
import { slotOf } from '../replica/types.ts';
import type { Key, Stamp } from '../replica/types.ts';
import type { Objects } from './rule.ts';

/** Commits a write of this replica. @param value null deletes the key */
export type PutObject = (key: Key, value: Uint8Array | null, lease: bigint) => void;

export class StoredObjects implements Objects {
  readonly #keyspace: Keyspace;
  readonly #prefix: string;
  readonly #put: PutObject;

  constructor(keyspace: Keyspace, prefix: string, put: PutObject) {
    this.#keyspace = keyspace;
    this.#prefix = prefix;
    this.#put = put;
  }

  get(path: string): DecodedObject | null {
    const value = this.#entry(this.#prefix + path)?.live?.value;
    return value === undefined ? null : decode(value);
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
  versions(key: Key): DecodedObject[] {
    const { heads = [], values = [] } = this.#merged(key) ?? {};
    return heads.flatMap(({ object }, i) => (object === 'opaque' ? decode(values[i]!) : object) ?? []);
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
   * The keys that show an amended object which no log has. Those with siblings are left out: finding them
   * takes a merge, and their merge record will have what they show.
   */
  unwritten(): Key[] {
    const { siblings, state } = this.#keyspace;
    const isUnwritten = (entry: KeyEntry): boolean =>
      entry.record !== null &&
      !entry.record.is(entry.latestRecord) &&
      entry.latest?.isLocal !== true &&
      siblings?.get(entry.key) === undefined &&
      !hasPrefix(entry.key, state.localPrefixes) &&
      unlessDamaged(() => !sameValue(entry.live?.value ?? null, this.#written(entry)), false);
    return this.#entries('', isUnwritten).map(({ key }) => key);
  }

  /**
   * If a key shows something else than the logs have, writes one of the two.
   * @returns the stamp of the key's newest write
   */
  settle(key: Key, winner: 'shown' | 'written'): Stamp | null {
    const entry = this.#entry(key);
    if (entry === undefined || entry.record === null) return null;
    const [shown, written] = [entry.live?.value ?? null, this.#written(entry)];
    if (!sameValue(shown, written)) {
      const value = winner === 'shown' ? shown : written;
      this.#put(key, value, value === null ? 0n : entry.lease);
    }
    const { lamport, log } = entry.record;
    return { lamport, log };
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
