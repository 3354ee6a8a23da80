/**
 * Quarantines a data directory that the cluster no longer accepts: an old copy, or that of an evicted member.
 * Its files move into the subdirectory `aside-N`, and the replica starts again with an empty directory. They
 * are kept because they may hold writes that no other member has received (salvage.ts).
 *
 * The process may die at any step of the move. So the new subdirectory has a marker until the move is
 * complete, and the next start finishes the move before it reads anything. Half a data directory must never
 * be read as a whole one.
 */
import { join } from 'node:path';
import { limits } from '../../../base/limits.ts';
import type { Disk } from '../../../host/host.ts';
import { RESERVE_FILE } from '../../../disk/journal/disk-space.ts';
import { isFull } from '../../../disk/journal/errors.ts';
import { belongsToJournal, readFolder } from '../../../disk/journal/folder.ts';
import { isJoinMarker } from '../join-cluster.ts';
import { createMarker } from '../marker-file.ts';

const NAME = /^aside-(\d+)$/;
const MOVING_MARKER = 'moving';
/** The file with the peer URLs of the members at that time, one a line. */
const MEMBERS_FILE = 'members';
/**
 * As the first of the peer URLs: the replica must join these members. Others that it knows belong to the part
 * of a split cluster that is given up.
 */
export const JOIN_ONLY_THESE = 'only';
const MEMBERS_BYTES_MAX = 1_048_576;
/** Marks a directory of which everything has been salvaged (salvage.ts). */
export const SALVAGED_MARKER = 'offered';
/** Lists the writes of a directory that could not be salvaged. It stays until a person deletes it. */
export const UNMERGED_FILE = 'unmerged.jsonl';
/**
 * Lists the writes of a directory that lost to a concurrent write, a deletion or the end of their lease. It
 * stays until a person deletes it. Unlike unmerged writes they are no fault, so no problem is reported.
 */
export const CONFLICTS_FILE = 'conflicts.jsonl';

/** @param names the names in a quarantined directory */
export const isSalvaged = (names: readonly string[]): boolean => names.includes(SALVAGED_MARKER);

/**
 * Whether a file belongs to the journal, or is a marker of join-cluster.ts. No other files are moved or
 * removed: a data directory may also contain certificates, `lost+found`, or files of the administrator.
 */
export const isDataFile = (name: string): boolean => belongsToJournal(name) || isJoinMarker(name);

/** The numbers of the quarantined directories, ascending. */
async function numbers(disk: Disk, dataDir: string): Promise<number[]> {
  if (!(await disk.exists(dataDir))) return [];
  return (await disk.list(dataDir))
    .flatMap((name) => NAME.exec(name)?.[1] ?? [])
    .map(Number)
    .sort((a, b) => a - b);
}

const pathOf = (dataDir: string, number: number): string => join(dataDir, `aside-${number}`);

/** Paths of the quarantined directories, the oldest first. */
export async function quarantinedDirs(disk: Disk, dataDir: string): Promise<string[]> {
  return (await numbers(disk, dataDir)).map((number) => pathOf(dataDir, number));
}

/**
 * Finishes a quarantine that was interrupted. Nothing else may use the data directory meanwhile.
 * @returns whether any directory has been quarantined here. Then the cluster is not a new one, whatever the
 *   settings say.
 */
export async function finishQuarantine(disk: Disk, dataDir: string): Promise<boolean> {
  const last = (await numbers(disk, dataDir)).at(-1);
  if (last === undefined) return false;
  const target = pathOf(dataDir, last);
  if (await disk.exists(join(target, MOVING_MARKER))) await move(disk, dataDir, target);
  return true;
}

/**
 * Moves the data of the data directory into a new subdirectory. Nothing else may use the directory
 * meanwhile.
 * @param peerURLs known peer URLs of the other members. The replica needs them to join again if all initial
 *   members have been replaced.
 * @returns the path of the subdirectory
 */
export async function quarantineDataDir(
  disk: Disk,
  dataDir: string,
  peerURLs: readonly string[],
): Promise<string> {
  const target = pathOf(dataDir, ((await numbers(disk, dataDir)).at(-1) ?? 0) + 1);
  // Even a directory needs space. The next journal creates the reserve again.
  const reserve = join(dataDir, RESERVE_FILE);
  if ((await disk.exists(reserve)) && (await disk.freeBytes(dataDir)) < limits.journal_first_step_bytes)
    await disk.remove(reserve);
  await disk.makeDir(target);
  await savePeerURLs(disk, join(target, MEMBERS_FILE), peerURLs);
  await createMarker(disk, target, MOVING_MARKER);
  await disk.syncDir(dataDir);
  await move(disk, dataDir, target);
  return target;
}

/** Peer URLs of the members at the time of each quarantine, the newest first. */
export async function formerPeerURLs(disk: Disk, dataDir: string): Promise<string[]> {
  const urls: string[] = [];
  for (const dir of (await quarantinedDirs(disk, dataDir)).reverse())
    urls.push(...(await readMembers(disk, dir)).filter((url) => URL.canParse(url)));
  return [...new Set(urls)];
}

/** Peer URLs of the only members that the replica may join; null: it may join any. */
export async function requiredPeerURLs(disk: Disk, dataDir: string): Promise<string[] | null> {
  const newest = (await quarantinedDirs(disk, dataDir)).at(-1);
  const [first, ...urls] = newest === undefined ? [] : await readMembers(disk, newest);
  return first === JOIN_ONLY_THESE ? urls : null;
}

/** The lines of a quarantined directory's list of members. */
async function readMembers(disk: Disk, dir: string): Promise<string[]> {
  const path = join(dir, MEMBERS_FILE);
  if (!(await disk.exists(path))) return [];
  const file = await disk.open(path, 'read');
  try {
    // A last line without a line feed is incomplete.
    return Buffer.from(await file.read(0, MEMBERS_BYTES_MAX))
      .toString()
      .split('\n')
      .slice(0, -1);
  } finally {
    await file.close();
  }
}

/** A full disk must be quarantined, too, so missing space for the URLs is no error. */
async function savePeerURLs(disk: Disk, path: string, peerURLs: readonly string[]): Promise<void> {
  const file = await disk.open(path, 'create');
  try {
    await file.writeDurable([Buffer.from(peerURLs.map((url) => `${url}\n`).join(''))], 0);
  } catch (error) {
    if (!isFull(error)) throw error;
  } finally {
    await file.close();
  }
}

async function move(disk: Disk, dataDir: string, target: string): Promise<void> {
  // Spare and unfinished files have nothing to salvage, and the new data may need their space.
  for (const name of (await readFolder(disk, dataDir)).temporary) await disk.remove(join(dataDir, name));
  for (const name of await disk.list(dataDir))
    if (isDataFile(name)) await disk.rename(join(dataDir, name), join(target, name));
  await disk.syncDir(target);
  await disk.syncDir(dataDir);
  await disk.remove(join(target, MOVING_MARKER));
  await disk.syncDir(target);
}
