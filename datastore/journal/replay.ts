import type { Clock, Disk } from '../host/host.ts';
import { slicesOf } from '../host/time-slices.ts';
import type { Pause } from '../host/time-slices.ts';
import { journalPath, planRecovery, readFolder, snapshotPath } from './folder.ts';
import type { DataDirFiles } from './folder.ts';
import { DamagedError } from './errors.ts';
import { Magic } from './format.ts';
import type { FileHeader } from './format.ts';
import { WindowedReader } from './windowed-reader.ts';
import { readFileHeader, scanFile } from './scan.ts';
import type { ScanResult } from './scan.ts';
import { openSnapshot } from './snapshot-file.ts';
import type { JournaledState } from './types.ts';

export interface ReplayedFile extends ScanResult {
  readonly number: number;
  readonly header: FileHeader;
  readonly sizeBytes: number;
}

export interface Replay {
  readonly folder: DataDirFiles;
  /** The last journal file that the snapshot covers; 0: there is no snapshot. */
  readonly snapshot: number;
  readonly snapshotBytes: number;
  /** The replayed journal files, in order. Empty only for an empty directory. */
  readonly files: readonly ReplayedFile[];
  /** The sequence number of the next record. */
  readonly sequence: number;
}

/**
 * Recovers the newest snapshot and all entries after it into `machine`. Reads files in windows, yields to the
 * event loop, and changes nothing on disk.
 * @param upToFile the last journal file to replay; it must not be the newest one. By default all are
 *   replayed, and the newest may end with an unfinished write.
 * @throws DamagedError, NewerVersionError, or an error of the machine
 */
export async function replay(
  host: { disk: Disk; clock: Clock },
  dir: string,
  machine: JournaledState,
  upToFile?: number,
): Promise<Replay> {
  const { disk } = host;
  const pause = slicesOf(host.clock).pauses();
  const folder = await readFolder(disk, dir);
  const plan = planRecovery(dir, folder);
  let sequence: number | undefined;
  let snapshotBytes = 0;
  if (plan.hasSnapshot) {
    const snapshot = await loadSnapshot(disk, snapshotPath(dir, plan.snapshot), plan.snapshot, machine);
    sequence = snapshot.sequence;
    snapshotBytes = snapshot.bytes;
  }
  const files: ReplayedFile[] = [];
  for (const number of plan.journals) {
    if (upToFile !== undefined && number > upToFile) break;
    const isNewest = upToFile === undefined && number === plan.journals.at(-1);
    const file = await replayFile(disk, journalPath(dir, number), number, sequence, isNewest, pause, machine);
    sequence = file.sequence;
    files.push(file);
  }
  return { folder, snapshot: plan.snapshot, snapshotBytes, files, sequence: sequence ?? 1 };
}

async function loadSnapshot(
  disk: Disk,
  path: string,
  number: number,
  machine: JournaledState,
): Promise<{ sequence: number; bytes: number }> {
  const snapshot = await openSnapshot(disk, path, number);
  try {
    let complete = false;
    const chunks = snapshot.chunks();
    await machine.loadSnapshot(
      (async function* () {
        yield* chunks;
        complete = true;
      })(),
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
  machine: JournaledState,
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
    const result = await scanFile(reader, path, header, isNewest, pause, (entry) =>
      machine.applyEntryInSteps(entry),
    );
    return { ...result, number, header, sizeBytes: reader.size };
  } finally {
    await file.close();
  }
}
