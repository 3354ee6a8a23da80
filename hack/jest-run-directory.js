/** Creates the directory for what the test files of one run share (datastore/testing/compiled-program.ts). */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export default function createRunDirectory() {
  const dir = mkdtempSync(join(tmpdir(), 'edgestore-tests-'));
  process.env.TEST_RUN_DIR = dir;
  process.once('exit', () => rmSync(dir, { recursive: true, force: true }));
}
