import { lstat, rm } from 'node:fs/promises';

/** Removes a socket file that a dead process has left. Any other file stays, and listening there fails. */
export async function removeSocket(path: string): Promise<void> {
  const found = await lstat(path).catch(() => undefined);
  if (found?.isSocket() === true) await rm(path, { force: true });
}
