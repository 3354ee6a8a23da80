/** Makes the next journal file ready while appends still go to the current one. */
import type { DiskFile } from '../../host/host.ts';
import { isFull, unlessMissing } from './errors.ts';
import { journalPath, temporaryPath } from './folder.ts';
import { END_MARK, FILE_HEADER_BYTES, Magic, VERSION, encodeFileHeader } from './format.ts';
import {
  BLOCK_BYTES,
  fillWithZeros,
  JournalFile,
  SMALLEST_SLICE_BYTES,
  type FileContext,
} from './journal-file.ts';
import { DiskFullError } from './types.ts';

/** A file under a temporary name, with durable blocks but without its header. */
export interface PreparedFile {
  readonly number: number;
  /** Writes the header and gives the file its final name, which makes it part of the journal. */
  commit(sequence: number, salt: number): Promise<JournalFile>;
  discard(): Promise<void>;
}

/**
 * @param expectedBytes the size at which the file will probably end
 * @throws DiskFullError and leaves nothing behind
 */
export async function prepareFile(
  context: FileContext,
  number: number,
  expectedBytes: number,
): Promise<PreparedFile> {
  const { disk, dir } = context;
  const path = journalPath(dir, number);
  const spare = context.spares.take(expectedBytes);
  // Somebody may have tidied up the temporary files.
  const reused = spare && (await unlessMissing(disk.open(spare.path, 'modify')));
  const temporary = reused ? spare.path : temporaryPath(path);
  const file = reused ?? (await createFile(context, temporary));
  const discard = async (): Promise<void> => {
    await file.close();
    await disk.remove(temporary);
  };
  const orFull = async <T>(work: () => Promise<T>): Promise<T> => {
    try {
      return await work();
    } catch (error) {
      await discard().catch(() => {});
      throw isFull(error) ? new DiskFullError() : error;
    }
  };
  const allocated = await orFull(() => (reused ? cutToBlocks(file) : allocateFirstStep(context, file)));
  const isReused = reused !== undefined;
  return {
    number,
    discard,
    async commit(sequence, salt) {
      await orFull(async () => {
        const header = { version: VERSION, salt, number, sequence, isReused };
        await file.writeDurable([encodeFileHeader(Magic.journal, header), END_MARK], 0);
        await disk.rename(temporary, path);
      });
      await disk.syncDir(dir);
      const start = { number, salt, tail: FILE_HEADER_BYTES, allocated, expectedBytes, isReused };
      return new JournalFile(context, file, start);
    },
  };
}

async function createFile({ disk }: FileContext, path: string): Promise<DiskFile> {
  if (await disk.exists(path)) await disk.remove(path);
  return disk.open(path, 'create').catch((error: unknown) => {
    throw isFull(error) ? new DiskFullError() : error;
  });
}

/** Only a complete file ends within a block (missing-files.ts). @returns the size of the file */
async function cutToBlocks(file: DiskFile): Promise<number> {
  const bytes = Math.max(1, Math.floor((await file.size()) / BLOCK_BYTES)) * BLOCK_BYTES;
  await file.truncate(bytes);
  await file.datasync();
  return bytes;
}

/** @returns the size of the file */
async function allocateFirstStep({ sizes }: FileContext, file: DiskFile): Promise<number> {
  try {
    await fillWithZeros(file, 0, sizes.firstStepBytes, sizes.sliceBytes);
    return sizes.firstStepBytes;
  } catch (error) {
    if (!isFull(error) || sizes.firstStepBytes <= SMALLEST_SLICE_BYTES) throw error;
    // The old file gives back the space ahead of its tail once it is complete.
    await file.truncate(0);
    await fillWithZeros(file, 0, SMALLEST_SLICE_BYTES, SMALLEST_SLICE_BYTES);
    return SMALLEST_SLICE_BYTES;
  }
}
