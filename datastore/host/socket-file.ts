import { lstat, rm } from 'node:fs/promises';
import { connect } from 'node:net';

/** Removes a socket file that a dead process has left. Any other file stays, and listening there fails. */
export async function removeSocket(path: string): Promise<void> {
  const found = await lstat(path).catch(() => undefined);
  if (found?.isSocket() === true && (await isAbandoned(path))) await rm(path, { force: true });
}

const isAbandoned = (path: string): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect({ path }, () => {
      socket.destroy();
      resolve(false);
    }).on('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'ECONNREFUSED'));
  });
