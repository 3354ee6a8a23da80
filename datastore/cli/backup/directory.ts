/** Backups in a directory. */
import { createReadStream } from 'node:fs';
import { readdir, rename, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Progress } from '../../kv/backup/read.ts';
import { nodeDisk } from '../../host/node-disk.ts';
import type { BackupFolder } from './folder.ts';

const PARTIAL = '.part';

/** Writes a stream to a file, and reports the progress. */
export async function writeChunks(
  path: string,
  chunks: AsyncIterable<Uint8Array>,
  sizeBytes: number,
  progress: Progress,
): Promise<void> {
  async function* counted(): AsyncGenerator<Uint8Array> {
    let done = 0;
    for await (const chunk of chunks) {
      yield chunk;
      progress((done += chunk.length), sizeBytes);
    }
  }
  // A backup contains secrets.
  await writeFile(path, counted(), { mode: 0o640, flush: true });
}

async function filesIn(path: string): Promise<string[]> {
  const names: string[] = [];
  for (const entry of await readdir(path, { withFileTypes: true })) {
    if (!entry.isDirectory()) names.push(entry.name);
    // Only root may read this directory of a volume.
    else if (entry.name !== 'lost+found')
      for (const name of await filesIn(join(path, entry.name))) names.push(`${entry.name}/${name}`);
  }
  return names;
}

export const directoryFolder = (path: string): BackupFolder => ({
  locate: (name) => join(path, name),
  async upload(file, name, progress) {
    const partial = join(path, name + PARTIAL);
    await nodeDisk.makeDir(path);
    try {
      const { size } = await stat(file);
      await writeChunks(partial, createReadStream(file), size, progress);
      await rename(partial, join(path, name));
    } finally {
      await rm(partial, { force: true });
    }
    await nodeDisk.syncDir(path);
  },
  download: (name) => Promise.resolve(join(path, name)),
  list: () => filesIn(path),
  remove: (name) => rm(join(path, name), { force: true }),
  async removePartial(select) {
    if (!(await nodeDisk.exists(path))) return;
    for (const name of await readdir(path))
      if (name.endsWith(PARTIAL) && select(name.slice(0, -PARTIAL.length))) await rm(join(path, name));
  },
});
