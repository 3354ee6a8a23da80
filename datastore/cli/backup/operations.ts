/** Creates and restores backups. Each operation may be interrupted at any point, and then be repeated. */
import { readFile, writeFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { Progress } from '../../kv/backup/read.ts';
import type { BackupResult } from '../../base/backup-result.ts';
import { ConfigError } from '../../config/errors.ts';
import { nodeClock } from '../../host/node-clock.ts';
import { nodeDisk } from '../../host/node-disk.ts';
import { nodeRandom } from '../../host/node-random.ts';
import { holdsData, notEmpty, restoreBackup } from '../../server/lifecycle/restore.ts';
import { isBackupName, listBackups, nextBackupName, prune, type BackupFolder } from './folder.ts';
import { checkBackup, fetchSnapshot, type SnapshotSource } from './source.ts';

export interface BackupWork {
  /** The path of a temporary file. */
  readonly scratchFile: string;
  /** Announces a step. */
  step(name: string): Progress;
}

/** A backup as a local file, and where it is from. */
interface FetchedBackup {
  readonly file: string;
  readonly location: string;
}

/**
 * @param given the name of the file; empty: it is named after the time
 * @param keep how many backups remain in the folder; null: all
 */
export async function createBackup(
  { scratchFile, step }: BackupWork,
  source: SnapshotSource,
  folder: BackupFolder,
  given: string,
  keep: number | null,
): Promise<BackupResult> {
  const address = await fetchSnapshot(source, scratchFile, step('taking a snapshot'));
  const checked = await checkBackup(scratchFile, `the snapshot of ${address}`, step('checking'));
  const next = given === '' ? await nextBackupName(folder, Date.now()) : null;
  const name = next?.name ?? given;
  // Credentials that only allow writing must suffice for a backup.
  let warning = next?.warning;
  const warn = (error: Error): undefined => void (warning = error.message.slice(0, 1_000));
  const progress = step('uploading');
  // First, because the leftovers may fill the volume.
  await folder.removePartial((other) => other === name || isBackupName(other)).catch(warn);
  await folder.upload(scratchFile, name, progress);
  const oldestKept = keep === null ? undefined : await prune(folder, name, keep).catch(warn);
  return {
    ...checked,
    location: folder.locate(name),
    ...(oldestKept === undefined ? {} : { oldestKept }),
    ...(warning === undefined ? {} : { warning }),
  };
}

/** @param given the name of a file; empty: the newest backup */
export async function fromFolder(
  work: BackupWork,
  folder: BackupFolder,
  given: string,
): Promise<FetchedBackup> {
  const name = given || (await listBackups(folder)).at(-1);
  if (name === undefined) throw new ConfigError(`there is no backup in ${folder.locate('')}`);
  const file = await folder.download(name, work.scratchFile, work.step('downloading'));
  return { file, location: folder.locate(name) };
}

export const fromStore = async (work: BackupWork, source: SnapshotSource): Promise<FetchedBackup> => ({
  file: work.scratchFile,
  location: await fetchSnapshot(source, work.scratchFile, work.step('taking a snapshot')),
});

export interface RestoreDestination {
  readonly dataDir: string;
  readonly slot: number;
  /** Identifies the restore, so that a repetition recognizes its own result; empty: none. */
  readonly id: string;
}

/** Never changes a directory that has data. @throws ConfigError */
export async function restoreOnce(
  { step }: BackupWork,
  { dataDir, slot, id }: RestoreDestination,
  fetch: () => Promise<FetchedBackup>,
): Promise<BackupResult> {
  const recordFile = `${resolve(dataDir)}.restored`;
  await nodeDisk.makeDir(dataDir);
  if (await holdsData(nodeDisk, dataDir)) {
    const text = await readFile(recordFile, 'utf8').catch(() => 'null');
    const record = JSON.parse(text) as { readonly id: string; readonly result: BackupResult } | null;
    if (record?.id !== id) throw notEmpty(dataDir);
    return record.result;
  }
  const { file, location } = await fetch();
  const result = await checkBackup(file, location, step('checking'));
  // Before the data, which appear at once: so there are never data without a record.
  if (id !== '') await writeFile(recordFile, JSON.stringify({ id, result }), { flush: true });
  const progress = step('restoring');
  await restoreBackup(
    { clock: nodeClock, disk: nodeDisk, random: nodeRandom },
    { file, dataDir, slot, skipHashCheck: true, progress: (_, done, all) => progress(done, all) },
  );
  return result;
}
