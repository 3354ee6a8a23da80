import type { Host } from '../host/host.ts';
import { snapshotPath, temporaryPath } from './folder.ts';
import { drawSalt } from './format.ts';
import { writeSnapshot } from './snapshot-file.ts';

/** The number of the snapshot with which a data directory is created, before its first journal file. */
const INITIAL = 0;

/** The file that exists while the initial snapshot is written, and after a crash during that. */
export const unfinishedInitialSnapshot = (dir: string): string => temporaryPath(snapshotPath(dir, INITIAL));

/**
 * Gives an empty data directory a state. The file gets its name when it is complete and durable: after a
 * crash before that, the directory still counts as empty. The caller must hold the lock of the directory.
 * @param chunks as from `JournaledState.encodeSnapshot`
 * @returns the size of the file
 */
export async function writeInitialSnapshot(
  { disk, random }: Pick<Host, 'disk' | 'random'>,
  dir: string,
  chunks: AsyncIterable<Uint8Array>,
): Promise<number> {
  const path = snapshotPath(dir, INITIAL);
  const header = { salt: drawSalt(random), number: INITIAL, sequence: 1 };
  try {
    const bytes = await writeSnapshot(disk, dir, header, chunks, () => Promise.resolve());
    await disk.rename(temporaryPath(path), path);
    await disk.syncDir(dir);
    return bytes;
  } catch (error) {
    await disk.remove(temporaryPath(path)).catch(() => {});
    throw error;
  }
}
