/** A data directory may contain more than the store's data, such as the certificates of --auto-tls. */
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { silent } from '../../../host/log.ts';
import { nodeDisk } from '../../../host/node-disk.ts';
import { SimClock } from '../../../testing/sim-clock.ts';
import { quarantineDataDir } from './quarantine.ts';
import { QuarantineKeeper } from './quarantine-keeper.ts';

const JOURNAL = '0000000000000001.journal';
let dataDir: string;
beforeEach(async () => void (dataDir = await mkdtemp(join(tmpdir(), 'edgestore-quarantine-'))));
afterEach(() => rm(dataDir, { recursive: true }));

async function fill(dir: string, ...more: string[]): Promise<void> {
  for (const name of ['fixtures', 'lost+found']) await mkdir(join(dir, name), { recursive: true });
  for (const name of [JOURNAL, 'peer-secret', ...more]) await writeFile(join(dir, name), 'x');
}

test('a quarantine moves only the files of the store', async () => {
  await fill(dataDir, 'asked-0000004d');
  await quarantineDataDir(nodeDisk, dataDir, []);
  expect((await readdir(dataDir)).sort()).toEqual(['aside-1', 'fixtures', 'lost+found', 'peer-secret']);
});

test('other files that an earlier version has moved stay, and do not stop the removal of data', async () => {
  const dirs = ['aside-1', 'aside-2'].map((name) => join(dataDir, name));
  for (const dir of dirs) await fill(dir, 'offered');
  const options = { clock: new SimClock(), log: silent, retentionMs: 0, isDiskFull: () => true };
  await new QuarantineKeeper({ ...options, disk: nodeDisk, dataDir }).look();
  for (const dir of dirs) {
    expect(await readdir(dir)).toContain('peer-secret');
    expect(await readdir(dir)).not.toContain(JOURNAL);
  }
});
