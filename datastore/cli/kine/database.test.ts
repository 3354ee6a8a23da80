import { afterAll, expect, test } from '@jest/globals';
import {
  appendFileSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { KineDatabase } from './database.ts';
import { killedKine, type KineRow } from './testing.ts';

const folder = mkdtempSync(join(tmpdir(), 'edgestore-kine-'));
afterAll(() => rmSync(folder, { recursive: true }));

const STORED: KineRow[] = [
  { name: '/b', value: 'old' },
  { name: '/gone', value: 'x' },
  { name: '/event', value: 'e', lease: 3_660 },
  { name: 'compact_rev_key_apiserver', value: '1|0' },
  { name: 'gap-6', deleted: 1 },
  { name: '7', value: 'a number' },
];
const LOGGED: KineRow[] = [{ name: '/b', value: 'new' }, { name: '/gone', deleted: 1 }, { name: '/a' }];
const PRESENT = ['/a= 0', '/b=new 0', '/event=e 3660', '7=a number 0'];

const database = (): string => killedKine(join(mkdtempSync(join(folder, 'db-')), 'state.db'), STORED, LOGGED);

async function read(path: string): Promise<{ revision: bigint; count: number; keys: string[] }> {
  const source = new KineDatabase(path);
  try {
    const state = await source.state();
    const keys = await Array.fromAsync(state.keys(), ({ key, value, lease }) => `${key}=${value} ${lease}`);
    return { ...state, keys };
  } finally {
    source.close();
  }
}

function flipByte(path: string, at: number): void {
  const bytes = readFileSync(path);
  bytes[at < 0 ? bytes.length + at : at]! ^= 255;
  writeFileSync(path, bytes);
}

function change(path: string, sql: string): void {
  const open = new DatabaseSync(path);
  open.exec(sql);
  open.close();
}

test('the present keys are read in order, with those in the log, and no file changes', async () => {
  const path = database();
  const files = (): unknown[] =>
    readdirSync(dirname(path))
      .map((name) => join(dirname(path), name))
      .map((file) => [file, statSync(file).mtimeMs, readFileSync(file)]);
  const before = files();
  expect(await read(path)).toMatchObject({ revision: 10n, count: 4, keys: PRESENT });
  expect(files()).toEqual(before);
});

test('the log is found behind a symbolic link', async () => {
  const link = join(folder, 'link.db');
  symlinkSync(database(), link);
  expect((await read(link)).keys).toEqual(PRESENT);
});

test('frames from before a checkpoint are no damage', async () => {
  const path = database();
  const open = new DatabaseSync(path);
  open.exec("PRAGMA wal_checkpoint(RESTART); UPDATE kine SET lease = 5 WHERE name = '/a'");
  const copy = join(folder, 'restarted.db');
  for (const ending of ['', '-wal']) writeFileSync(copy + ending, readFileSync(path + ending));
  open.close();
  expect((await read(copy)).keys).toEqual(['/a= 5', ...PRESENT.slice(1)]);
});

test.each<[string, (path: string) => void, string]>([
  ['a changed byte in the first frame', (path) => flipByte(`${path}-wal`, 100), '-wal is damaged'],
  ['a changed byte in the last frame', (path) => flipByte(`${path}-wal`, -1), '-wal is damaged'],
  ['a changed byte in the header of the log', (path) => flipByte(`${path}-wal`, 17), '-wal is damaged'],
  ['a log that is cut off', (path) => truncateSync(`${path}-wal`, 20_000), '-wal is damaged'],
  [
    'a log that is cut off after a frame',
    (path) => truncateSync(`${path}-wal`, statSync(`${path}-wal`).size - 4_120),
    '-wal is damaged',
  ],
  ['a log that has been emptied', (path) => truncateSync(`${path}-wal`, 0), '-wal is damaged'],
  ['a missing log', (path) => rmSync(`${path}-wal`), '-wal is missing'],
  [
    'a file that is cut off',
    (path) => {
      change(path, 'PRAGMA journal_mode = DELETE');
      truncateSync(path, 8_192);
    },
    'state.db is damaged',
  ],
  [
    'an index that hides a key',
    (path) => {
      change(path, 'PRAGMA journal_mode = DELETE');
      flipByte(path, readFileSync(path).lastIndexOf('/event') + 5);
    },
    'state.db is damaged',
  ],
  [
    'another kind of file',
    (path) => {
      change(path, 'PRAGMA journal_mode = DELETE');
      writeFileSync(path, 'text '.repeat(1_000));
    },
    'not a SQLite database',
  ],
  ['other tables', (path) => change(path, 'ALTER TABLE kine RENAME TO other'), 'no table "kine"'],
  ['another column', (path) => change(path, 'ALTER TABLE kine ADD codec'), 'old_value, codec'],
  ['no rows', (path) => change(path, 'DELETE FROM kine'), 'its table is empty'],
  ['an unknown row', (path) => change(path, 'UPDATE kine SET deleted = NULL WHERE id = 4'), 'the id 4'],
])('a database with %s is refused', async (_, damage, message) => {
  const path = database();
  damage(path);
  await expect(read(path)).rejects.toThrow(message);
});

test('damage in the log is also found without its index', async () => {
  const path = database();
  rmSync(`${path}-shm`);
  flipByte(`${path}-wal`, -1);
  await expect(read(path)).rejects.toThrow('-wal is damaged');
});

test('a write after the database was opened is noticed', () => {
  const path = database();
  const source = new KineDatabase(path);
  source.checkUnchanged();
  appendFileSync(`${path}-wal`, 'more');
  expect(() => source.checkUnchanged()).toThrow('has changed while it was read');
  source.close();
});

test('a log that a checkpoint has emptied is no damage', async () => {
  const path = database();
  const open = new DatabaseSync(path);
  open.exec('PRAGMA wal_checkpoint(TRUNCATE)');
  const copy = join(folder, 'emptied.db');
  for (const ending of ['', '-wal', '-shm']) writeFileSync(copy + ending, readFileSync(path + ending));
  open.close();
  expect((await read(copy)).keys).toEqual(PRESENT);
});

test('a database that is open is refused', async () => {
  const path = database();
  const open = new DatabaseSync(path);
  open.exec('SELECT count(*) FROM kine');
  await expect(read(path)).rejects.toThrow('is in use');
  open.close();
});
