/**
 * Reads backups: snapshots of etcd 3.4 and later and of EdgeStore, and database files from etcd's data
 * directory, which lack the hash at the end.
 */
import { createHash } from 'node:crypto';
import type { SavedAccounts } from '../auth/saved-accounts.ts';
import { MalformedError } from '../../base/bytes.ts';
import { DatabaseReader, type StoredEntry } from './bbolt/reader.ts';
import { ConfigError } from '../../config/errors.ts';
import type { DiskFile } from '../../host/host.ts';
import type { KeyValue } from '../keyspace/types.ts';
import { Bucket, MetaKey } from './buckets.ts';
import { readKey, readKeyValue, readLease, type BackupLease } from './messages.ts';
import { readRevisionKey } from './revision-key.ts';
import { EntrySet, findSuperseded, SLOTS_MAX } from './superseded.ts';
import { readAccounts } from './users.ts';

const HASH_BYTES = 32;
/** The size of a database is a multiple of this, so a remainder shows that there is a hash. */
const SECTOR_BYTES = 512;
const PIECE_BYTES = 1_048_576;
/** No entry of the bucket of keys is smaller. */
const ENTRY_BYTES_MIN = 32;

export interface BackupSummary {
  /** The revision of the last change. */
  readonly revision: number;
  readonly keys: number;
  readonly leases: number;
  readonly users: number;
  readonly roles: number;
  readonly databaseBytes: number;
  /** Of etcd's storage format; empty before etcd 3.6. */
  readonly storageVersion: string;
  readonly hasHash: boolean;
}

/** Called with the bytes or keys that are done, and how many there are. */
export type Progress = (done: number, all: number) => void;

export class BackupReader {
  readonly #path: string;
  readonly #database: DatabaseReader;
  readonly #databaseBytes: number;
  readonly #hasHash: boolean;
  /** Of the bucket of keys. */
  #superseded = new EntrySet();
  #markedRevision = 0;

  private constructor(path: string, database: DatabaseReader, databaseBytes: number, hasHash: boolean) {
    this.#path = path;
    this.#database = database;
    this.#databaseBytes = databaseBytes;
    this.#hasHash = hasHash;
  }

  /**
   * Checks the hash at the end, and opens the database.
   * @param path for error messages
   * @throws ConfigError if the file is not a backup, is damaged, or lacks the hash
   */
  static async open(
    path: string,
    file: DiskFile,
    skipHashCheck: boolean,
    progress: Progress,
  ): Promise<BackupReader> {
    const size = await file.size();
    const hasHash = size % SECTOR_BYTES === HASH_BYTES;
    const databaseBytes = hasHash ? size - HASH_BYTES : size;
    const database = await DatabaseReader.open(file, databaseBytes).catch((error: unknown) => {
      throw explained(path, error);
    });
    if (!hasHash && !skipHashCheck)
      throw new ConfigError(
        `${path} has no hash at its end. If it is the database file of an etcd that was stopped, and not a ` +
          'snapshot, use --skip-hash-check',
      );
    if (hasHash && !skipHashCheck) await checkHash(path, file, databaseBytes, progress);
    return new BackupReader(path, database, databaseBytes, hasHash);
  }

