import { chmod, lstat, rm } from 'node:fs/promises';
import { connect } from 'node:net';

/** Removes a socket file that a dead process has left. Any other file stays, and listening there fails. */
export async function removeSocket(path: string): Promise<void> {
  const found = await lstat(path).catch(() => undefined);
  if (found?.isSocket() === true && (await isAbandoned(path))) await rm(path, { force: true });
}

/** Lets only its owner and group connect, whatever the umask is. */
export const restrictSocket = (path: string): Promise<void> => chmod(path, 0o660);

const isAbandoned = (path: string): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect({ path }, () => {
      socket.destroy();
      resolve(false);
    }).on('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'ECONNREFUSED'));
  });
