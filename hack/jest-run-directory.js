/** Creates the directory for what the test files of one run share (datastore/testing/compiled-program.ts). */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export default function createRunDirectory() {
  const dir = mkdtempSync(join(tmpdir(), 'edgestore-tests-'));
  process.env.TEST_RUN_DIR = dir;
  // Processes that run the sources would otherwise strip the types again at each start.
  process.env.NODE_COMPILE_CACHE = join(dir, 'compile-cache');
  process.once('exit', () => rmSync(dir, { recursive: true, force: true }));
}
