import type { Host } from '../../host/host.ts';
import { pathOfFile, readFolder, recordFileId, snapshotPath, temporaryPath } from './folder.ts';
import { drawSalt } from './format.ts';
import { RecordFileWriter } from './record-file.ts';
import { defaultSizes } from './sizes.ts';
import { writeSnapshot } from './snapshot-file.ts';
import type { CleaningJob } from './types.ts';

/** The number of the snapshot with which a data directory is created, before its first journal file. */
const INITIAL = 0;

/** The file that exists while the initial snapshot is written, and after a crash during that. */
export const unfinishedInitialSnapshot = (dir: string): string => temporaryPath(snapshotPath(dir, INITIAL));

/**
 * Gives an empty data directory a state. The file gets its name when it is complete and durable: after a
 * crash before that, the directory still counts as empty. The caller must hold the lock of the directory.
 * @param build writes record files with the job, and then yields the chunks of a checkpoint
 * @returns the size of the file
 */
export async function writeInitialSnapshot(
  { disk, random }: Pick<Host, 'disk' | 'random'>,
  dir: string,
  build: (job: CleaningJob) => AsyncIterable<Uint8Array>,
): Promise<number> {
  const path = snapshotPath(dir, INITIAL);
  const header = { salt: drawSalt(random), number: INITIAL, sequence: 1 };
  let lastFile = 0;
  const job: CleaningJob = {
    ...{ files: new Map(), liveShare: 0, fileBytes: defaultSizes.fileBytes, roomBytes: Infinity },
    pause: () => undefined,
    createFile: () => new RecordFileWriter(disk, dir, ++lastFile),
  };
  await removeRecordFiles(disk, dir);
  try {
    const bytes = await writeSnapshot(disk, dir, header, build(job), job.pause);
    await disk.rename(temporaryPath(path), path);
    await disk.syncDir(dir);
    return bytes;
  } catch (error) {
    await removeRecordFiles(disk, dir).catch(() => {});
    await disk.remove(temporaryPath(path)).catch(() => {});
    throw error;
  }
}

async function removeRecordFiles(disk: Host['disk'], dir: string): Promise<void> {
  for (const number of (await readFolder(disk, dir)).records)
    await disk.remove(pathOfFile(dir, recordFileId(number)));
}
