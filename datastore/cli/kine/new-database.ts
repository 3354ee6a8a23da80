/** Writes a SQLite database from which kine can start. kine adds its indexes at the start. */
import { writeFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import type { KeyValue } from '../../api/generated/mvccpb/kv.ts';
import { COLUMNS } from './database.ts';
import { COMPACTION_KEYS } from './source.ts';

/**
 * Each key gets a revision of its own. All but the last revision count as compacted, so watchers list again.
 * @param path must not exist
 * @param keys whose `lease` is their time to live in seconds
 * @param after all revisions are higher than this
 * @returns kine's revision
 */
export async function writeDatabase(
  path: string,
  keys: AsyncIterable<KeyValue>,
  after: bigint,
): Promise<bigint> {
  // SQLite would let everybody read the Secrets.
  writeFileSync(path, '', { flag: 'wx', mode: 0o600 });
  const database = new DatabaseSync(path);
  try {
    const columns = Object.entries(COLUMNS).map((column) => column.join(' '));
    database.exec(`PRAGMA journal_mode = MEMORY; BEGIN; CREATE TABLE kine (${columns.join(', ')})`);
    const insert = database.prepare(`
      INSERT INTO kine (id, name, created, deleted, create_revision, prev_revision, lease, value)
      VALUES (?, CAST(? AS TEXT), 1, 0, 0, ?, ?, coalesce(?, x''))`);
    let revision = after + 1n;
    for await (const { key, value, lease } of keys) insert.run(revision++, key, 0, lease, value);
    insert.run(revision, COMPACTION_KEYS[0], revision, 0, null);
    database.exec('COMMIT');
    return revision;
  } finally {
    database.close();
  }
}
