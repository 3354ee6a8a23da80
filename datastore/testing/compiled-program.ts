/** For tests that start many processes: compiled, each starts in a third of the time. */
import { beforeAll, expect } from '@jest/globals';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

/** Whether this call has created the directory. Of several processes, only one can. */
function isFirstToCreate(dir: string): boolean {
  try {
    mkdirSync(dir);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}

/**
 * Returns the path of the compiled `edgestore`; the other programs are beside it. The first test file of a
 * run that needs them compiles them, and the others wait for it.
 */
export function compiledProgram(): string {
  const dir = join(process.env['TEST_RUN_DIR']!, 'build');
  const [out, result] = [join(dir, 'program'), join(dir, 'result.json')];
  beforeAll(async () => {
    if (isFirstToCreate(dir)) {
      const { status, stderr } = spawnSync(process.execPath, ['hack/build/main.ts', '--out', out]);
      writeFileSync(`${result}.new`, JSON.stringify({ status, stderr: String(stderr) }));
      renameSync(`${result}.new`, result);
    }
    while (!existsSync(result)) await sleep(50);
    expect(JSON.parse(readFileSync(result, 'utf8'))).toEqual({ status: 0, stderr: '' });
  }, 120_000);
  return join(out, 'edgestore.js');
}
