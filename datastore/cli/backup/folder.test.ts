import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { directoryFolder } from './directory.ts';
import { isBackupName, listBackups, nextBackupName, prune } from './folder.ts';

let dir: string;
beforeEach(() => void (dir = mkdtempSync(join(tmpdir(), 'edgestore-folder-'))));
afterEach(() => rmSync(dir, { recursive: true }));

const day = (number: number): string => `2026010${number}-000000.db`;

function folderWith(...names: string[]) {
  for (const name of names) {
    mkdirSync(dirname(join(dir, name)), { recursive: true });
    writeFileSync(join(dir, name), name);
  }
  return directoryFolder(dir);
}

test('retention deletes the oldest backups, but no other files, and nothing in subfolders', async () => {
  const folder = folderWith(day(1), day(2), day(3), 'etcd.db', `other/${day(1)}`);
  expect(await prune(folder, day(3), 2)).toBe(day(2));
  expect((await folder.list()).sort()).toEqual([day(2), day(3), 'etcd.db', `other/${day(1)}`]);
});

test('the new backup is kept even if the clock has gone back', async () => {
  const folder = folderWith(day(1), day(2), day(3));
  await prune(folder, day(1), 1);
  expect(await folder.list()).toEqual([day(1)]);
});

test.each([
  ['a boot in 1970', ['2026-01-01', '1970-01-01', '1970-01-02', '1970-01-01']],
  ['a clock that was far ahead', ['2026-01-01', '2090-01-01', '2026-01-02', '2026-01-03']],
  ['backups within one second', ['2026-01-01', '2026-01-01', '2026-01-01', '2026-01-01']],
])('after %s, the last backups are kept, in the order in which they were made', async (_case, dates) => {
  const folder = folderWith();
  const names: string[] = [];
  for (const date of dates) {
    const { name } = await nextBackupName(folder, Date.parse(date));
    names.push(name);
    await prune(folderWith(name), name, 2);
    expect(await listBackups(folder)).toEqual(names.slice(-2));
  }
});

test('only a clock that is behind the last backup changes the name, and causes a warning', async () => {
  const folder = folderWith(day(1));
  expect(await nextBackupName(folder, Date.parse('2026-01-02'))).toEqual({ name: day(2) });
  expect(await nextBackupName(folder, 0)).toEqual({
    name: '20260101-000001.db',
    warning: expect.stringContaining('the clock says 1970-01-01'),
  });
});

test('nothing is deleted if the caller names a backup out of order', async () => {
  const folder = folderWith(day(9), day(1), day(2));
  await expect(prune(folder, day(2), 2)).rejects.toThrow('no backup was deleted');
  expect(await folder.list()).toHaveLength(3);
});

test('partial files are no backups, and only those of backups are removed', async () => {
  const folder = folderWith(`a/${day(2)}`, `b/${day(1)}`, `${day(3)}.part`, 'other.part');
  expect(await listBackups(folder)).toEqual([`b/${day(1)}`, `a/${day(2)}`]);
  await folder.removePartial(isBackupName);
  expect((await folder.list()).filter((name) => name.endsWith('.part'))).toEqual(['other.part']);
});

test('a copy that fails leaves no file', async () => {
  const folder = folderWith('source');
  const fail = (): never => {
    throw new Error('interrupted');
  };
  await expect(folder.upload(join(dir, 'source'), day(1), fail)).rejects.toThrow('interrupted');
  expect(await folder.list()).toEqual(['source']);
});
