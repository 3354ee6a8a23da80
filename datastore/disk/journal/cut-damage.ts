import type { Disk } from '../../host/host.ts';
import type { DamagedError } from './errors.ts';
import { journalPath, readFolder, snapshotPath, temporaryPath } from './folder.ts';
import { encodeFileHeader, FILE_HEADER_BYTES, Magic, VERSION } from './format.ts';
import { openSnapshot } from './snapshot-file.ts';

const COPY_BYTES = 1_048_576;

/**
 * Makes the intact beginning of a damaged directory readable, so that its writes can be salvaged. Everything
 * from the damage on is kept in files whose names end in `.damaged`. If the process dies meanwhile, the
 * directory is still damaged, and the next call finishes the work.
 */
export async function cutDamage(disk: Disk, { file, offset }: DamagedError): Promise<void> {
  const dir = file.slice(0, file.lastIndexOf('/'));
  const name = file.slice(dir.length + 1);
  const { journals, snapshots } = await readFolder(disk, dir);
  const setAside = (path: string): Promise<void> => disk.rename(path, `${path}.damaged`);
  const damaged = Number.parseInt(name, 10);
  if (!name.endsWith('.journal') || damaged <= (snapshots.at(-1) ?? 0)) {
    // Nothing can be read without the checkpoint and its older files. The later files go first: they need it.
    for (const number of journals.toReversed()) await setAside(journalPath(dir, number));
    for (const number of snapshots) await setAside(snapshotPath(dir, number));
  } else {
    for (const number of journals.toReversed())
      if (number > damaged) await setAside(journalPath(dir, number));
    if (offset >= FILE_HEADER_BYTES) await moveEnd(disk, file, offset);
    else {
      if (journals.includes(damaged)) await setAside(file);
      // A snapshot is always followed by a journal file.
      if (damaged - 1 === snapshots.at(-1)) await createEmpty(disk, dir, damaged);
    }
  }
  await disk.syncDir(dir);
}

/** Moves everything from `offset` on to another file. */
async function moveEnd(disk: Disk, path: string, offset: number): Promise<void> {
  const copy = `${path}.damaged`;
  if (await disk.exists(copy)) await disk.remove(copy);
  const source = await disk.open(path, 'modify');
  try {
    const target = await disk.open(copy, 'create');
    try {
      for (let at = offset; ;) {
        const bytes = await source.read(at, COPY_BYTES);
        if (bytes.length === 0) break;
        await target.write([bytes], at - offset);
        at += bytes.length;
      }
      await target.datasync();
    } catch (error) {
      // Half a copy must not take the last room of a full disk.
      await target.truncate(0);
      throw error;
    } finally {
      await target.close();
    }
    await disk.syncDir(path.slice(0, path.lastIndexOf('/')));
    await source.truncate(offset);
    await source.datasync();
  } finally {
    await source.close();
  }
}

/** Creates a journal file without records after the snapshot before it. */
async function createEmpty(disk: Disk, dir: string, number: number): Promise<void> {
  const snapshot = await openSnapshot(disk, snapshotPath(dir, number - 1), number - 1);
  await snapshot.close();
  const { salt, sequence } = snapshot.header;
  const path = journalPath(dir, number);
  const temporary = temporaryPath(path);
  if (await disk.exists(temporary)) await disk.remove(temporary);
  const file = await disk.open(temporary, 'create');
  try {
    const header = encodeFileHeader(Magic.journal, { version: VERSION, salt, number, sequence });
    await file.writeDurable([header], 0);
  } finally {
    await file.close();
  }
  await disk.rename(temporary, path);
}
