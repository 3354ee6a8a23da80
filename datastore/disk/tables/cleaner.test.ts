import { expect, test } from '@jest/globals';
import { crc32 } from 'node:zlib';
import { DamagedError } from '../journal/errors.ts';
import { pathOfFile } from '../journal/folder.ts';
import { RecordFileWriter } from '../journal/record-file.ts';
import type { CleaningJob, FileId, RecordFile } from '../journal/types.ts';
import { MemoryDisk } from '../../testing/memory-disk.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import { Blobs } from './blobs.ts';
import { clean } from './cleaner.ts';
import { Files } from './files.ts';

const RECORD_BYTES = 100;

/** Records in the files 3, 5, 7 and so on, ten in each. @param live how many of each file are needed */
async function makeFiles(...live: number[]) {
  const random = new SimRandom(1);
  const disk = new MemoryDisk({ random });
  await disk.makeDir('d');
  const blobs = new Blobs(new Files({ disk, dir: 'd', cacheBytes: 0 }));
  const contents = new Map<number, Uint8Array>();
  const files = new Map<FileId, number>();
  let lastFile = 0;
  const onFinished = ({ id, bytes }: RecordFile): void => void files.set(id, bytes);
  const run = (more: Partial<CleaningJob> = {}): Promise<boolean> =>
    clean(blobs, {
      ...{ files: new Map(files), liveShare: 0.5, fileBytes: 1_064, roomBytes: Infinity },
      pause: () => undefined,
      createFile: () => new RecordFileWriter(disk, 'd', ++lastFile, onFinished),
      ...more,
    });
  const add = (): number => {
    const bytes = random.bytes(RECORD_BYTES);
    const row = blobs.add(bytes, crc32(bytes));
    contents.set(row, bytes);
    return row;
  };
  const remove = (row: number): void => {
    blobs.refer(row, -1);
    blobs.remove(row);
    contents.delete(row);
  };
  const rows = live.map(() => Array.from({ length: 10 }, add));
  await run();
  for (const [i, count] of live.entries()) rows[i]!.splice(count).forEach(remove);
  const read = (row: number): Uint8Array => blobs.read(blobs.placeOf(row));
  /** The number of needed records in each file, after all have been read. */
  const liveRecords = (): Record<FileId, number> => {
    expect([...contents.keys()].map(read)).toEqual([...contents.values()]);
    const needed = [...blobs.liveBytes].filter(([, bytes]) => bytes !== 0);
    return Object.fromEntries(needed.map(([file, bytes]) => [file, bytes / RECORD_BYTES]));
  };
  return { disk, blobs, rows, run, add, remove, read, liveRecords };
}

test('records in memory are written to files of the usual size, and survive a power loss', async () => {
  const { disk, blobs, liveRecords } = await makeFiles(10, 10, 10);
  disk.powerLoss();
  expect(liveRecords()).toEqual({ 3: 10, 5: 10, 7: 10 });
  expect([blobs.memoryBytes, blobs.inMemory.size]).toEqual([0, 0]);
});

test('only files that are mostly empty are cleaned', async () => {
  const { run, liveRecords } = await makeFiles(2, 6, 0, 4);
  expect(await run()).toBe(false);
  expect(liveRecords()).toEqual({ 5: 6, 11: 6 });
});

test('small files are joined, even if they are full', async () => {
  const { run, liveRecords } = await makeFiles(10, 10);
  await run({ fileBytes: 20_000 });
  expect(liveRecords()).toEqual({ 7: 20 });
});

test('with little room the emptiest files come first', async () => {
  const { run, liveRecords } = await makeFiles(4, 1, 2);
  expect(await run({ roomBytes: 5 * RECORD_BYTES })).toBe(true);
  expect(liveRecords()).toEqual({ 3: 4, 9: 3 });
});

test('a row that gets another record while it is copied keeps the new one', async () => {
  const { disk, blobs, rows, run, add, remove, liveRecords } = await makeFiles(3);
  const row = rows[0]![0]!;
  disk.options.fault = ({ kind }) => {
    if (kind !== 'datasync') return;
    remove(row);
    expect(add()).toBe(row);
  };
  await run();
  expect(liveRecords()).toEqual({ 5: 2 });
  expect(blobs.memoryBytes).toBe(RECORD_BYTES);
});

test.each(['open', 'write', 'datasync', 'syncDir'])(
  'ENOSPC in %s moves nothing, and leaves no file',
  async (failing) => {
    const { disk, run, liveRecords } = await makeFiles(3);
    disk.options.fault = ({ kind }) => (kind === failing ? 'ENOSPC' : undefined);
    await expect(run()).rejects.toMatchObject({ code: 'ENOSPC' });
    expect(liveRecords()).toEqual({ 3: 3 });
    expect(await disk.list('d')).toHaveLength(1);
  },
);

test('a damaged record is not copied, and its neighbours are', async () => {
  const { disk, blobs, rows, run, read, remove, liveRecords } = await makeFiles(3);
  const bytes = disk.peek(pathOfFile('d', 3));
  bytes[64 + RECORD_BYTES]! ^= 1;
  disk.poke(pathOfFile('d', 3), bytes);
  await run();
  expect(blobs.liveBytes.get(3)).toBe(RECORD_BYTES);
  expect(() => read(rows[0]![1]!)).toThrow(DamagedError);
  remove(rows[0]![1]!);
  expect(liveRecords()).toEqual({ 5: 2 });
});
