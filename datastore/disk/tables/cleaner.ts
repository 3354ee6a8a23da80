/**
 * Copies the records that are still needed out of mostly empty files, so that the next checkpoint can do
 * without these. Records that are only in memory are written at the same time.
 */
import { DamagedError } from '../journal/errors.ts';
import type { CleaningJob, FileId, RecordFile } from '../journal/types.ts';
import type { Blobs, Place } from './blobs.ts';
import type { Extent } from './files.ts';

/** Rows that are scanned between two pauses. */
const SCANNED_ROWS = 8_192;
/** Records are read together if they are within this many bytes. */
const READ_BYTES = 262_144;
/** A file below this share of the usual size is cleaned even if it is full, or there would be ever more. */
const SMALL_SHARE = 1 / 16;

/** Rows whose bytes have been written to a new file, where they were before, and their new offsets. */
interface CopiedRecord {
  readonly row: number;
  readonly from: Place;
  readonly offset: number;
}

/** @returns whether files that are worth cleaning are left, because there was no room to copy them */
export async function clean(blobs: Blobs, job: CleaningJob): Promise<boolean> {
  const { victims, areMoreLeft } = chooseFiles(blobs, job);
  const target = new CleaningTarget(blobs, job);
  try {
    for (const [row, bytes] of [...blobs.inMemory])
      if (isNeededAt(blobs, row, bytes)) await target.add(row, bytes, bytes);
    for (const rows of (await rowsIn(blobs, victims, job)).values())
      await readRecords(blobs, rows, job, async (row, from, bytes) => {
        // The file of a damaged record stays. The damage has been reported.
        if (!(bytes instanceof DamagedError)) await target.add(row, from, bytes);
      });
    await target.finish();
  } finally {
    await target.discard();
  }
  return areMoreLeft;
}

/** The emptiest files first. */
function chooseFiles(blobs: Blobs, job: CleaningJob): { victims: FileId[]; areMoreLeft: boolean } {
  const candidates = [...job.files]
    .map(([file, size]) => ({ file, size, live: blobs.liveBytes.get(file) ?? 0 }))
    .filter(
      ({ size, live }) => live > 0 && (live < size * job.liveShare || size < job.fileBytes * SMALL_SHARE),
    )
    .sort((a, b) => a.live / a.size - b.live / b.size);
  let room = job.roomBytes - blobs.memoryBytes;
  const victims = candidates
    .filter(({ live }) => live <= room && (room -= live) >= 0)
    .map(({ file }) => file);
  return { victims, areMoreLeft: victims.length < candidates.length };
}

/** The rows that are needed, by file. */
export async function rowsIn(
  blobs: Blobs,
  files: readonly FileId[],
  { pause }: Pick<CleaningJob, 'pause'>,
): Promise<Map<FileId, number[]>> {
  const { rows } = blobs;
  const found = new Map(files.map((file): [FileId, number[]] => [file, []]));
  for (let row = 1; row < rows.end && found.size > 0; row++) {
    if (blobs.isUsed(row) && rows.references.get(row) > 0) found.get(rows.file.get(row))?.push(row);
    if (row % SCANNED_ROWS === 0) await pause();
  }
  return found;
}

/**
 * Reads those of the rows of one file that are still needed, in the order of the file. The bytes are valid
 * until `visit` resolves.
 */
export async function readRecords(
  blobs: Blobs,
  rows: readonly number[],
  { pause }: Pick<CleaningJob, 'pause'>,
  visit: (row: number, extent: Extent, bytes: Uint8Array | DamagedError) => Promise<void>,
): Promise<void> {
  const records = rows
    .flatMap((row) => {
      const extent = blobs.isUsed(row) && blobs.rows.references.get(row) > 0 ? blobs.placeOf(row) : null;
      return extent === null || extent instanceof Uint8Array ? [] : [{ row, extent }];
    })
    .sort((a, b) => a.extent.file - b.extent.file || a.extent.offset - b.extent.offset);
  const buffer = new Uint8Array(records.length === 0 ? 0 : 2 * READ_BYTES);
  for (let from = 0, to = 1; from < records.length; from = to++) {
    // A row that has been used again since the scan is in another file.
    const { file, offset } = records[from]!.extent;
    while (records[to]?.extent.file === file && records[to]!.extent.offset < offset + READ_BYTES) to++;
    const near = records.slice(from, to);
    const read = await blobs.files!.readAll(
      near.map(({ extent }) => extent),
      buffer,
    );
    for (const [i, { row, extent }] of near.entries()) await visit(row, extent, read[i]!);
    await pause();
  }
}

function isNeededAt(blobs: Blobs, row: number, place: Place): boolean {
  if (!blobs.isUsed(row) || blobs.rows.references.get(row) === 0) return false;
  const now = blobs.placeOf(row);
  if (now instanceof Uint8Array || place instanceof Uint8Array) return now === place;
  return now.file === place.file && now.offset === place.offset;
}

/** Fills one new file after the other. A record gets its new address when that file is durable. */
class CleaningTarget {
  readonly #blobs: Blobs;
  readonly #job: CleaningJob;
  #file: RecordFile | null = null;
  readonly #copied: CopiedRecord[] = [];

  constructor(blobs: Blobs, job: CleaningJob) {
    this.#blobs = blobs;
    this.#job = job;
  }

  async add(row: number, from: Place, bytes: Uint8Array): Promise<void> {
    this.#file ??= this.#job.createFile();
    this.#copied.push({ row, from, offset: await this.#file.append(bytes) });
    if (this.#file.bytes >= this.#job.fileBytes) await this.finish();
  }

  async finish(): Promise<void> {
    const file = this.#file;
    if (file === null) return;
    await file.finish();
    this.#file = null;
    for (const { row, from, offset } of this.#copied.splice(0))
      if (isNeededAt(this.#blobs, row, from)) this.#blobs.move(row, file.id, offset);
    await this.#job.pause();
  }

  async discard(): Promise<void> {
    await this.#file?.discard();
  }
}
