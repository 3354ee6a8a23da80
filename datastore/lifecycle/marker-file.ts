import { join } from 'node:path';
import type { Disk } from '../host/host.ts';

/** Creates an empty file. It is durable when the promise resolves. */
export async function createMarker(disk: Disk, dir: string, name: string): Promise<void> {
  const file = await disk.open(join(dir, name), 'create');
  await file.close();
  await disk.syncDir(dir);
}