  /** Finds out which keys exist. Must be called before `keys`. @throws ConfigError */
  async summarize(): Promise<BackupSummary> {
    try {
      const slots = Math.min(SLOTS_MAX, Math.ceil(this.#databaseBytes / ENTRY_BYTES_MIN));
      const { keys, lastChange } = await this.#findCurrent(slots);
      let revision = lastChange;
      for (const name of [MetaKey.finishedCompaction, MetaKey.scheduledCompaction]) {
        const value = await this.#database.get(Bucket.meta, name);
        if (value !== null) revision = Math.max(revision, readRevisionKey(value).revision);
      }
      const version = await this.#database.get(Bucket.meta, MetaKey.storageVersion);
      return {
        revision,
        keys,
        leases: await this.#count(Bucket.leases),
        users: await this.#count(Bucket.users),
        roles: await this.#count(Bucket.roles),
        databaseBytes: this.#databaseBytes,
        storageVersion: version?.toString() ?? '',
        hasHash: this.#hasHash,
      };
    } catch (error) {
      throw explained(this.#path, error);
    }
  }

  /**
   * All keys, a few at a time, in the order of their last changes. The values are views: copy what you keep.
   * @throws ConfigError
   */
  async *keys(): AsyncGenerator<KeyValue[], void> {
    let index = 0;
    try {
      for await (const entries of this.#database.entries(Bucket.keys))
        yield entries
          .filter((entry) => this.#isCurrent(entry, index++))
          .map(({ value }) => readKeyValue(value));
    } catch (error) {
      throw explained(this.#path, error);
    }
  }

  /** All leases, a few at a time. @throws ConfigError */
  async *leases(): AsyncGenerator<BackupLease[], void> {
    try {
      for await (const entries of this.#database.entries(Bucket.leases))
        yield entries.map(({ value }) => readLease(value));
    } catch (error) {
      throw explained(this.#path, error);
    }
  }

  /** In ascending order. @throws ConfigError */
  async leaseIds(): Promise<BigInt64Array> {
    const ids = new BigInt64Array(await this.#count(Bucket.leases));
    let count = 0;
    for await (const leases of this.leases()) for (const { id } of leases) ids[count++] = id;
    const twice = ids.sort().find((id, i) => id === ids[i + 1]);
    if (twice !== undefined) throw explained(this.#path, new MalformedError(`lease ${twice} exists twice`));
    return ids;
  }

  /** The revision that etcdutl has raised the file to, without a change; 0: none. After `summarize`. */
  get markedRevision(): number {
    return this.#markedRevision;
  }

  accounts(): Promise<SavedAccounts> {
    return readAccounts(this.#database);
  }

  async #findCurrent(slots: number): Promise<{ keys: number; lastChange: number }> {
    this.#superseded = await findSuperseded(async (visit) => {
      for await (const entries of this.#database.entries(Bucket.keys))
        for (const { value } of entries) if (!visit(readKey(value))) return;
    }, slots);
    let keys = 0;
    let lastChange = 0;
    let index = 0;
    for await (const entries of this.#database.entries(Bucket.keys))
      for (const entry of entries) {
        lastChange = readRevisionKey(entry.key).revision;
        if (this.#isCurrent(entry, index++)) keys++;
        else if (readKey(entry.value).length === 0) this.#markedRevision = lastChange;
      }
    return { keys, lastChange };
  }

  /** An entry without a key only marks a revision (etcdutl snapshot restore --bump-revision). */
  #isCurrent({ key, value }: StoredEntry, index: number): boolean {
    return !this.#superseded.has(index) && !readRevisionKey(key).deletion && readKey(value).length > 0;
  }

  async #count(bucket: string): Promise<number> {
    let count = 0;
    for await (const entries of this.#database.entries(bucket)) count += entries.length;
    return count;
  }
}

async function checkHash(
  path: string,
  file: Pick<DiskFile, 'read'>,
  databaseBytes: number,
  progress: Progress,
): Promise<void> {
  const hash = createHash('sha256');
  for (let at = 0; at < databaseBytes; at += PIECE_BYTES) {
    progress(at, databaseBytes);
    hash.update(await file.read(at, Math.min(PIECE_BYTES, databaseBytes - at)));
  }
  const expected = await file.read(databaseBytes, HASH_BYTES);
  if (!hash.digest().equals(expected))
    throw new ConfigError(`${path} is damaged: its contents do not match the hash at its end`);
}

function explained(path: string, error: unknown): unknown {
  if (!(error instanceof MalformedError)) return error;
  return new ConfigError(`${path} is not a snapshot of etcd or EdgeStore, or is damaged (${error.message})`);
}
