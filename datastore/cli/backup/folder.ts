/** Where backups are kept: a directory, or a prefix in an S3 bucket. */
import { basename } from 'node:path';
import type { Progress } from '../../kv/backup/read.ts';
import { backupTimeMs, nextBackupTimeMs } from '../../base/backup-names.ts';
import { timeInName } from '../../base/text.ts';

/** Names are relative to the folder, and may contain slashes. */
export interface BackupFolder {
  /** The URL or path of a file. */
  locate(name: string): string;
  /** Stores a local file. It appears under its name only when it is complete and durable. */
  upload(file: string, name: string, progress: Progress): Promise<void>;
  /** @returns the path of a local file with the contents: `scratchFile`, unless there is one already */
  download(name: string, scratchFile: string, progress: Progress): Promise<string>;
  /** The names of all files, including those in subfolders. */
  list(): Promise<string[]>;
  remove(name: string): Promise<void>;
  /** Removes what interrupted uploads have left of the files that `select` accepts. */
  removePartial(select: (name: string) => boolean): Promise<void>;
}

/** Whether a name is that of a backup directly in the folder. It starts with the time in UTC. */
export const isBackupName = (name: string): boolean => /^\d{8}-\d{6}(-[^/]+)?\.db$/.test(name);

/** The backups in a folder and its subfolders, the oldest first. */
export const listBackups = async (folder: BackupFolder): Promise<string[]> =>
  (await folder.list())
    .filter((name) => isBackupName(basename(name)))
    .sort((a, b) => (basename(a) < basename(b) ? -1 : 1));

/** Machines that share a folder may disagree about the time by this much without a warning. */
const CLOCK_TOLERANCE_MS = 60_000;

/** A name that sorts after all backups in the folder, whatever the clock says. */
export async function nextBackupName(
  folder: BackupFolder,
  wallMs: number,
): Promise<{ readonly name: string; readonly warning?: string }> {
  // The folder may not exist yet, and credentials that only allow writing must suffice.
  const timeMs = nextBackupTimeMs(await listBackups(folder).catch(() => []), wallMs);
  const name = `${timeInName(timeMs)}.db`;
  if (timeMs - wallMs <= CLOCK_TOLERANCE_MS) return { name };
  const warning =
    `the clock says ${new Date(wallMs).toISOString()}, which is before the last backup. ` +
    'The new one is named as if it had been made a second after that';
  return { name, warning };
}

/**
 * Deletes the oldest backups directly in the folder, so that `keep` remain.
 * @param created the backup that has just been stored. It stays even if the clock was wrong.
 * @returns the name of the oldest backup that remains
 * @throws if the caller has chosen a name that is out of order: then the names do not tell which is oldest
 */
export async function prune(folder: BackupFolder, created: string, keep: number): Promise<string> {
  const others = (await listBackups(folder)).filter((name) => isBackupName(name) && name !== created);
  const surplus = others.splice(0, Math.max(0, others.length - (keep - 1)));
  const newest = others.at(-1) ?? '';
  if (surplus.length > 0 && isBackupName(created) && backupTimeMs(newest) > backupTimeMs(created))
    throw new Error(
      `no backup was deleted, because the earlier ${newest} has a later time than ${created}. ` +
        'Correct the clock, or rename that file',
    );
  for (const name of surplus) await folder.remove(name);
  return [created, ...others].sort()[0] ?? created;
}
