/** Counts again what the engine counts as it goes. For tests: it visits every row. */
import type { FileId } from '../journal/types.ts';
import { IN_MEMORY } from './blobs.ts';
import type { Records } from './records.ts';
import type { VersionTable } from './version-table.ts';

const add = <K>(counts: Map<K, number>, key: K, amount = 1): void =>
  void counts.set(key, (counts.get(key) ?? 0) + amount);

/** @returns the differences. Pins and blobs are among them, so the store must be at rest */
export function recount(records: Records, versions: VersionTable): string[] {
  const { blobs, rows, writes, keys } = records;
  const differences: string[] = [];
  const compare = (what: string, kept: number, counted: number): void => {
    if (kept !== counted) differences.push(`${what}: ${kept}, but a recount gives ${counted}`);
  };
  const versionsOf = new Map<number, number>();
  let versionCount = 0;
  for (let row = 1; row < versions.rows.end; row++) {
    if (!versions.rows.has(row) || versions.rows.lists.get(row) === 0) continue;
    add(versionsOf, writes.record.get(versions.rows.write.get(row)));
    versionCount++;
  }
  compare('rows of versions', versions.rows.size, versionCount);

  const released = new Set(blobs.released);
  const liveBytes = new Map<FileId, number>();
  const writesOf = new Map(keys.map((table) => [table, new Map<number, number>()]));
  const sums = { records: 0, writes: 0, memoryBytes: 0 };
  for (let row = 1; row < rows.end; row++) {
    if (!blobs.isUsed(row)) continue;
    const isListed = records.containers.has(rows.list.get(row));
    const references = (isListed ? 1 : 0) + rows.currentWrites.get(row) + (versionsOf.get(row) ?? 0);
    compare(`references to record ${row}`, rows.references.get(row), references);
    if (references === 0 && !released.has(row)) differences.push(`record ${row} will never be freed`);
    if (rows.file.get(row) === IN_MEMORY) sums.memoryBytes += rows.length.get(row);
    else if (references > 0) add(liveBytes, rows.file.get(row), rows.length.get(row));
    sums.records++;
    for (let write = rows.firstWrite.get(row); write !== 0; write = writes.next.get(write), sums.writes++)
      add(writesOf.get(records.keysOf(write))!, writes.key.get(write));
  }
  compare('rows of records', rows.size, sums.records);
  compare('rows of writes', writes.size, sums.writes);
  compare('bytes in memory', blobs.memoryBytes, sums.memoryBytes);
  for (const file of new Set([...blobs.liveBytes.keys(), ...liveBytes.keys()]))
    compare(`live bytes in file ${file}`, blobs.liveBytes.get(file) ?? 0, liveBytes.get(file) ?? 0);
  for (const [table, counts] of writesOf) {
    compare('rows of keys', table.rows.size, counts.size);
    for (const [key, count] of counts) compare(`writes of key ${key}`, table.rows.writes.get(key), count);
  }
  return differences;
}
