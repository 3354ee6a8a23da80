/**
 * Notices that somebody has deleted files of a data directory, where the rest still replays without an error.
 * A start removes the record files that its state does not need, so it must be sure of that state.
 */
import type { Logger } from '../../host/log.ts';
import { DamagedError } from './errors.ts';
import { journalPath, pathOfFile, recordFileId } from './folder.ts';
import { BLOCK_BYTES } from './journal-file.ts';
import type { Replay, ReplayedFile } from './replay.ts';

/**
 * A file loses the zeros after its last record when the next one begins. Otherwise that happens only if
 * `cutWithoutWriting` (journal-file.ts) is interrupted, or cannot extend the file.
 */
const seemsComplete = ({ end, sizeBytes }: ReplayedFile): boolean =>
  end === sizeBytes && sizeBytes % BLOCK_BYTES !== 0;

/** @throws DamagedError */
export function checkForMissingFiles(dir: string, { folder, files }: Replay, log: Logger): void {
  const newest = files.at(-1);
  if (newest !== undefined && !seemsComplete(newest)) return;
  const [records] = folder.records;
  // A crash during the first checkpoint leaves record files, too, but also the whole journal.
  if (records !== undefined && folder.snapshots.length === 0)
    throw new DamagedError(
      pathOfFile(dir, recordFileId(records)),
      0,
      'the .snapshot file that belongs to it is missing',
    );
  if (newest !== undefined)
    log.warn('the newest journal file seems to have been deleted; its writes are missing', {
      file: journalPath(dir, newest.number + 1),
    });
}
