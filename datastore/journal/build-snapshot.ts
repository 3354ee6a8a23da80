import type { Clock, Disk } from '../host/host.ts';
import { slicesOf } from '../host/time-slices.ts';
import { journalPath, snapshotPath, temporaryPath } from './folder.ts';
import { replay } from './replay.ts';
import { openSnapshot, writeSnapshot } from './snapshot-file.ts';
import type { JournaledState } from './types.ts';

/** The job, in a form that can be sent to a worker. */
export interface SnapshotJob {
  readonly dir: string;
  /** The last journal file that the snapshot covers. A newer file must exist. */
  readonly upToFile: number;
}

/**
 * Makes a snapshot of everything up to and including a journal file. It reads only the files, into `machine`,
 * which must be empty. Resolves when the snapshot is durable under its final name. It is meant for a process
 * of its own, where `encodeSnapshot` may block.
 * @param signal aborts between chunks; the unfinished file is removed at the next start
 * @returns the snapshot's size in bytes
 * @throws DamagedError, NewerVersionError, or an error of the machine or the disk
 */
export async function buildSnapshot(
  host: { disk: Disk; clock: Clock },
  job: SnapshotJob,
  machine: JournaledState,
  signal?: AbortSignal,
): Promise<number> {
  const { disk } = host;
  const { dir, upToFile } = job;
  const path = snapshotPath(dir, upToFile);
  const { sequence, files } = await replay(host, dir, machine, upToFile);
  const last = files.at(-1);
  if (last?.number !== upToFile)
    throw new Error(`cannot make a snapshot: ${journalPath(dir, upToFile)} does not exist`);
  const pause = slicesOf(host.clock).pauses();
  const header = { salt: last.header.salt, number: upToFile, sequence };
  const bytes = await writeSnapshot(disk, dir, header, machine.encodeSnapshot(), async () => {
    signal?.throwIfAborted();
    await pause();
  });
  // The files that it replaces will be removed, so read it once as a recovery would.
  const written = await openSnapshot(disk, temporaryPath(path), upToFile);
  try {
    for await (const _ of written.chunks()) signal?.throwIfAborted();
  } finally {
    await written.close();
  }
  await disk.rename(temporaryPath(path), path);
  await disk.syncDir(dir);
  return bytes;
}
