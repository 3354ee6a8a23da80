/**
 * Reads the SQLite database of a stopped kine. Its one table has a row for each revision, and the row with the
 * highest id of a name is the present state of that key (pkg/drivers/generic/generic.go in kine).
 *
 * SQLite writes beside a database even to read it, so it only gets a copy.
 */
import {
  constants,
  copyFileSync,
  chmodSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync, type StatementSync } from 'node:sqlite';
import type { KeyValue } from '../../api/generated/mvccpb/kv.ts';
import { ConfigError } from '../../config/errors.ts';
import { COMPACTION_KEYS, type KineSource, type KineState } from './source.ts';
import { hasLostWrites } from './write-ahead-log.ts';

export const COLUMNS = {
  id: 'INTEGER PRIMARY KEY AUTOINCREMENT',
  name: 'TEXT',
  created: 'INTEGER',
  deleted: 'INTEGER',
  create_revision: 'INTEGER',
  prev_revision: 'INTEGER',
  lease: 'INTEGER',
  value: 'BLOB',
  old_value: 'BLOB',
} as const;

/** The endings of the files that have a database's data. */
export const DATA_FILES = ['', '-wal', '-journal'] as const;

const SQLITE_ERRORS = { corrupt: 11, notADatabase: 26 };

/** Earlier releases declare `name` as INTEGER, where names that are numbers would sort first. */
const INDEX_PRESENT_KEYS = `
  CREATE TABLE present (key BLOB PRIMARY KEY, id INTEGER) WITHOUT ROWID;
  INSERT INTO present SELECT CAST(name AS BLOB), id FROM kine
  WHERE id IN (SELECT max(id) FROM kine GROUP BY name) AND deleted = 0
    AND name NOT IN (${COMPACTION_KEYS.map((key) => `'${key}'`).join()})`;

const FIND_UNKNOWN_ROW = `
  SELECT id FROM kine
  WHERE name IS NULL OR name = '' OR deleted IS NULL OR deleted NOT IN (0, 1)
    OR typeof(lease) NOT IN ('integer', 'null')`;

const READ_KEYS = `
  SELECT key, CAST(value AS BLOB) AS value, max(coalesce(lease, 0), 0) AS lease
  FROM present CROSS JOIN kine USING (id) ORDER BY key`;

interface Row {
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
  readonly lease: bigint;
}

const bufferOf = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

function withBigInts(database: DatabaseSync, sql: string): StatementSync {
  const statement = database.prepare(sql);
  statement.setReadBigInts(true);
  return statement;
}

/** Whether a process has the database open: SQLite then holds POSIX locks, which Linux lists. */
export function isInUse(path: string): boolean {
  if (!existsSync('/proc/locks') || !existsSync(path)) return false;
  const locks = readFileSync('/proc/locks', 'utf8').match(/POSIX.*/g) ?? [];
  const real = realpathSync(path);
  // The list's device numbers are not those of stat on every file system, but two inodes are no coincidence.
  return [real, `${real}-shm`].every((file) => {
    const inode = statSync(file, { bigint: true, throwIfNoEntry: false })?.ino;
    return locks.some((line) => line.includes(`:${inode} `));
  });
}

/** Changes with every write to the database. */
const versionOf = (path: string): string =>
  DATA_FILES.map((ending) => statSync(path + ending, { bigint: true, throwIfNoEntry: false }))
    .map((file) => `${file?.size}@${file?.mtimeNs}`)
    .join();

/** /tmp is often in memory. */
const copiesDirectory = (): string =>
  process.env['TMPDIR'] === undefined && existsSync('/var/tmp') ? '/var/tmp' : tmpdir();

export class KineDatabase implements KineSource {
  readonly name: string;
  /** SQLite keeps the log beside the target of a symbolic link. */
  readonly #path: string;
  readonly #version: string;
  readonly #copy: DatabaseSync;

  /** @throws ConfigError if the database is in use, damaged, or not kine's */
  constructor(path: string) {
    this.name = path;
    this.#path = realpathSync(path);
    this.#version = versionOf(this.#path);
    this.checkUnchanged();
    if (existsSync(`${this.#path}-shm`) && !existsSync(`${this.#path}-wal`))
      throw new ConfigError(`${path}-wal is missing, and may have the latest writes: put it beside ${path}`);
    // Only its owner can read this directory. The open copy outlives it, so a killed import leaves no Secrets.
    const directory = mkdtempSync(join(copiesDirectory(), 'edgestore-import-'));
    try {
      this.#copy = this.#openCopy(join(directory, 'state.db'));
    } finally {
      rmSync(directory, { recursive: true });
    }
  }

