/** Looks for damaged records before a client does. */
import type { Pause } from '../../host/time-slices.ts';
import type { Blobs } from './blobs.ts';
import { rowsIn } from './cleaner.ts';
import type { Extent } from './files.ts';

/** Records are read together if they are within this many bytes. */
const READ_BYTES = 262_144;

/** @param afterRead told how many bytes have been read; it may wait, or throw to end the scrub */
export async function scrub(
  blobs: Blobs,
  afterRead: (bytes: number) => Promise<void> | undefined,
): Promise<void> {
  const { files } = blobs;
  if (files === null) return;
  const byFile = await rowsIn(blobs, [...blobs.liveBytes.keys()], { pause: () => afterRead(0) });
  for (const [file, rows] of byFile) {
    const extents = extentsOf(blobs, rows).filter((extent) => extent.file === file);
    extents.sort((a, b) => a.offset - b.offset);
    for (let from = 0, to = 1; from < extents.length; from = to++) {
      const start = extents[from]!.offset;
      while (to < extents.length && extents[to]!.offset < start + READ_BYTES) to++;
      const near = extents.slice(from, to);
      // A checkpoint may have removed the file meanwhile.
      await files.inTurn(async () => void (blobs.liveBytes.has(file) && (await files.readAll(near))));
      await afterRead(near.at(-1)!.offset + near.at(-1)!.length - start);
    }
  }
}

/** The needed records whose last read has failed. */
export async function damagedRows(blobs: Blobs, pause: Pause): Promise<number[]> {
  const rows = await rowsIn(blobs, [...(blobs.files?.damaged.keys() ?? [])], { pause });
  return [...rows.values()].flat().filter((row) => isNeeded(blobs, row) && isDamaged(blobs, row));
}

export function isDamaged(blobs: Blobs, row: number): boolean {
  if (blobs.files === null || blobs.files.damaged.size === 0) return false;
  const place = blobs.placeOf(row);
  return !(place instanceof Uint8Array) && blobs.files.isDamaged(place);
}

const isNeeded = (blobs: Blobs, row: number): boolean =>
  blobs.isUsed(row) && blobs.rows.references.get(row) > 0;

const extentsOf = (blobs: Blobs, rows: readonly number[]): Extent[] =>
  rows.flatMap((row) => {
    const place = isNeeded(blobs, row) ? blobs.placeOf(row) : null;
    return place === null || place instanceof Uint8Array ? [] : [place];
  });
