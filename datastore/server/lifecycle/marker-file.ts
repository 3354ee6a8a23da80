import { join } from 'node:path';
import type { Disk } from '../../host/host.ts';

/** Creates an empty file, unless it exists. It is durable when the promise resolves. */
export async function createMarker(disk: Disk, dir: string, name: string): Promise<void> {
  try {
    const file = await disk.open(join(dir, name), 'create');
    await file.close();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  }
  await disk.syncDir(dir);
}