  /** @throws ConfigError if kine runs, or has run since the database was opened */
  checkUnchanged(): void {
    if (isInUse(this.#path))
      throw new ConfigError(`${this.name} is in use: stop K3s or kine first, so that no write is left out`);
    if (versionOf(this.#path) !== this.#version)
      throw new ConfigError(`${this.name} has changed while it was read: stop K3s or kine, and try again`);
  }

  state(): Promise<KineState> {
    const number = (sql: string): bigint => Object.values(withBigInts(this.#copy, sql).get()!)[0] as bigint;
    return Promise.resolve({
      revision: number('SELECT max(id) FROM kine'),
      count: Number(number('SELECT count(*) FROM present')),
      keys: () => this.#keys(),
    });
  }

  close(): void {
    this.#copy.close();
  }

  async *#keys(): AsyncGenerator<KeyValue, void> {
    const statement = withBigInts(this.#copy, READ_KEYS);
    for (const { key, value, lease } of statement.iterate() as Iterable<unknown> as Iterable<Row>)
      yield {
        key: bufferOf(key),
        value: bufferOf(value ?? new Uint8Array()),
        lease,
        create_revision: 0n,
        mod_revision: 0n,
        version: 0n,
      };
    // Used here, so that the garbage collector does not finalize it during the loop.
    void statement.sourceSQL;
  }

  #openCopy(path: string): DatabaseSync {
    let copy: DatabaseSync | undefined;
    try {
      for (const ending of DATA_FILES.filter((one) => existsSync(this.#path + one))) {
        copyFileSync(this.#path + ending, path + ending, constants.COPYFILE_FICLONE);
        chmodSync(path + ending, 0o600);
      }
      this.checkUnchanged();
      copy = new DatabaseSync(path);
      copy.exec('PRAGMA locking_mode = EXCLUSIVE; PRAGMA synchronous = OFF');
      this.#applyLog(copy);
      this.#checkContents(copy);
      copy.exec(INDEX_PRESENT_KEYS);
      return copy;
    } catch (error) {
      copy?.close();
      throw error instanceof ConfigError ? error : this.#refusal(error as Error);
    }
  }

  #applyLog(copy: DatabaseSync): void {
    const validFrames = Number(copy.prepare('PRAGMA wal_checkpoint').get()!['log']);
    const pageBytes = Number(copy.prepare('PRAGMA page_size').get()!['page_size']);
    if (existsSync(`${this.#path}-wal`) && hasLostWrites(this.#path, pageBytes, validFrames))
      throw new ConfigError(
        `${this.name}-wal is damaged or incomplete, so the latest writes cannot be read. Use a backup, or ` +
          'start and stop kine once, which gives up those writes',
      );
    copy.exec('PRAGMA journal_mode = MEMORY');
  }

  #checkContents(copy: DatabaseSync): void {
    const unknown = (why: string): ConfigError =>
      new ConfigError(`${this.name} is not a known database of kine: ${why}`);
    const verdict = String(copy.prepare('PRAGMA integrity_check(1)').get()!['integrity_check']);
    if (verdict !== 'ok') throw this.#damaged(verdict.split('\n').at(-1)!);
    const columns = copy.prepare('PRAGMA table_info(kine)').all();
    const names = columns.map(({ name }) => name).join(', ');
    if (columns.length === 0) throw unknown('it has no table "kine"');
    if (names !== Object.keys(COLUMNS).join(', ')) throw unknown(`its table has the columns ${names}`);
    if (copy.prepare('SELECT 1 FROM kine').get() === undefined) throw unknown('its table is empty');
    const row = withBigInts(copy, FIND_UNKNOWN_ROW).get();
    if (row !== undefined) throw unknown(`kine would not write the row with the id ${row['id']}`);
  }

  #damaged(why: string): ConfigError {
    return new ConfigError(`${this.name} is damaged (${why}). Import a backup of it instead`);
  }

  #refusal({ message, errcode = 0 }: Error & { errcode?: number }): ConfigError {
    // The upper bits are an extended code.
    const code = errcode & 255;
    if (code === SQLITE_ERRORS.corrupt) return this.#damaged(message);
    if (code === SQLITE_ERRORS.notADatabase)
      return new ConfigError(
        `${this.name} is not a SQLite database. For a file of etcd, use "edgestore snapshot restore"`,
      );
    return new ConfigError(`cannot read ${this.name} through a copy in ${copiesDirectory()}: ${message}`);
  }
}
