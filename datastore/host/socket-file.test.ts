import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { link, mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { expect, test } from '@jest/globals';
import { removeSocket } from './socket-file.ts';

test('a socket file is removed only if no process listens on it', async () => {
  const dir = await mkdtemp(`${tmpdir()}/socket-`);
  const server = createServer((socket) => socket.destroy()).listen(`${dir}/a`);
  try {
    await once(server, 'listening');
    // This name remains when the server closes, as after a crash.
    await link(`${dir}/a`, `${dir}/b`);
    await removeSocket(`${dir}/b`);
    expect(existsSync(`${dir}/b`)).toBe(true);
    await once(server.close(), 'close');
    await removeSocket(`${dir}/b`);
    expect(existsSync(`${dir}/b`)).toBe(false);
  } finally {
    server.close();
    await rm(dir, { recursive: true });
  }
});
