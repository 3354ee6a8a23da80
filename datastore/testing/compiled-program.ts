/** For tests that start many replicas as processes: compiled, each starts in a third of the time. */
import { afterAll, beforeAll } from '@jest/globals';
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Compiles the program before the tests of the calling file, and returns the path of its entry point. */
export function compiledProgram(): string {
  const dir = join(tmpdir(), `edgestore-program-${randomUUID()}`);
  beforeAll(() => void execFileSync(process.execPath, ['hack/build/main.ts', '--out', dir]));
  afterAll(() => rmSync(dir, { recursive: true, force: true }));
  return join(dir, 'edgestore.js');
}
