import { expect, test } from '@jest/globals';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { compiledProgram } from '../testing/compiled-program.ts';

const program = compiledProgram();

test('an import that is killed again and again leaves only one temporary copy', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'edgestore-killed-'));
  const silent = createServer();
  try {
    await once(silent.listen(0, '127.0.0.1'), 'listening');
    const url = `http://127.0.0.1:${(silent.address() as AddressInfo).port}`;
    const args = [program, 'backup', 'import', `--endpoints=${url}`, `--data-dir=${dir}/data`];
    for (let i = 0; i < 2; i++) {
      const child = spawn(process.execPath, [...args, '--id=a'], { env: { TMPDIR: dir } });
      const [socket] = (await once(silent, 'connection')) as [Socket];
      socket.on('error', () => {}).resume();
      child.kill('SIGKILL');
      await once(child, 'exit');
    }
    expect(readdirSync(dir).filter((name) => name.startsWith('edgestore-backup-'))).toHaveLength(1);
  } finally {
    silent.close();
    rmSync(dir, { recursive: true });
  }
}, 120_000);
