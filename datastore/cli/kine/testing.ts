/** Databases as kine leaves them, for tests that run without kine. e2e/kine has the real one. */
import { copyFileSync, mkdirSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { DatabaseSync } from 'node:sqlite';

export interface KineRow {
  readonly name: string;
  readonly value?: string | Uint8Array;
  readonly lease?: number;
  readonly deleted?: number;
}

/**
 * Writes the database of a killed kine, with the column type of its earlier releases.
 * @param logged rows that are only in the write-ahead log, each in a transaction of its own
 */
export function killedKine(path: string, stored: Iterable<KineRow>, logged: readonly KineRow[] = []): string {
  mkdirSync(dirname(path), { recursive: true });
  const running = `${path}.running`;
  const database = new DatabaseSync(running);
  database.exec(`
    PRAGMA synchronous = OFF;
    CREATE TABLE kine (id INTEGER PRIMARY KEY AUTOINCREMENT, name INTEGER, created INTEGER, deleted INTEGER,
      create_revision INTEGER, prev_revision INTEGER, lease INTEGER, value BLOB, old_value BLOB);
    CREATE INDEX kine_name_id_index ON kine (name, id)`);
  const statement = database.prepare(
    'INSERT INTO kine VALUES (NULL, ?, 1, ?, 0, coalesce((SELECT max(id) FROM kine WHERE name = ?), 0), ?, ?, NULL)',
  );
  const insert = ({ name, value = '', lease = 0, deleted = 0 }: KineRow): void =>
    void statement.run(name, deleted, name, lease, Buffer.from(value));
  database.exec('BEGIN');
  insert({ name: 'compact_rev_key' });
  for (const row of stored) insert(row);
  database.exec('COMMIT; PRAGMA journal_mode = WAL; SELECT count(*) FROM kine');
  logged.forEach(insert);
  for (const ending of ['', '-wal', '-shm']) copyFileSync(running + ending, path + ending);
  database.close();
  rmSync(running);
  return path;
}
