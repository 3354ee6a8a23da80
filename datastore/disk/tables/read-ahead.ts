/**
 * Reads the values of many keys before they are encoded, without blocking the event loop for long.
 *
 * A blocking read from the page cache costs a fraction of one in the thread pool. So values are read at once
 * while the disk answers quickly and the time slice lasts, and in the thread pool while it does not.
 *
 * Nothing here fails: a value that cannot be read throws when it is asked for.
 */
import type { HasTime } from '../../host/time-slices.ts';
import type { Extent, Files } from './files.ts';
import { KeyVersion } from './key-version.ts';

/** Values that are not stored, such as those that a transaction has just written, need no read. */
type Values = readonly { readonly value: Uint8Array }[];
/** Gets the values in their order. The bytes are valid only during the call. */
type Consumer = (value: Uint8Array) => void;

/** So many values at once are a scan, such as a page of a list, which rarely reads them again soon. */
const SCAN_VALUES = 16;
/** Values that are given to the thread pool before the next look at the disk's speed. */
const ROUND_VALUES = 64;
/** Records of one file are read together if they begin within this many bytes. */
const NEAR_BYTES = 131_072;

/**
 * After this, the next `value` of each needs no disk. All are in memory until then, so pass about a megabyte.
 * @param consume takes the values instead, up to one that cannot be read. That saves a copy of each
 * @returns undefined if that took no wait
 */
export function readAhead(values: Values, consume?: Consumer): Promise<void> | undefined {
  const done = readQuickly(values, 0, consume);
  return done === values.length ? undefined : readRest(values, done, consume).catch(() => {});
}

/** As `readAhead`, but gives up instead of waiting. @returns whether all have been read */
export const readWithoutWaiting = (values: Values): boolean => readQuickly(values, 0) === values.length;

/** @returns the index of the first value that is left */
function readQuickly(values: Values, from: number, consume?: Consumer): number {
  let hasTime: HasTime | undefined;
  try {
    for (let at = from; at < values.length; at++) {
      const version = values[at]!;
      if (!(version instanceof KeyVersion)) {
        consume?.(version.value);
        continue;
      }
      const extent = version.coldExtent;
      if (extent !== null) {
        const files = version.files!;
        if (files.isSlow || hasTime?.() === false) return at;
        hasTime ??= files.slices?.now();
      }
      if (consume !== undefined) consume(version.borrow());
      else if (extent !== null && values.length >= SCAN_VALUES) version.preloadForScan(extent);
      else version.preload();
    }
  } catch {
    // The reader will not get past this value.
  }
  return values.length;
}

async function readRest(values: Values, from: number, consume?: Consumer): Promise<void> {
  const files = (values[from] as KeyVersion).files!;
  for (let at = from; at < values.length; at = readQuickly(values, at, consume)) {
    if (!files.isSlow) {
      await new Promise((resolve) => files.slices!.next(resolve));
      continue;
    }
    const round = values.slice(at, at + ROUND_VALUES);
    await readInPool(files, round);
    if (consume !== undefined) for (const { value } of round) consume(value);
    at += round.length;
  }
}

interface ColdValue {
  readonly version: KeyVersion;
  readonly extent: Extent;
}

async function readInPool(files: Files, values: Values): Promise<void> {
  const groups = groupByPlace(values);
  const readGroups = async (): Promise<void> => {
    for (let group = groups.pop(); group !== undefined; group = groups.pop())
      await files.inTurn(() => readGroup(files, group));
  };
  // No more at a time than the disk takes, so that the next reader need not queue behind all of them.
  await Promise.all([readGroups(), readGroups()]);
}

async function readGroup(files: Files, group: readonly ColdValue[]): Promise<void> {
  // The cleaner may have removed the file during the wait.
  const left = group.filter(({ version, extent }) => version.coldExtent?.file === extent.file);
  if (left.length === 0) return;
  const records = await files.readAll(left.map(({ extent }) => extent));
  for (const [i, record] of records.entries()) {
    if (!(record instanceof Uint8Array)) throw record;
    left[i]!.version.preload(record, left[i]!.extent);
  }
}

function groupByPlace(values: Values): ColdValue[][] {
  const cold: ColdValue[] = [];
  for (const version of values) {
    if (!(version instanceof KeyVersion)) continue;
    const extent = version.coldExtent;
    if (extent === null) version.preload();
    else cold.push({ version, extent });
  }
  const groups: ColdValue[][] = [];
  for (const value of cold.sort(
    (a, b) => a.extent.file - b.extent.file || a.extent.offset - b.extent.offset,
  )) {
    const first = groups.at(-1)?.[0]!.extent;
    const { file, offset } = value.extent;
    if (first?.file === file && offset < first.offset + NEAR_BYTES) groups.at(-1)!.push(value);
    else groups.push([value]);
  }
  return groups;
}
