import type { Clock, Disk } from '../../host/host.ts';
import { slicesOf, type Pause } from '../../host/time-slices.ts';
import {
  journalFileId,
  journalPath,
  pathOfFile,
  planRecovery,
  readFolder,
  snapshotPath,
  type DataDirFiles,
} from './folder.ts';
import { DamagedError } from './errors.ts';
import { Magic, type FileHeader } from './format.ts';
import { WindowedReader } from './windowed-reader.ts';
import { readFileHeader, scanFile, type ScanResult } from './scan.ts';
import { openSnapshot } from './snapshot-file.ts';
import type { FileId, RecoveredState } from './types.ts';

export interface ReplayedFile extends ScanResult {
  readonly number: number;
  readonly header: FileHeader;
  readonly sizeBytes: number;
}

export interface Replay {
  readonly folder: DataDirFiles;
  /** The last journal file that the checkpoint covers; 0: there is no checkpoint. */
  readonly checkpoint: number;
  readonly checkpointBytes: number;
  /** The older files in which the checkpoint has records, and their sizes. */
  readonly needed: ReadonlyMap<FileId, number>;
  /** The replayed journal files, in order. Empty only for an empty directory. */
  readonly files: readonly ReplayedFile[];
  /** The sequence number of the next record. */
  readonly sequence: number;
}

/**
 * Recovers the newest checkpoint and all entries after it into `machine`. Reads files in windows, yields to
 * the event loop, and changes nothing on disk. The newest file may end with an unfinished write.
 * @throws DamagedError, NewerVersionError, or an error of the machine
 */
export async function replay(
  host: { disk: Disk; clock: Clock },
  dir: string,
  machine: RecoveredState,
): Promise<Replay> {
  const { disk } = host;
  const pause = slicesOf(host.clock).pauses();
  const folder = await readFolder(disk, dir);
  const plan = planRecovery(dir, folder);
  let sequence: number | undefined;
  let checkpointBytes = 0;
  const needed = new Map<FileId, number>();
  if (plan.hasSnapshot) {
    const measure = async (files: Iterable<FileId>): Promise<void> => {
      for (const file of files) needed.set(file, await sizeOf(disk, pathOfFile(dir, file)));
    };
    const path = snapshotPath(dir, plan.snapshot);
    ({ sequence, bytes: checkpointBytes } = await loadCheckpoint(
      disk,
      path,
      plan.snapshot,
      machine,
      measure,
    ));
  }
  const scanAll = async (target: Pick<RecoveredState, 'applyEntryInSteps'>): Promise<ReplayedFile[]> => {
    const files: ReplayedFile[] = [];
    for (const number of plan.journals) {
      const [next, isNewest] = [files.at(-1)?.sequence ?? sequence, number === plan.journals.at(-1)];
      files.push(await replayFile(disk, journalPath(dir, number), number, next, isNewest, pause, target));
    }
    return files;
  };
  const { preview } = machine;
  if (preview !== undefined)
    await scanAll({ applyEntryInSteps: (entry) => (preview(entry), []) }).catch((error: unknown) => {
      // The second pass finds the damage again, after it has applied what precedes it.
      if (!(error instanceof DamagedError)) throw error;
    });
  const files = await scanAll(machine);
  sequence = files.at(-1)?.sequence ?? sequence;
  return { folder, checkpoint: plan.snapshot, checkpointBytes, needed, files, sequence: sequence ?? 1 };
}

async function sizeOf(disk: Disk, path: string): Promise<number> {
  if (!(await disk.exists(path))) throw new DamagedError(path, 0, 'the file is missing');
  const file = await disk.open(path, 'read');
  try {
    return await file.size();
  } finally {
    await file.close();
  }
}

async function loadCheckpoint(
  disk: Disk,
  path: string,
  number: number,
  machine: RecoveredState,
  check: (needed: Iterable<FileId>) => Promise<void>,
): Promise<{ sequence: number; bytes: number }> {
  const snapshot = await openSnapshot(disk, path, number);
  try {
    let complete = false;
    const chunks = snapshot.chunks();
    await machine.loadCheckpoint(
      (async function* () {
        yield* chunks;
        complete = true;
      })(),
      check,
    );
    // The trailer tells whether the snapshot is complete. A machine that stopped early would not have checked
    // it.
    if (!complete) throw new Error(`${path}: the snapshot was not read to its end`);
    return { sequence: snapshot.header.sequence, bytes: snapshot.bytes };
  } finally {
    await snapshot.close();
  }
}

async function replayFile(
  disk: Disk,
  path: string,
  number: number,
  sequence: number | undefined,
  isNewest: boolean,
  pause: Pause,
  machine: Pick<RecoveredState, 'applyEntryInSteps'>,
): Promise<ReplayedFile> {
  const file = await disk.open(path, 'read');
  try {
    const reader = new WindowedReader(file, await file.size());
    const header = await readFileHeader(reader, path, Magic.journal, number);
    if (header.sequence !== (sequence ?? 1)) {
      throw new DamagedError(
        path,
        0,
        `the file begins with record ${header.sequence}, but record ${sequence ?? 1} should come next`,
      );
    }
    const result = await scanFile(reader, path, header, isNewest, pause, (entry, offset) =>
      machine.applyEntryInSteps(entry, { file: journalFileId(number), offset }),
    );
    return { ...result, number, header, sizeBytes: reader.size };
  } finally {
    await file.close();
  }
}
