/** What a store at rest must not have: rows or files that nothing needs, and counts that are wrong. */
import { belongsToJournal, pathOfFile } from '../../../disk/journal/folder.ts';
import type { Store } from '../../../store/store.ts';
import type { MemoryDisk } from '../../memory-disk.ts';

/** @returns sentences about all that is wrong */
export function engineProblems(store: Store, disk: MemoryDisk, dir: string): string[] {
  return [
    ...store.keyspace.state.storage.recount(),
    ...headProblems(store),
    ...fileProblems(store, disk, dir),
  ];
}

/** The engine's own recount trusts the logs and the keyspace in what they keep. */
function headProblems({ keyspace, replica }: Store): string[] {
  const { storage } = keyspace.state;
  const heads = new Map<number, number>();
  for (const keys of [storage.keys, storage.systemKeys])
    for (const { key, write } of keys.values()) {
      const siblings = keys === storage.keys ? keyspace.siblings?.get(key)?.heads : undefined;
      for (const { record } of siblings ?? (write === null ? [] : [write]))
        heads.set(record.id, (heads.get(record.id) ?? 0) + 1);
    }
  return [...replica.logs.docs.values()]
    .flatMap(({ segments }) => [...segments.values()].flatMap(({ records }) => records))
    .filter(({ id, currentWrites }) => currentWrites !== (heads.get(id) ?? 0))
    .map(({ id, currentWrites }) => `record ${id} counts ${currentWrites} heads, not ${heads.get(id) ?? 0}`);
}

function fileProblems({ keyspace, stats }: Store, disk: MemoryDisk, dir: string): string[] {
  const sizes = new Map([...disk.sizesIn(dir)].filter(([name]) => belongsToJournal(name)));
  const problems = [...keyspace.state.storage.neededFiles().keys()]
    .map((file) => pathOfFile(dir, file))
    .filter((path) => !sizes.has(path.slice(dir.length + 1)))
    .map((path) => `${path} is needed, but does not exist`);
  const bytes = [...sizes.values()].reduce((sum, size) => sum + size, 0);
  if (bytes !== stats.diskBytes)
    problems.push(`the journal knows ${stats.diskBytes} bytes, but has ${JSON.stringify([...sizes])}`);
  return problems;
}
